package upgrade

// scenario is an order that one version leaves open, and the other version finishes.
type scenario struct {
	name string
	// answers is how the API treats the order until the other version has taken over.
	answers answers
	// events are written first.
	events []string
	// open, if set, does whatever else brings the order into its states.
	open func(*installation, *order)
	// states are those in which the order then is, named as in statesSQL.
	states []string
	// finish, if set, does what the order needs after the API has unblocked it.
	finish func(*installation, *order)
	// effects and outcomes are how the order must end.
	effects, outcomes string
}

var scenarios = []scenario{
	{
		name: "retrying", answers: answers{"stock": busy}, events: []string{placed},
		states:  []string{"saga RUNNING", "do READY", "do WAITING"},
		effects: "stock payment", outcomes: "COMPLETED",
	},
	{
		name: "call-in-flight", answers: answers{"stock": slow}, events: []string{placed},
		states:  []string{"do CALLING"},
		effects: "stock payment", outcomes: "COMPLETED",
	},
	{
		name: "looking-up", answers: answers{"stock": lost}, events: []string{placed},
		states:  []string{"do RESOLVING", "doubt attempt"},
		effects: "stock payment", outcomes: "COMPLETED",
	},
	{
		name: "resending", answers: answers{"capture": broken}, events: []string{placed, shipped},
		states:  []string{"do READY", "doubt attempt", "response provisional_repeat"},
		effects: "stock payment capture", outcomes: "COMPLETED COMPLETED",
	},
	{
		name: "parked-in-doubt", answers: answers{"payment": lost}, events: []string{placed},
		states:  []string{"do PARKED", "reason unsafe_to_resend"},
		finish:  confirm("payment"),
		effects: "stock payment", outcomes: "COMPLETED",
	},
	{
		name: "history-lost", answers: answers{"stock": busy}, events: []string{placed},
		open:    doubtPayment,
		states:  []string{"doubt history"},
		finish:  denyPayment,
		effects: "stock payment", outcomes: "COMPLETED",
	},
	{
		name: "parked-unmatched", answers: answers{"payment": garbled}, events: []string{placed},
		states:  []string{"do PARKED", "response provisional"},
		finish:  resolve("record not-happened", "payment"),
		effects: "stock payment", outcomes: "COMPLETED",
	},
	{
		name: "follow-up-behind-poll", answers: answers{"payment": pending}, events: []string{placed, shipped},
		states:  []string{"do RESOLVING", "response polled", "do WAITING"},
		effects: "stock payment capture", outcomes: "COMPLETED COMPLETED",
	},
	{
		name: "second-attempt", answers: answers{"payment": expiring}, events: []string{placed, placed},
		states:  []string{"response polled", "do WAITING"},
		effects: "stock release stock payment", outcomes: "COMPENSATED COMPLETED",
	},
	{
		name: "awaiting-callback", answers: answers{"review": pending}, events: []string{flagged},
		states:  []string{"do RESOLVING", "response awaited"},
		finish:  deliverApproval,
		effects: "stock review", outcomes: "COMPLETED",
	},
	{
		name: "conflict", answers: answers{"review": pending}, events: []string{flagged},
		open:    deliverContradictoryResults,
		states:  []string{"conflict open"},
		finish:  resolve("dismiss-conflict", "review"),
		effects: "stock review", outcomes: "COMPLETED",
	},
	{
		name: "aborting", answers: answers{"payment": abortable}, events: []string{placed},
		open:    cancelIn("response polled"),
		states:  []string{"saga COMPENSATING", "abort due"},
		effects: "stock release", outcomes: "COMPENSATED",
	},
	{
		name: "abort-sent", answers: answers{"payment": abortable}, events: []string{placed},
		open:    cancelWithSlowPoll,
		states:  []string{"abort sent"},
		effects: "stock release", outcomes: "COMPENSATED",
	},
	{
		name: "undoing-later", answers: answers{"review": pending}, events: []string{flagged},
		open:    cancelIn("response awaited"),
		states:  []string{"abort undo_later", "undo SUCCEEDED"},
		finish:  deliverApproval,
		effects: "stock release review withdrawal", outcomes: "COMPENSATED",
	},
	{
		name: "undo-retrying", answers: answers{"payment": declined, "release": busy}, events: []string{placed},
		states:  []string{"saga COMPENSATING", "undo READY"},
		effects: "stock release", outcomes: "COMPENSATED",
	},
	{
		name: "undo-in-flight", answers: answers{"refund": slow}, events: []string{placed},
		open:    cancelIn("saga COMPLETED"),
		states:  []string{"undo CALLING", "undo WAITING"},
		effects: "stock payment refund release", outcomes: "COMPENSATED",
	},
	{
		name: "undo-pending", answers: answers{"refund": pending}, events: []string{placed},
		open:    cancelIn("saga COMPLETED"),
		states:  []string{"undo RESOLVING", "undo WAITING"},
		effects: "stock payment refund release", outcomes: "COMPENSATED",
	},
	{
		name: "undo-blocked", answers: answers{"refund": declined}, events: []string{placed},
		open:    cancelIn("saga COMPLETED"),
		states:  []string{"undo PARKED"},
		finish:  retry,
		effects: "stock payment refund release", outcomes: "COMPENSATED",
	},
	{
		name: "debt", answers: answers{"capture": declined}, events: []string{placed, shipped},
		states:  []string{"do PARKED", "reason rejected"},
		finish:  retry,
		effects: "stock payment capture", outcomes: "COMPLETED COMPLETED",
	},
	{
		name: "canceled-after-pivot", events: []string{placed, shipped, canceled},
		open:    awaitCapture,
		states:  []string{"cancel undecided"},
		finish:  resolve("undo"),
		effects: "stock payment capture reversal refund release", outcomes: "COMPENSATED COMPENSATED",
	},
	{
		name: "replaying", events: []string{placed, shipped},
		open:    resendCapture(busy),
		states:  []string{"doubt success"},
		effects: "stock payment capture capture", outcomes: "COMPLETED COMPLETED",
	},
	{
		name: "replay-in-doubt", events: []string{placed, shipped},
		open:    resendCapture(broken),
		states:  []string{"doubt resend"},
		effects: "stock payment capture capture", outcomes: "COMPLETED COMPLETED",
	},
	{
		name: "dead-letter", events: []string{placed},
		open:    writeRenamedShipment,
		states:  []string{"dead letter unmentioned"},
		finish:  retryRenamedShipment,
		effects: "stock payment capture", outcomes: "COMPLETED COMPLETED",
	},
	{
		name: "outcome-unsent", answers: answers{"outcome": broken}, events: []string{placed},
		states:  []string{"saga COMPLETED", "outcome unsent"},
		effects: "stock payment", outcomes: "COMPLETED",
	},

	// These orders are open at the Go handler.
	{
		name: "handler-retrying", answers: answers{"voucher": busy}, events: []string{prepaid},
		states:  []string{"do SUCCEEDED", "do READY"},
		effects: "stock voucher", outcomes: "COMPLETED",
	},
	{
		name: "handler-call-in-flight", answers: answers{"voucher": slow}, events: []string{prepaid},
		states:  []string{"do SUCCEEDED", "do CALLING"},
		effects: "stock voucher", outcomes: "COMPLETED",
	},
	{
		name: "handler-pending", answers: answers{"voucher": pending}, events: []string{prepaid},
		states:  []string{"do RESOLVING", "response polled"},
		effects: "stock voucher", outcomes: "COMPLETED",
	},
	{
		name: "handler-in-doubt", answers: answers{"voucher": lost}, events: []string{prepaid},
		states:  []string{"do PARKED"},
		finish:  confirm("voucher"),
		effects: "stock voucher", outcomes: "COMPLETED",
	},
	{
		name: "handler-undo-in-flight", answers: answers{"reissue": slow}, events: []string{prepaid},
		open:    cancelIn("saga COMPLETED"),
		states:  []string{"undo CALLING", "undo WAITING"},
		effects: "stock voucher reissue release", outcomes: "COMPENSATED",
	},
	{
		name: "handler-undo-pending", answers: answers{"reissue": pending}, events: []string{prepaid},
		open:    cancelIn("saga COMPLETED"),
		states:  []string{"undo RESOLVING", "undo WAITING"},
		effects: "stock voucher reissue release", outcomes: "COMPENSATED",
	},

	// These orders have completed, but their next event depends on what the other version has stored.
	{
		name: "canceled-later", events: []string{placed},
		states:  []string{"saga COMPLETED"},
		finish:  write(canceled),
		effects: "stock payment refund release", outcomes: "COMPENSATED",
	},
	{
		name: "handler-canceled-later", events: []string{prepaid},
		states:  []string{"saga COMPLETED"},
		finish:  write(canceled),
		effects: "stock voucher reissue release", outcomes: "COMPENSATED",
	},
	{
		name: "shipment-repeated-later", events: []string{placed, shipped},
		open:    awaitCapture,
		finish:  repeatShipment,
		effects: "stock payment capture", outcomes: "COMPLETED COMPLETED",
	},
}

// A hold starts at the second rejection in a row, so these two are opened on their own.
var (
	rejectedBeforeHold = scenario{
		name: "rejected-before-hold", answers: answers{"review": declined}, events: []string{flagged},
		states:  []string{"saga COMPENSATED"},
		effects: "stock release", outcomes: "COMPENSATED",
	}
	held = scenario{
		name: "held", answers: answers{"review": declined}, events: []string{flagged},
		states:  []string{"do PARKED", "reason held"},
		finish:  releaseHold,
		effects: "stock release", outcomes: "COMPENSATED",
	}
)

// These states last only while a service is down, so they are opened as that service is replaced.
var (
	undoNotStarted = scenario{
		name: "undo-not-started", answers: answers{"payment": declined, "release": busy}, events: []string{placed},
		states:  []string{"saga FAILING"},
		effects: "stock release", outcomes: "COMPENSATED",
	}
	callerKilled = scenario{
		name: "caller-killed", answers: answers{"review": slow}, events: []string{flagged},
		open:    killReviewConsumerDuringCall,
		states:  []string{"do CALLING"},
		finish:  confirm("review"),
		effects: "stock review", outcomes: "COMPLETED",
	}
	eventUnread = scenario{
		name: "event-unread", events: []string{flagged},
		states:  []string{"do EXPECTED"},
		effects: "stock review", outcomes: "COMPLETED",
	}
)
