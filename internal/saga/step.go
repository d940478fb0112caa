package saga

// Step is a saga's do or undo operation at one destination.
//
// An ordinary order uses only the first four groups of fields. Each other group belongs to one of
// the special cases in the package documentation, and is zero until that case occurs.
type Step struct {
	Dest  string
	Dir   Direction
	State StepState
	// SpecVersion is the destination version that the step is pinned to, and Rules holds its rules.
	SpecVersion int
	Rules       *Rules
	// ExpectBy is the deadline after which an EXPECTED step requires attention.
	ExpectBy Instant
	// Due is when the step may next be claimed.
	Due Instant
	// Superseded marks a step that has parked because a later event was sent to its destination
	// first. It blocks no other step until it finishes.
	Superseded bool
	// SentByOperator marks a call that an operator has retried, added or replayed. A rejection then
	// parks the step instead of compensating the saga. It marks an undo if an operator has retried it
	// despite ReasonMayBeRepaid.
	SentByOperator bool

	// Claims and retries.

	// Epoch counts all claims and fences their results.
	Epoch int64
	// Since is the first valid epoch after the latest restart by Resend or Redo, or with a new key.
	// Results from earlier epochs are ignored, even successes.
	Since int64
	// Worker holds the current claim, which expires at Lease.
	Worker string
	Lease  Instant
	// ExpiredLeases counts the claims that have expired since the step's request or poll last had a
	// result.
	ExpiredLeases int
	// Attempt counts attempts without a definitive response, excluding those due to an outage.
	Attempt int
	// Requests counts the claims for the step's request, even in an outage. Lookups counts the
	// lookups, polls and aborts since the latest of them. Both only set the backoff.
	Requests int
	Lookups  int
	// FirstAttempt is the time from which Rules.MaxElapsed is counted. It is reset when the step
	// becomes pending.
	FirstAttempt Instant
	// Outage indicates that the last attempt was not counted because the destination is down,
	// misconfigured or throttling.
	Outage bool

	// Calls in doubt.

	// Doubt says which effect of the step is unconfirmed (G3); see [Step.InDoubt].
	Doubt Doubt
	// FirstSent is the earliest time any part of a request may have been sent with the step's
	// current key. It is never reset for that key.
	FirstSent Instant
	// SentUntil is the lease expiry of the last attempt that may have sent the request.
	SentUntil Instant
	// Address and Credential are the [Connection] of the attempts that are in doubt or in flight, or
	// else of the latest one.
	Address    string
	Credential string
	// AddressChanged and CredentialChanged are set if the step was in doubt at its latest claim, and
	// that claim had another connection.
	AddressChanged    bool
	CredentialChanged bool
	// LookingUp indicates that the claim is for a lookup or a poll rather than the step's request.
	LookingUp bool
	// UndoByKey marks a do step that was abandoned while in doubt and must be undone by key.
	UndoByKey bool

	// The result.

	// Seq is the step's position in the aggregate's completion order (G7), or zero until it
	// succeeds. Resending does not change it. An undo step has the Seq of the success it undoes.
	Seq int64
	// UndoMode specifies how to undo a successful do step.
	UndoMode UndoMode
	// CompletedManually marks a success that is an operator's work rather than that of the step's
	// request.
	CompletedManually bool
	// Resolution is a human-readable description of how the step finished. Reason explains why it
	// was parked, rejected or retried.
	Resolution string
	Reason     string
	// Code classifies Reason. CodeArg is the argument of a code that has one, such as
	// ReasonRejected.
	Code    ReasonCode
	CodeArg string
	// Failure describes the latest attempt of an unfinished or rejected step, if it failed.
	Failure Failure
	// Response refers to a response that is not final, because it is pending or matches no rule. It
	// is zero for terminal steps.
	Response StoredResponse

	// Pending results.

	// Abort is what compensation does about the step while it is pending.
	Abort Abort

	// Delays.

	// NotBefore is when the delay of a do step ends. A new version of the destination does not
	// change it.
	NotBefore Instant
	// Asleep marks a READY step that waits only for NotBefore. It stays set until the step is
	// claimed, so the time may have passed.
	Asleep bool

	// Changed conditions.

	// ConditionVersion is the destination version that the step was planned with, if it is pinned to
	// a later one. Its conditions decide whether the call is made, unless an operator chooses others.
	ConditionVersion int

	// Second creates.

	// SetAside marks a parked step of an [ExtraCreate] that blocks no other step, until it is
	// retried or finishes.
	SetAside bool

	// Giving up.

	// GivenUp marks a call that an operator has skipped although its saga needed it.
	GivenUp bool
	// EffectRemains marks a skipped step that may have left an effect which Ebb will not undo.
	// EffectCertain is set too if the step is an undo that is known not to have been applied.
	EffectRemains bool
	EffectCertain bool
	// SentAnyway marks an unfinished call that an operator has retried although it runs after a
	// given-up one.
	SentAnyway bool

	// Resend and redo.

	// UndoneByRedo marks a successful undo that [Aggregate.Redo] requested.
	UndoneByRedo bool
	// RedoneAt is when the new call of the latest redo succeeded. It moves on whenever a success
	// completes the saga again, because only then is the outcome published.
	RedoneAt Instant

	// Conflicts.

	// Conflict is set if a delivered result has contradicted the step's final result, or may yet do
	// so.
	Conflict Conflict
	// LeftRequest marks a step whose own request may take effect although an operator has ended it.
	// It was skipped while pending, or completed manually while pending or in doubt.
	LeftRequest bool

	// Lost history.

	// SentAfterLoss marks a call that is known to have had no effect in its saga's lost period, and
	// was sent afterward. Its undo is not in doubt. Another loss clears it.
	//
	// It is a flag, and not a copy of Saga.LostUntil, because a second recovery can leave that time
	// unchanged.
	SentAfterLoss bool
}

// moveTo changes the step's state, and clears the fields that were true only of the previous one.
// For example, a call that was given up is no longer given up once its late success arrives.
func (t *Step) moveTo(state StepState) {
	t.State = state
	if t.Asleep {
		t.Asleep = false
		t.Due = 0
	}
	if state == Parked || state.Terminal() {
		t.SentAnyway = false
	}
	t.CompletedManually = false
	t.GivenUp = false
	t.EffectRemains = false
	t.EffectCertain = false
	t.UndoneByRedo = false
	t.LeftRequest = false
}

// finish moves the step to a terminal state.
func (t *Step) finish(st StepState, outcome string) {
	t.moveTo(st)
	t.Resolution = outcome
	t.setReason("")
	t.Failure = Failure{}
	t.release()
	t.Doubt = NoDoubt
	t.Superseded = false
	t.SetAside = false
	t.SentByOperator = false
	t.Response = StoredResponse{}
	t.Abort = 0
	t.Due = 0
	t.ExpectBy = 0
}

func (t *Step) park(code ReasonCode, reason string) {
	t.moveTo(Parked)
	t.Due = 0
	t.setReasonFrom(Result{Code: code, Reason: reason})
}

// release removes the claim from the step.
func (t *Step) release() {
	t.Worker = ""
	t.Lease = 0
	t.Outage = false
	t.LookingUp = false
}

// restart returns the step to WAITING and resets its attempt count, backoff and retry timeout.
func (t *Step) restart(env Env) {
	t.moveTo(Waiting)
	t.Attempt = 0
	t.Requests = 0
	t.Lookups = 0
	t.FirstAttempt = 0
	t.Outage = false
	t.Due = env.Now
	t.ExpiredLeases = 0
	t.SentAnyway = false
	t.setReason("")
	t.Failure = Failure{}
}

// resume makes an unblocked step READY. An in-doubt step that is unsafe to resend is looked up or
// parked instead.
func (t *Step) resume(env Env) {
	t.Due = max(t.Due, env.Now)
	switch {
	case !t.InDoubt(), t.Dir == Undo && t.Rules.canResend(Undo), t.Dir == Do && t.Rules.canResend(Do):
		t.moveTo(Ready)
	case t.Rules.HasLookup(t.Dir):
		t.moveTo(Resolving)
	default:
		t.park(ReasonHistoryLost, reasonHistoryLost)
	}
}

// awaitsTurn reports whether the step waits for its event or for other steps.
func (t *Step) awaitsTurn() bool { return t.State == Expected || t.State == Waiting }

// isIdle reports whether the step is parked or awaiting a claim, with no attempt in flight.
func (t *Step) isIdle() bool {
	return t.State == Parked || t.State == Resolving || t.State == Ready
}

// hasLeftQueue reports whether later events pass the parked step t instead of waiting for it.
func (t *Step) hasLeftQueue() bool { return t.Superseded || t.SetAside }

// unblocksDependents reports whether the steps after a do step may start.
func (t *Step) unblocksDependents() bool {
	return t.State == Succeeded || t.State == Skipped || (t.State == Rejected || t.ResultUnknown()) && t.Rules.IgnoreRejections
}

// needsUndo reports whether the do step has, or may have, an effect that a compensation undoes.
func (t *Step) needsUndo() bool { return t.State == Succeeded || t.UndoByKey }
