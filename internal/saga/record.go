package saga

import (
	"cmp"
	"fmt"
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
	// InDoubt indicates that a misconfigured request may still have taken effect, which is treated as
	// an outage with an unknown outcome. For a lookup, it indicates that a "not found" or a rejection
	// is not yet definitive.
	InDoubt bool
	// Unmatched indicates that Outcome is the default for a response that matched no rule, so that
	// the response can be reclassified later. For a lookup, it indicates a record that matched no rule.
	Unmatched bool
	// Callback indicates that the result of a pending request cannot be polled. See [Aggregate.Deliver].
	Callback bool
	// Abort is how the request can be ended if it is pending: zero, AbortDue or AbortUndoLater.
	Abort Abort
	// Age is how long ago the attempt began.
	Age time.Duration
}

// Record applies the result of the attempt with the given epoch. If the epoch is stale, it changes
// nothing and returns ErrFenced, except that a success is accepted from any epoch at or after
// Step.Since (G5).
func (a *Aggregate) Record(env Env, id ID, dest string, dir Direction, epoch int64, r Result) error {
	s, t := a.findStep(id, dest, dir)
	if t == nil {
		return ErrNoStep
	}
	current := t.State == Calling && t.Epoch == epoch
	if !current && (r.Outcome != OutcomeSucceeded || epoch < t.Since) {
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
			// The call was not made in the lost period, and its condition is true, so the calls after it were still waiting.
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
	t.finish(Succeeded, "succeeded")
	if t.Dir == Undo {
		if s.isForward() {
			t.markUndoneByRedo()
		}
		a.emitStep(StepUndone, s, t, r.Outcome)
		if remained {
			a.republish(env, s)
		}
		return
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
		a.emitSaga(env, SagaCompleted, s) // republish to include this step
	}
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

// handleCallFailure handles an unsuccessful call. A failed undo is always retried or parked,
// because only a confirmed success or an operator can finish it.
func (a *Aggregate) handleCallFailure(env Env, s *Saga, t *Step, r Result) {
	t.release()
	t.setReasonFrom(r)
	t.Failure = r.failure()
	// An unmatched repeat is in doubt already. It does not lead to ResendInDoubt, because it may yet
	// prove to be the rejection of a resend.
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
			s.handleFalseCondition(t, r.Reason)
		case a.handleRejectedResend(env, t, r):
		default:
			a.reject(env, s, t, r.Outcome, r.Reason)
		}
	}
}

// release removes the claim from the step.
func (t *Step) release() {
	t.Worker = ""
	t.Lease = 0
	t.Outage = false
	t.LookingUp = false
}

// resolve schedules an attempt to determine whether the step took effect. A step that awaits a
// callback is due only at its deadline.
func (t *Step) resolve(env Env, r Result) {
	t.moveTo(Resolving)
	t.Due = t.nextAttemptAt(env, r.RetryAfter)
	if t.Response.Kind == Awaited {
		t.FirstAttempt = cmp.Or(t.FirstAttempt, env.Now)
		t.Due = t.FirstAttempt.Add(t.timeout())
	}
	if t.compensatesOnTimeout() && env.Now < t.pendingDeadline() {
		t.Due = min(t.Due, max(t.pendingDeadline(), env.Now.Add(r.RetryAfter)))
	}
}

// handleLookupResult handles a lookup that did not report success. Only a definitive result clears
// the doubt: a rejection or "not found" once no attempt can still take effect.
func (a *Aggregate) handleLookupResult(env Env, s *Saga, t *Step, r Result) {
	t.release()
	if !t.Unmatched() || r.Outcome == OutcomePending {
		t.setReasonFrom(r)
	}
	if t.Pending() || r.Outcome == OutcomePending || r.Outcome == OutcomeRejected { // other lookups leave the cause of the doubt
		t.Failure = r.failure()
	}
	consistent := env.Now >= t.consistentAt()
	if r.Outcome == OutcomePending && consistent { // it has not succeeded yet, so nothing after it was sent
		a.clearDoubtAfter(s, t)
	}
	switch {
	case r.Outcome == OutcomeSkipped && t.Doubt == HistoryInDoubt: // there was no request to send in the lost period either
		t.finish(Skipped, "skipped: "+r.Reason)
	case r.Outcome == OutcomePending && !t.Pending():
		t.keepResponse(env, t.Epoch, r)
		a.handlePending(env, s, t, r)
		a.emitPending(env, s, t)
	case r.Outcome == OutcomeRejected && a.trustsRejection(env, s, t) && !r.InDoubt:
		if !t.Pending() { // a lookup also covers a prior success, but a poll is only about the resend
			t.Doubt = NoDoubt
		}
		a.reject(env, s, t, r.Outcome, r.Reason)
	case r.Outcome == OutcomeParked && t.Unmatched():
		t.parkUnmatched(r.Reason)
	case r.Outcome == OutcomeParked:
		t.park(ReasonUnresolved, "in doubt, and the result cannot be queried: "+r.Reason)
	case t.Pending() && r.Outcome == OutcomeRejected && !a.trustsRejection(env, s, t):
		t.Response = StoredResponse{}
		a.handleRejectedResend(env, t, r)
	case t.Pending():
		a.handlePending(env, s, t, r)
	case r.Outcome == OutcomeNotFound && consistent && !r.InDoubt:
		a.handleNotFound(env, s, t)
	default:
		t.handleInconclusiveLookup(env, s, r)
	}
}

// handleInconclusiveLookup resends the request if that is safe, because the response is more
// conclusive. Otherwise it repeats the lookup. A step that needs a rule, or whose result is not
// needed, waits only for as long as the destination's index may lag. The former outlasts a lookup
// that fails, because the next one may find the effect.
func (t *Step) handleInconclusiveLookup(env Env, s *Saga, r Result) {
	caughtUp := env.Now >= t.SentUntil.Add(UnprovenFactor*t.Rules.ConsistencyDelayFor(t.Dir)) && !r.Outage
	mayResend := t.deduplicated(env) && !t.exhausted() && !t.Unmatched() && (t.Dir == Undo || !s.State.BeingCompensated())
	switch {
	case t.Unmatched() && (r.Unmatched || caughtUp && r.Outcome == OutcomeNotFound || t.maxElapsedExceeded(env)):
		t.parkUnmatched("the lookup is inconclusive")
	case t.maxElapsedExceeded(env):
		t.park(ReasonUnresolved, "in doubt, and the lookup is inconclusive: "+r.Reason)
	case r.Outcome == OutcomeNotFound && r.InDoubt && mayResend:
		t.moveTo(Ready)
		t.Due = t.nextAttemptAt(env, r.RetryAfter)
	case caughtUp && !s.needsResult(t):
		t.park(ReasonUnresolved, "in doubt, and the lookup is inconclusive: "+r.Reason)
	default:
		t.resolve(env, r)
		if r.Outcome == OutcomeNotFound || r.Outcome == OutcomeRejected {
			t.Due = max(t.Due, t.consistentAt())
		}
	}
}

// consistentAt returns the time after which no attempt of the step can take effect.
func (t *Step) consistentAt() Instant { return t.SentUntil.Add(t.Rules.ConsistencyDelayFor(t.Dir)) }

// trustsRejection reports whether a rejection that a lookup, poll or callback reports is definitive,
// because no other attempt of the step can take effect.
func (a *Aggregate) trustsRejection(env Env, s *Saga, t *Step) bool {
	if t.Pending() {
		return !s.mayHaveResent(t) || t.replaysResponse()
	}
	return env.Now >= t.consistentAt()
}

// mayHaveResent reports whether the step's response predates a period of lost data, in which an
// operator may have retried it.
func (s *Saga) mayHaveResent(t *Step) bool { return s.LostUntil != 0 && t.SentUntil <= s.LostUntil }

// handleNotFound retries or gives up on a step that is known not to have taken effect. An unmatched
// step keeps its response, so that a new rule can still classify it.
func (a *Aggregate) handleNotFound(env Env, s *Saga, t *Step) {
	t.Doubt = NoDoubt // even a prior success is gone
	a.clearDoubtAfterAbsence(s, t)
	if !t.Unmatched() {
		t.Response = StoredResponse{}
	}
	switch {
	case t.Dir == Do && s.State.BeingCompensated():
		t.finish(Abandoned, "not found at the destination")
	case t.Unmatched() && t.IsNotice():
		a.reject(env, s, t, OutcomeUnmatched, t.Reason+"; not found at the destination")
	case t.Unmatched():
		t.parkUnmatched("not found at the destination")
	case !t.exhausted():
		a.scheduleRetry(env, s, t, 0)
	case t.Dir == Undo, t.IsNotice():
		a.endRetries(s, t, t.exhaustedReason("not found at the destination"))
	default:
		a.reject(env, s, t, OutcomeRetry, t.exhaustedReason("not found at the destination"))
	}
}

func (t *Step) exhaustedReason(lastResult string) string {
	reason := fmt.Sprintf("retries exhausted after %d attempts: %s", t.Attempt, lastResult)
	if t.Dir == Undo {
		return "undo " + reason
	}
	return reason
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

// handleRejectedResend handles a rejection that leaves an earlier attempt in doubt, and reports
// whether r is such a rejection. Many destinations reject a resend precisely because the first
// request succeeded.
func (a *Aggregate) handleRejectedResend(env Env, t *Step, r Result) bool {
	switch {
	case !t.InDoubt() || t.replaysResponse():
		return false
	case t.Rules.HasLookup(t.Dir):
		t.resolve(env, r)
	default:
		t.parkRejectedResend(r.Reason)
	}
	return true
}

// parkRejectedResend parks a step whose latest attempt was rejected, and leaves it in doubt.
func (t *Step) parkRejectedResend(reason string) {
	t.park(ReasonRejectedResend, "rejected, but an earlier attempt is in doubt: "+reason)
	t.Response = StoredResponse{}
}

// reasonForSaga prefixes reason with the step's destination, for use as the saga's reason.
func (t *Step) reasonForSaga(reason string) string { return t.Dest + ": " + reason }

// handleNotProcessed handles a destination that is unreachable, misconfigured or throttling (G10).
// The attempt is neither counted nor treated as a rejection, so only Rules.MaxElapsed limits the
// retries.
func (a *Aggregate) handleNotProcessed(env Env, s *Saga, t *Step, r Result) {
	switch {
	case t.InDoubt() && !t.Rules.canResend(t.Dir): // a reclassified response says nothing about other attempts
		a.handleUnknown(env, s, t, r)
	case r.Outcome == OutcomeMisconfigured && r.Healthy && !t.IsNotice():
		a.parkOrAbandon(s, t, Result{Code: ReasonMisconfigured, Reason: "misconfigured, although other sagas succeed: " + r.Reason})
	case t.Dir == Do && s.State.BeingCompensated() && !t.InDoubt():
		t.finish(Abandoned, "not processed: "+r.Reason)
	default:
		t.Outage = true
		if t.maxElapsedExceeded(env) {
			a.endRetries(s, t, "retry.max_elapsed exceeded: "+r.Reason)
			return
		}
		a.scheduleRetry(env, s, t, r.RetryAfter)
	}
}

// handleUnknown handles an attempt with an unknown outcome. The attempt is counted unless the
// destination is down. A saga that needs the result assumes so until another saga gets a response.
func (a *Aggregate) handleUnknown(env Env, s *Saga, t *Step, r Result) {
	switch {
	case t.mustLookUp(env):
		t.resolve(env, r)
	case !t.Rules.canResend(t.Dir):
		t.park(ReasonUnsafeToResend, "in doubt, and the request is not safe to resend: "+r.Reason)
	case t.maxElapsedExceeded(env):
		a.endRetries(s, t, "retry.max_elapsed exceeded: "+r.Reason)
	case r.Outage, t.exhausted() && !r.Healthy && s.needsResult(t):
		t.Attempt--
		t.Outage = true
		a.scheduleRetry(env, s, t, r.RetryAfter)
	case !t.exhausted():
		a.scheduleRetry(env, s, t, r.RetryAfter)
	case t.Rules.HasLookup(t.Dir):
		t.resolve(env, r)
	default:
		a.endRetries(s, t, t.exhaustedReason(r.Reason))
	}
}

// scheduleRetry makes a step claimable after a backoff of at least wait. A do step of a
// compensating saga becomes RESOLVING, and any other step READY.
func (a *Aggregate) scheduleRetry(env Env, s *Saga, t *Step, wait time.Duration) {
	t.moveTo(Ready)
	if t.Dir == Do && s.State.BeingCompensated() {
		t.moveTo(Resolving)
	}
	t.Due = t.nextAttemptAt(env, wait)
}

// maxElapsedExceeded reports whether the step's timeout has elapsed since the first attempt.
func (t *Step) maxElapsedExceeded(env Env) bool {
	if t.NotBefore > env.Now && !t.InDoubt() {
		return false
	}
	return t.timeout() > 0 && t.FirstAttempt != 0 && env.Now > t.FirstAttempt.Add(t.timeout())
}

// nextAttemptAt returns when the step is next due. The backoff doubles with every attempt, counted
// or not, and is at least the wait that the destination requested. Its growth is capped by the time
// since the first attempt, so that an operator's retry resets it.
func (t *Step) nextAttemptAt(env Env, wait time.Duration) Instant {
	d := t.Rules.BackoffBase
	for i := int64(1); i < t.Epoch && d < t.Rules.BackoffMax; i++ {
		d *= 2
	}
	if t.FirstAttempt != 0 {
		d = min(d, t.Rules.BackoffBase+max(0, env.Now.Sub(t.FirstAttempt)))
	}
	if t.Rules.BackoffMax > 0 {
		d = min(d, t.Rules.BackoffMax)
	}
	if env.Jitter != nil {
		d += env.Jitter(d / 4)
	}
	return env.Now.Add(max(d, wait))
}
