package saga

import (
	"cmp"
	"slices"
	"time"
)

// A step is pending if its destination has accepted the request and reports the result later, as
// for a payment that the customer must confirm. It is RESOLVING until a poll or Deliver has that
// result.
//
// At its deadline, the step parks. With Rules.CompensateOnTimeout, it instead starts compensation
// wherever a rejection would. It stays pending either way, because it may still succeed.
//
// Compensation then sends an abort before each poll, proceeds without the result, or only waits;
// see [Abort]. A success that arrives after all is undone.
//
// A timeout is not a rejection, because a customer may pay at any moment. A step that is undone
// later stays pending too. Abandoning it would stop its polls, and lose a payment that no webhook
// reports.
//
// The response to an abort decides nothing. An API refuses to abort a request that has just ended,
// and may accept an abort that then loses the race.
//
// A timeout that a poll has confirmed is not the destination's failure, so it gives the saga no
// Cause, and does not count toward a compensation hold. A missing callback does name its
// destination. After a restore, it parks the step instead, because the callback may have been
// acknowledged and lost.

// Abort is what compensation does about a pending do step.
type Abort uint8

// Ways to end a pending step. With the zero value, compensation waits for the result.
const (
	AbortDue       Abort = iota + 1 // an abort precedes the next poll
	AbortSent                       // an abort has been attempted since the last poll
	AbortUndoLater                  // nothing waits for the step; see [Saga.UndoesLater]. It is not for pivots.
)

var abortNames = [...]string{"", "due", "sent", "undo_later"}

func (a Abort) String() string { return name(abortNames[:], int(a)) }

// ParseAbort parses the result of [Abort.String].
func ParseAbort(s string) (Abort, error) {
	if s == "" {
		return 0, nil
	}
	n, err := parse(abortNames[:], s, "abort")
	return Abort(n), err
}

// Pending reports whether the destination has accepted the step's request and not yet reported the
// result. A pending request is never resent, undone by key or assumed to be lost.
func (t *Step) Pending() bool { return t.Response.Kind == Polled || t.Response.Kind == Awaited }

// InProgress reports whether t is a pending do step that is not parked. Outcomes report it as
// PENDING.
func (t *Step) InProgress() bool { return t.Dir == Do && t.Pending() && t.State != Parked }

// NextIsAbort reports whether a claim of step t is for its abort. Only a saga that is being
// compensated sends one, because an abort may also void a success that races it.
func (s *Saga) NextIsAbort(t *Step) bool {
	return s.State.BeingCompensated() && t.Response.Kind == Polled && t.Abort == AbortDue
}

// TimeoutCompensates reports whether the deadline of pending step t may start the saga's
// compensation.
func (s *Saga) TimeoutCompensates(t *Step) bool { return s.isForward() && t.compensatesOnTimeout() }

func (t *Step) compensatesOnTimeout() bool {
	return t.Dir == Do && t.Pending() && t.Rules.CompensateOnTimeout
}

// pendingDeadline returns when a pending step times out.
func (t *Step) pendingDeadline() Instant { return t.FirstAttempt.Add(t.Rules.PendingTimeout) }

// Deadline returns when a pending step of s times out or is parked, or zero if it has no limit.
func (s *Saga) Deadline(t *Step) Instant {
	switch {
	case t.FirstAttempt == 0 || !t.Pending():
		return 0
	case s.TimeoutCompensates(t):
		return t.pendingDeadline()
	case t.timeout() == 0:
		return 0
	}
	return t.FirstAttempt.Add(t.timeout())
}

// timeout returns how long after FirstAttempt the step parks, or zero if there is no limit.
func (t *Step) timeout() time.Duration {
	switch {
	case t.compensatesOnTimeout() && t.Rules.MaxElapsed == 0:
		return 0
	case t.compensatesOnTimeout():
		return t.Rules.PendingTimeout + t.Rules.MaxElapsed
	case t.Pending() && t.Dir == Undo:
		return cmp.Or(t.Rules.UndoPendingTimeout, t.Rules.PendingTimeout, t.Rules.MaxElapsed)
	case t.Pending():
		return cmp.Or(t.Rules.PendingTimeout, t.Rules.MaxElapsed)
	}
	return t.Rules.MaxElapsed
}

// handlePending handles a result that leaves the step pending. A timeout requires an attempt that
// began after the deadline and still reports pending, so an outage is never a timeout (G10).
func (a *Aggregate) handlePending(env Env, s *Saga, t *Step, r Result) {
	wasAborted := t.Abort == AbortSent
	t.Abort = r.Abort
	overdue := r.Outcome == OutcomePending && env.Now.Add(-r.Age) >= t.pendingDeadline()
	switch {
	case overdue && s.TimeoutCompensates(t):
		a.timeOut(env, s, t, r)
	case s.NextIsAbort(t) && !wasAborted: // compensation began during the call
		t.moveTo(Resolving)
		t.Due = env.Now.Add(r.RetryAfter)
	case t.maxElapsedExceeded(env):
		t.park(ReasonPendingTimeout, stillPending(t.timeout(), r.Reason))
	default:
		t.resolve(env, r)
	}
}

// handleMissingCallback handles a due step whose result can only be delivered.
func (a *Aggregate) handleMissingCallback(env Env, s *Saga, t *Step) {
	const reason = "no result was delivered"
	if !t.compensatesOnTimeout() {
		t.park(ReasonPendingTimeout, stillPending(t.timeout(), reason))
		return
	}
	a.handlePending(env, s, t, Result{Outcome: OutcomePending, Reason: reason, Abort: t.Abort})
}

// timeOut compensates the saga of a step that is pending past its deadline, or parks the step
// wherever a rejection would. The step stays pending, because it may still succeed.
func (a *Aggregate) timeOut(env Env, s *Saga, t *Step, r Result) {
	reason := stillPending(t.Rules.PendingTimeout, r.Reason)
	unconfirmed := t.Response.Kind == Awaited // a broken webhook looks the same
	switch {
	case slices.ContainsFunc(a.scopeOf(s), (*Saga).pastPivot):
		t.park(ReasonPendingTimeout, reason+" (saga is past its pivot)")
	case t.SentByOperator || s.State == Completed:
		t.park(ReasonPendingTimeout, reason)
	case unconfirmed && s.mayHaveResent(t):
		t.park(ReasonPendingTimeout, reason+" (a failover or restore may have lost it)")
	case unconfirmed && env.isOnHold(t):
		t.park(ReasonHeld, reason+" (held by compensation_hold)")
		t.CodeArg = reason
	default:
		cause := &Step{}
		if unconfirmed {
			cause = t
		}
		t.resolve(env, r)
		a.failFrom(env, s, cause, OutcomePending, t.reasonForSaga(reason))
	}
}

func stillPending(after time.Duration, reason string) string {
	return "still pending after " + after.String() + ": " + reason
}

// recordAbort schedules the poll that follows an abort, whatever became of it.
func (t *Step) recordAbort(env Env, r Result) {
	t.release()
	t.setReasonFrom(r)

	// Aborts and polls alternate. The success of one must not hide the failure of the other.
	pollIsFailing := t.Failure != Failure{} && t.Failure.Code != ReasonAbortFailed
	if !pollIsFailing {
		t.Failure = Failure{}
		if r.Code == ReasonAbortFailed {
			t.Failure = r.failure()
		}
	}
	t.Abort = AbortSent
	t.moveTo(Resolving)
	t.Due = env.Now.Add(r.RetryAfter)
}

// fencePending makes an idle pending step end as soon as it can, now that its saga is being
// compensated.
func (t *Step) fencePending(env Env) {
	mayWait := t.compensatesOnTimeout() && !t.maxElapsedExceeded(env)
	if t.Response.Kind == Polled || mayWait {
		t.awaitResult(env)
	}
}

// awaitResult resumes waiting for the result of a pending step. It does nothing for other steps.
func (t *Step) awaitResult(env Env) {
	switch t.Response.Kind {
	case Polled:
		t.moveTo(Resolving)
		t.Due = env.Now
	case Awaited:
		t.resolve(env, Result{})
	}
}

// UndoesLater reports whether compensation proceeds without the result of pending step t, because
// its request cannot be aborted. The step blocks no undo and no later event. It stays pending, and
// is undone if it succeeds.
//
// Compensation does wait for a debt that has no undo. The refund of a charge pays what is left, so
// it depends on whether the refund of a return has succeeded.
func (s *Saga) UndoesLater(t *Step) bool {
	mayGoOn := t.Abort == AbortUndoLater && !t.isOwed()
	return mayGoOn && s.State.BeingCompensated() && t.Dir == Do && t.Pending() && !t.IsResent()
}

// blocksLaterEvents reports whether the saga is being compensated, and has more left to do than to
// wait for the steps that it undoes later, or for the answer about an owed call.
func (s *Saga) blocksLaterEvents() bool {
	if s.State != Compensating {
		return s.State == Failing
	}
	return slices.ContainsFunc(s.Steps, func(t *Step) bool {
		return s.delaysCompensation(t) && !s.UndoesLater(t) && !s.AsksAboutOwnCall(t)
	})
}

// emitPending publishes that step t has become pending, unless the service can no longer act on
// that.
func (a *Aggregate) emitPending(env Env, s *Saga, t *Step) {
	if t.InProgress() && s.isForward() {
		a.emitSaga(env, SagaPending, s)
	}
}
