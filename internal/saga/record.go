package saga

import (
	"time"
)

// Outcome is the outcome of an attempt.
type Outcome uint8

// Attempt outcomes.
const (
	OutcomeSucceeded     Outcome = iota + 1
	OutcomeSkipped               // not sent because a condition is false
	OutcomeRejected              // definitively rejected
	OutcomeRetry                 // not processed; the destination requested a retry
	OutcomeNotSent               // nothing was sent because of an outage
	OutcomeUnknown               // may have taken effect
	OutcomeMisconfigured         // bad config on either side; no effect unless Result.InDoubt
	OutcomeParked                // not sent because rendering failed
	OutcomePending               // accepted but not yet finished
	OutcomeNotFound              // a lookup found nothing
	OutcomeUnmatched             // the response matched no rule; may have taken effect
	OutcomeAbort                 // an abort was attempted; its response decides nothing
)

var outcomeNames = [...]string{
	"", "SUCCEEDED", "SKIPPED", "REJECTED", "RETRY", "NOT_SENT", "UNKNOWN", "MISCONFIGURED", "PARKED", "PENDING", "NOT_FOUND", "UNMATCHED",
	"ABORT",
}

func (c Outcome) String() string { return name(outcomeNames[:], int(c)) }

// Result is the result of an attempt.
type Result struct {
	Outcome Outcome
	Reason  string
	// Code classifies Reason. CodeArg is its argument, if the code has one, or the API's own error.
	Code    ReasonCode
	CodeArg string
	// Cause, if set, replaces Code in the step's Failure. Code then still says what the response means,
	// and Cause says that the destination may not be to blame, as with ReasonResponseTooLarge.
	Cause ReasonCode
	// Status is the HTTP status of a complete response, or zero.
	Status int
	// RetryAfter is the delay requested by the destination, or zero. It is not validated here.
	RetryAfter time.Duration
	// UndoMode specifies how to undo a successful do step (G6).
	UndoMode UndoMode
	// Healthy indicates that the destination has responded normally to another saga since this step
	// first failed. If so, the failure is attributed to the step rather than the destination.
	Healthy bool
	// Outage indicates that the destination's circuit breaker is open, so the attempt was a probe
	// and is not counted.
	Outage bool
	// InDoubt indicates that a misconfigured request may still have taken effect, which is treated
	// as an outage with an unknown outcome. For a lookup, it indicates that a "not found" or a
	// rejection is not yet definitive.
	InDoubt bool
	// Unmatched indicates that Outcome is the default for a response that matched no rule, so that
	// the response can be reclassified later. For a lookup, it indicates a record that matched no
	// rule.
	Unmatched bool
	// Queried indicates that the attempt was a lookup or a poll.
	Queried bool
	// Callback indicates that the result of a pending request cannot be polled. See
	// [Aggregate.Deliver].
	Callback bool
	// Abort is how the request can be ended if it is pending: zero, AbortDue or AbortUndoLater.
	Abort Abort
	// ResponseChanged indicates that a resend has succeeded with another response than the one on
	// record, which may have a new ID.
	ResponseChanged bool
	// Age is how long ago the attempt began.
	Age time.Duration
}

// Record applies the result of the attempt with the given epoch. If the epoch is stale, it changes
// nothing and returns ErrFenced, except that proof of a success is accepted from any epoch at or
// after Step.Since (G5).
func (a *Aggregate) Record(env Env, id ID, dest string, dir Direction, epoch int64, r Result) error {
	s, t := a.findStep(id, dest, dir)
	if t == nil {
		return ErrNoStep
	}
	r = s.distrustAbsence(t, r)
	current := t.State == Calling && t.Epoch == epoch
	if !current && (!r.provesSuccess() || epoch < t.Since) {
		return ErrFenced
	}
	if !t.LookingUp || t.Pending() { // a lookup that works does not show that the request is harmless
		t.ExpiredLeases = 0
	}
	switch {
	case r.Outcome == OutcomeAbort:
		t.recordAbort(env, r)
	case t.LookingUp && r.Outcome != OutcomeSucceeded:
		a.handleLookupResult(env, s, t, r)
	default:
		a.applyResponse(env, s, t, epoch, r)
	}
	a.advance(env)
	return nil
}

// applyResponse applies the result of the request that was sent at epoch.
func (a *Aggregate) applyResponse(env Env, s *Saga, t *Step, epoch int64, r Result) {
	if r.Outcome == OutcomeSucceeded {
		if s.LostUntil != 0 && t.State == Calling && !t.InDoubt() {
			// The call was not made in the lost period, and its condition is true, so the calls
			// after it were still waiting.
			a.clearDoubtAfter(s, t)
		}
		a.succeed(env, s, t, r)
		return
	}
	if r.InDoubt && r.Outcome == OutcomeMisconfigured {
		r.Outcome = OutcomeUnknown
		r.Outage = true
	}
	wasPending := t.Pending()
	t.keepResponse(env, epoch, r)
	a.handleCallFailure(env, s, t, r)
	if !wasPending {
		a.emitPending(env, s, t)
	}
}

// succeed marks a step SUCCEEDED, overriding any other terminal state. If the saga is already
// compensated, the step is then undone.
func (a *Aggregate) succeed(env Env, s *Saga, t *Step, r Result) {
	if t.State == Succeeded {
		return
	}
	remained := t.EffectRemains
	hasNewID := t.resendHasNewID(r)
	t.finish(Succeeded, "succeeded")
	if t.Dir == Undo {
		if s.isForward() && !remained { // only a revived saga goes forward with a remaining undo
			t.markUndoneByRedo()
		}
		a.emitStep(StepUndone, s, t, r.Outcome)
		if remained {
			a.republish(env, s)
		}
		return
	}
	if s.awaitsNewCall(t) {
		t.RedoneAt = env.Now
	}
	if hasNewID {
		t.RedoneAt = env.Now
		a.parkBehindResend(s)
	}
	if t.Seq == 0 {
		t.Seq = a.nextSeq()
	}
	t.UndoByKey = false
	t.UndoMode = r.UndoMode
	a.emitStep(StepSucceeded, s, t, r.Outcome)
	switch {
	case s.State == Compensated:
		s.State = Compensating
	case s.State == Completed && !s.Reopened():
		s.dateRedos(env)
		a.emitSaga(env, SagaCompleted, s) // republish to include this step
	}
}

// handleCallFailure handles an unsuccessful call. A failed undo is always retried or parked,
// because only a confirmed success or an operator can finish it.
func (a *Aggregate) handleCallFailure(env Env, s *Saga, t *Step, r Result) {
	t.release()
	t.setReasonFrom(r)
	t.Failure = r.failure()
	// An unmatched repeat is in doubt already. It does not lead to ResendInDoubt, because it may
	// yet prove to be the rejection of a resend.
	addsDoubt := r.Outcome == OutcomeUnknown || r.Outcome == OutcomePending || r.Outcome == OutcomeUnmatched && !t.InDoubt()
	if addsDoubt {
		t.setInDoubt()
	}
	switch r.Outcome {
	case OutcomeParked:
		t.Attempt--
		a.parkOrAbandon(s, t, r)
		a.awaitGivenUpResponse(s, t)
	case OutcomeNotSent, OutcomeMisconfigured, OutcomeRetry:
		t.Attempt--
		a.handleNotProcessed(env, s, t, r)
	case OutcomePending:
		a.handlePending(env, s, t, r)
	case OutcomeUnmatched:
		t.handleUnmatched(env, r)
	case OutcomeUnknown:
		a.handleUnknown(env, s, t, r)
	default:
		switch {
		case r.Outcome == OutcomeSkipped && t.Dir == Do:
			a.handleFalseCondition(s, t, r.Reason)
		case a.handleRejectedResend(env, t, r):
		default:
			a.reject(env, s, t, r.Outcome, r.Reason)
		}
	}
}

// parkOrAbandon parks a step. During compensation, it instead abandons a do step that is not in
// doubt.
func (a *Aggregate) parkOrAbandon(s *Saga, t *Step, r Result) {
	if t.Dir == Do && s.State.BeingCompensated() && !t.InDoubt() {
		t.finish(Abandoned, r.Reason)
		return
	}
	t.park(r.Code, r.Reason)
}
