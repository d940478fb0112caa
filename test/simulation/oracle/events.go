package oracle

import (
	"cmp"
	"slices"

	"github.com/ebbline/ebb/test/simulation/story"
)

func (o *Order) checkEvent(e *Event) *Violation {
	if e.Shown.Kind == "repeat" && !o.isRepeat(e) && !o.isUncompared(e) {
		return o.Violation("T2/taken-for-repeat", "event %d is shown as a repeat, but is none", e.Number)
	}
	if violation := o.checkRuleOnce(e); violation != nil {
		return violation
	}
	if e.Shown.State == "" || e.Shown.Kind == "repeat" {
		return nil
	}
	return cmp.Or(
		o.checkUndone(e), o.checkCompleted(e), o.checkPublished(e), o.checkNotices(e), o.checkCause(e), o.checkPivotHolds(e),
		o.checkDebts(e), o.checkDropped(e),
	)
}

// leftovers returns the calls with an undo that are in effect, or may yet take effect.
func (o *Order) leftovers() []*Record {
	pending := filter(o.Ledger, func(r *Record) bool { return !r.Undo && r.State == Pending })
	return filter(append(o.effects(), pending...), func(r *Record) bool { return o.file(r.Call).HasUndo() })
}

// checkUndone checks T1 for an event.
func (o *Order) checkUndone(e *Event) *Violation {
	if !e.Shown.IsUndone() || e.Shown.RequiresAction || o.InFlight > 0 {
		return nil
	}
	for _, r := range o.leftovers() {
		wasSkipped := o.took(r.Call, "skip") || o.took(r.Opposite(), "skip")
		if r.Event == e.Number && (e.Shown.State == "COMPENSATED" || !wasSkipped) {
			return o.Violation("T1/undone-event-has-effect", "the event is %s, but the %s is %s", e.Shown.State, r.Call, r.State)
		}
	}
	return nil
}

// checkCompleted checks T2 for an event. A Partly completed one must name each call that it lacks.
func (o *Order) checkCompleted(e *Event) *Violation {
	if !e.Shown.IsDone() || e.Shown.RequiresAction {
		return nil
	}
	for _, d := range o.Project.Receivers(e.Type) {
		c := o.call(e, d.Name)
		isNamed := e.Shown.State == "PARTIALLY_COMPLETED" && slices.Contains(e.Published.GivenUp, d.Name)
		switch {
		case isNamed && (d.IsNotice() || !o.took(c, "skip")):
			return o.Violation("T2/wrongly-named-as-given-up", "the outcome says that the %s was given up", c)
		case isNamed, o.isInEffect(c), o.isExcused(c):
		case o.isGivenUp(c):
			return o.Violation("T2/given-up-reads-completed", "the event is %s, but the %s was given up", e.Shown.State, c)
		case o.took(c, "skip"):
		case o.wasRejected(c):
			return o.Violation("T2/rejected-reads-completed", "the event is %s, but the %s was rejected", e.Shown.State, c)
		default:
			return o.Violation("T2/missing-call-reads-completed", "the event is %s, but the %s is not in effect", e.Shown.State, c)
		}
	}
	return nil
}

// isGivenUp reports whether the operator has skipped a call that the order needs.
func (o *Order) isGivenUp(c story.Call) bool {
	last := o.lastAction(c, "skip")
	kind := o.Event(c.Event).Shown.Kind
	isDuplicate := kind == "extra_create" && !o.firstSent(c).Before(last.Taken)
	isObsolete := last.Code == "superseded" && kind != "create" && o.file(c).OnRejected != "park"
	return last.Taken != 0 && !o.took(c, "not-needed") && !isDuplicate && !isObsolete && !o.file(c).IsNotice()
}

// isExcused reports whether the files let an event complete without a call.
func (o *Order) isExcused(c story.Call) bool {
	d := o.file(c)
	if d.IsNotice() || d.OnRejected == "ignore" && o.mayCountAsRejected(c) {
		return true
	}
	// If the response was lost, the operator has said only that the call had no effect, so Ebb
	// tests its condition again.
	rejectionMayBeLost := o.took(c, "not-happened")
	return o.hasFalseCondition(c) && (!o.wasRejected(c) || rejectionMayBeLost)
}

func (o *Order) hasFalseCondition(c story.Call) bool {
	d := o.file(c)
	e := o.Event(c.Event)
	if (d.Unwanted == "when" || d.Unwanted == "skip") && e.Unwanted == d.Name {
		return true
	}
	hadResponse := func(from story.Call) bool {
		if o.Event(from.Event).Shown.Kind == "extra_create" && from.Event != c.Event && !o.firstSent(from).Before(e.Written) {
			return false // nothing waits for an extra create until an operator sends it
		}
		if o.wasPlacedAgainBetween(o.Event(from.Event), e) {
			return false
		}
		wasKnown := o.Confirmed[from].Before(e.Finished) && !o.took(from, "skip") && !o.file(from).IsNotice()
		return o.isInEffect(from) && wasKnown && !o.wasReversed(from)
	}
	return d.AsksForResponse() && !slices.ContainsFunc(o.prerequisites(e, d.From), hadResponse)
}

// wasPlacedAgainBetween reports whether a cancel and then an extra create lie between two events.
//
// The shop has written the later event for a new order, which has none of the earlier one's responses. Ebb may have tested
// its conditions that way, before it parked the create. See docs/limits.md.
func (o *Order) wasPlacedAgainBetween(earlier, later *Event) bool {
	return slices.ContainsFunc(o.Events, func(create *Event) bool {
		isBetween := func(cancel *Event) bool { return earlier.Version < cancel.Version && cancel.Version < create.Version }
		return create.Shown.Kind == "extra_create" && create.Version < later.Version && slices.ContainsFunc(o.cancels(), isBetween)
	})
}

// checkPublished checks that the service has heard what the operator sees.
func (o *Order) checkPublished(e *Event) *Violation {
	hasEnded := e.Shown.IsDone() || e.Shown.IsUndone()
	switch {
	case hasEnded && e.Published.State != e.Shown.State:
		return o.Violation("G9/ending-not-published", "event %d is %s, but its outcome says %q", e.Number, e.Shown.State, e.Published.State)
	case e.Published.RequiresAction != e.Shown.RequiresAction:
		return o.Violation("G9/need-for-action-not-published", "the outcome of event %d has the wrong requiresAction", e.Number)
	case e.Published.TopicEvent == "SagaCompleted" && e.Published.State != "COMPLETED":
		return o.Violation("T2/wrong-topic-event", "event %d is %s, but the topic says SagaCompleted", e.Number, e.Published.State)
	}
	return nil
}

// outOfTime lists the reason codes of a step that Ebb has tried for as long as it may.
var outOfTime = []string{"retries_exhausted", "pending_timeout", "unresolved", "unsafe_to_resend", "key_expired"}

// checkNotices checks T6.
func (o *Order) checkNotices(e *Event) *Violation {
	for _, step := range e.Steps {
		switch {
		case !o.file(step.Call).IsNotice():
		case e.Shown.RejectedBy == step.At:
			return o.Violation("T6/notice-causes-undo", "the %s is a notice, but has undone its event", step.Call)
		case step.State == "PARKED" && slices.Contains(outOfTime, step.Code):
			return o.Violation("T6/notice-needs-action/"+step.Code, "the %s is a notice, but waits for an operator", step.Call)
		}
	}
	return nil
}

// checkCause checks that an undo has a cause (T8), in the event itself or in a create that it may belong to.
func (o *Order) checkCause(e *Event) *Violation {
	if !e.Shown.IsUndoing() || o.tookAny("cancel") || o.mayBeUndoneByOperator(e) {
		return nil
	}
	for _, x := range o.Events {
		mayBeItsCreate := x.Type == story.Placed && e.Shown.Kind != "create" && !o.Project.Source.NoLifecycle
		if (x == e || mayBeItsCreate && x.Version <= e.Version) && (o.hasFailed(x) || o.mayBeCanceled(x)) {
			return nil
		}
	}
	return o.Violation("T8/undo-without-cause", "event %d is %s without a cause", e.Number, e.Shown.State)
}

// hasFailed reports whether an event has had a rejection or a timeout that its files answer with compensation.
func (o *Order) hasFailed(e *Event) bool {
	return slices.ContainsFunc(o.Project.Receivers(e.Type), func(d story.Destination) bool {
		c := o.call(e, d.Name)
		wasPending := slices.ContainsFunc(o.Ledger, func(r *Record) bool { return r.Call == c && r.WasPending })
		return d.OnRejected == "" && o.mayCountAsRejected(c) || d.OnTimeout == "compensate" && wasPending
	})
}

func (o *Order) mayBeCanceled(e *Event) bool {
	return slices.ContainsFunc(o.cancels(), func(c *Event) bool { return c != e && c.Version >= e.Version })
}

// mayBeUndoneByOperator reports whether an operator has compensated e, or an event that it may build on.
func (o *Order) mayBeUndoneByOperator(e *Event) bool {
	return slices.ContainsFunc(o.Events, func(x *Event) bool { return x.Version <= e.Version && o.wasCompensatedByOperator(x) })
}

// checkDebts checks that only the end of its whole lifecycle has undone an event with a debt. Not even an
// operator may undo it otherwise, because nothing would show that the call is missing.
func (o *Order) checkDebts(e *Event) *Violation {
	if !e.Shown.IsUndoing() || e.Type == story.Placed || o.hasLifecycleEnded(e) {
		return nil
	}
	for _, r := range o.Ledger {
		isDebt := r.Event == e.Number && !r.Undo && r.State == Declined && o.file(r.Call).OnRejected == "park"
		isSettled := o.Latest(r.Call, Done) != nil || o.took(r.Call, "skip") && !o.isGivenUp(r.Call)
		if isDebt && r.Ended.Before(e.Undoing) && !isSettled && !o.countsAsSuccess(r.Call, e.Undoing) {
			return o.Violation("L/debt-forgotten", "the %s is owed, but its event was undone", r.Call)
		}
	}
	return nil
}

// countsAsSuccess reports whether the latest failure of c reversed a success from before the given moment, and no
// operator had accepted that failure by then. Earlier requests do not matter, such as one that was rejected and retried.
func (o *Order) countsAsSuccess(c story.Call, at Moment) bool {
	r := o.Latest(c, Declined)
	return r != nil && r.Ended.Before(at) && o.isUnacceptedReversal(r, at)
}

// isUnacceptedReversal reports whether the API has reversed r, and no operator had accepted that failure by the given
// moment. A failure that was accepted before r began belongs to an earlier attempt.
func (o *Order) isUnacceptedReversal(r *Record, at Moment) bool {
	accepted := o.lastAction(r.Call, "accept-conflict").Taken
	wasAccepted := r.Began.Before(accepted) && accepted.Before(at)
	return r.Reversed && !wasAccepted
}

// hasLifecycleEnded reports whether the lifecycle of e was undone. Outcome.Canceled does not tell, because it is
// also true of an event that an operator has undone alone.
func (o *Order) hasLifecycleEnded(e *Event) bool {
	create := o.createOf(e)
	if create == nil {
		isUndoneCreate := func(x *Event) bool { return x.Shown.Kind == "create" && x.Undoing != 0 }
		return o.mayBeCanceled(e) || slices.ContainsFunc(o.Events, isUndoneCreate)
	}

	// Until its own create had begun a lifecycle, the event belonged to the one before.
	beganLate := e.Written < create.Written || create.WasExtra
	return create.Undoing != 0 || beganLate && o.wasOrphaned(e)
}

// checkDropped checks that Ebb has not dropped an event that must run or park although its create was undone. It
// judges only a history in which no other attempt, later cancel or decision about the event can be the cause.
func (o *Order) checkDropped(e *Event) *Violation {
	create := o.createOf(e)
	if create == nil || e.Type == story.Placed || !e.Shown.IsUndoing() || o.hasFailed(e) || o.mayBeCanceled(e) {
		return nil
	}
	attempts := filter(o.Events, func(x *Event) bool { return x.Type == story.Placed })
	wasDecided := slices.ContainsFunc(o.Actions, func(a Action) bool {
		mayConcernIt := o.Event(a.Event).Version <= e.Version && e.Written < a.Taken && a.Taken < e.Undoing
		return mayConcernIt && (a.Action == "compensate" || a.Action == "skip")
	})
	if len(attempts) > 1 || wasDecided {
		return nil
	}
	isOnlyCancel := o.isCancel(e) && len(o.cancels()) == 1
	leavesDebt := slices.ContainsFunc(o.Project.Receivers(e.Type), func(d story.Destination) bool { return d.OnRejected == "park" })
	// After an operator's cancel, the service's has not ended the lifecycle, so its own calls need
	// not run.
	mayBeOperatorsCancel := o.tookAny("cancel") || o.wasCompensatedByOperator(create)
	switch {
	case create.Shown.Canceled && !mayBeOperatorsCancel && (isOnlyCancel || o.hasOnlyNotices(e)):
		return o.Violation("T8/dropped-after-cancel", "event %d is meant to follow the cancel, but was undone", e.Number)
	case create.Undoing.Before(e.Written) && (leavesDebt || o.Project.IsPivotEvent(e.Type)):
		return o.Violation("L/owed-event-dropped", "event %d may leave a debt, but was dropped without asking", e.Number)
	}
	return nil
}
