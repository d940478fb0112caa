package saga

import (
	"net/http"
	"slices"
)

// A rejection ordinarily compensates its saga. It parks the step instead in the cases that reject
// lists.
//
// With Rules.ParkRejections, a rejection is a debt rather than an ending; see [Saga.IsDebt]. Later
// events wait for the parked step, so a refund, for example, waits for the operator too.
//
// During a compensation hold, the parked step blocks the new calls of its saga and of later sagas
// until Retry, Compensate or a cancel.
//
// A request that was answered and had no effect is replaced by one with a new key; see
// [Step.NeedsNewKey].

// reject handles the definitive rejection of a step and its consequences for the saga. Ordinarily,
// that is the last case: the step is REJECTED, and its saga is compensated.
func (a *Aggregate) reject(env Env, s *Saga, t *Step, c Outcome, reason string) {
	t.clearDoubt()
	a.clearDoubtAfter(s, t)
	switch {
	case t.HasPriorSuccess():
		// A rejected resend says nothing about the success before it.
		t.parkRejectedResend(reason)

	case t.Dir == Undo:
		// The effect remains, so an operator has to act.
		t.parkRejected(ReasonRejected, "undo rejected: "+reason)

	case t.Rules.IgnoreRejections || !s.isForward():
		// The saga goes on regardless, or is already being compensated.
		a.finishRejected(s, t, c, reason)

	case t.Rules.ParkRejections:
		// The call is a debt. It is never held, because releasing the hold would undo the saga and
		// hide it.
		t.parkRejectedDo(ReasonRejected, reason, "")

	case slices.ContainsFunc(a.scopeOf(s), (*Saga).pastPivot):
		// Compensation would undo a pivot. The pivot of an earlier event is not in scope, so a
		// rejected return still compensates its own saga after the order was captured.
		t.parkRejectedDo(ReasonRejected, reason, " (saga is past its pivot)")

	case s.State == Running && env.isOnHold(t):
		// So many orders are failing that the destination or its file may be at fault.
		t.parkRejectedDo(ReasonHeld, reason, " (held by compensation_hold)")

	case t.SentByOperator || s.State == Completed:
		// An operator has asked for this call, and not for the order to be undone.
		t.parkRejectedDo(ReasonRejected, reason, "")

	default:
		a.finishRejected(s, t, c, reason)
		a.failFrom(env, s, t, c, t.reasonForSaga(reason))
	}
}

// finishRejected makes the rejection of a do step final.
func (a *Aggregate) finishRejected(s *Saga, t *Step, c Outcome, reason string) {
	failure := t.Failure
	t.finish(Rejected, "rejected")
	t.Failure = failure
	t.setReason(reason)
	a.emitStep(StepFailed, s, t, c)
}

// parkRejected parks a step whose request is known to have been rejected.
func (t *Step) parkRejected(code ReasonCode, reason string) {
	t.park(code, reason)
	t.Response = StoredResponse{}
}

// parkRejectedDo parks a rejected do step. It keeps the destination's reason in CodeArg, without
// the note on why the step is parked, because that reason becomes the saga's if it is compensated.
func (t *Step) parkRejectedDo(code ReasonCode, reason, note string) {
	t.parkRejected(code, "rejected: "+reason+note)
	t.CodeArg = reason
}

// hasRejection reports whether the step was parked with a definitive rejection. A restore may have
// put it in doubt since.
func (t *Step) hasRejection() bool {
	return t.State == Parked && (t.Code == ReasonRejected || t.Code == ReasonHeld)
}

// IsDebt reports whether step t of s has Rules.ParkRejections, and is parked because it was
// rejected. The capture of an order that has shipped is an example. An operator retries it,
// completes it manually or gives it up.
func (s *Saga) IsDebt(t *Step) bool {
	return s.State == Running && t.Dir == Do && t.Rules.ParkRejections && t.hasRejection()
}

// HasRejectedResend reports whether the step is parked in doubt after its latest attempt was
// rejected. A retry has the same key, so another rejection would not remove the doubt.
func (t *Step) HasRejectedResend() bool {
	return t.State == Parked && t.InDoubt() && t.Code == ReasonRejectedResend
}

// rejectedStep returns the first do step whose parked rejection is a cause to compensate the saga,
// or nil. The rejected replay of a completed saga is not such a cause.
func (s *Saga) rejectedStep() *Step {
	for _, t := range s.Steps {
		if t.Dir == Do && t.hasRejection() && s.State == Running {
			return t
		}
	}
	return nil
}

// Held reports whether a compensation hold has parked the step.
func (t *Step) Held() bool { return t.State == Parked && t.Code == ReasonHeld }

func (s *Saga) hasHeldStep() bool {
	return slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.Held() && !s.UndoesLater(t) })
}

// NeedsNewKey reports whether a retry of the step is a new request with a new key, because the
// destination has answered the current one, which had no effect, and may replay that answer. So is
// that of a call whose order was undone after an attempt, because its request may name a call that
// has been undone. A resent success keeps its key, which is all that prevents a second effect.
func (t *Step) NeedsNewKey() bool {
	answered := t.hasRejection() || t.State == Parked && t.Unmatched() || t.hasReplayedError()
	isOutdated := t.isParkedWithoutCreate() && t.Epoch > t.Since
	return (answered || isOutdated) && !t.InDoubt() && !t.IsResent()
}

// hasReplayedError reports whether the step has used up its attempts on a server error, from a
// destination that keeps keys. Such a destination may store the error, as Stripe does.
func (t *Step) hasReplayedError() bool {
	isOutOfAttempts := t.State == Parked && t.Code == ReasonRetriesExhausted && t.exhausted()
	return isOutOfAttempts && t.Failure.Status >= http.StatusInternalServerError && t.Rules.canResend(t.Dir)
}

// retireKey fences off the results of the step's current request. Its next request has a new key.
func (t *Step) retireKey() {
	t.Epoch++
	t.Since = t.Epoch
	t.FirstSent = 0
	t.SentUntil = 0
	t.Response = StoredResponse{}
}

// reasonForSaga prefixes reason with the step's destination, for use as the saga's reason.
func (t *Step) reasonForSaga(reason string) string { return t.Dest + ": " + reason }
