package saga

import "cmp"

// A lookup asks the destination whether a call in doubt took effect. "Rejected" and "not found" are
// definitive only once no request of the step can still be in flight (G3). Trusting a rejection
// sooner could leave a charge that is never refunded.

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
	switch {
	case r.Outcome == OutcomePending && r.Abort == AbortDue && t.Failure.Code == ReasonAbortFailed: // see recordAbort
	case t.Pending(), r.Outcome == OutcomePending, r.Outcome == OutcomeRejected: // other lookups leave the cause of the doubt
		t.Failure = r.failure()
	case r.Code == ReasonMissingValue: // only a corrected file lets the lookup decide
		t.Failure = r.failure()
	}
	consistent := env.Now >= t.consistentAt()
	if r.Outcome == OutcomePending && consistent { // it has not succeeded yet, so nothing after it was sent
		a.clearDoubtAfter(s, t)
	}
	switch {
	case r.Outcome == OutcomeSkipped && t.Doubt == HistoryInDoubt: // there was no request to send in the lost period either
		t.skipByCondition(r.Reason)
	case r.Outcome == OutcomePending && !t.Pending():
		t.keepResponse(env, t.Epoch, r)
		a.handlePending(env, s, t, r)
		a.emitPending(env, s, t)
	case t.AddressChanged && t.findsNoEffect(env, r):
		t.park(ReasonAddressChanged, "no effect was found, but the address has changed since the request was sent")
	case r.Outcome == OutcomeRejected && a.trustsRejection(env, s, t) && !r.InDoubt:
		if !t.Pending() { // a lookup also covers a prior success, but a poll is only about the resend
			t.Doubt = NoDoubt
		}
		a.reject(env, s, t, r.Outcome, r.Reason)
	case r.Outcome == OutcomeParked && t.Unmatched():
		t.parkUnmatched(r.Reason)
	case r.Outcome == OutcomeParked && r.Code.IsForConnection():
		t.park(r.Code, r.Reason)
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
	caughtUp := env.Now >= t.caughtUpAt() && !r.Outage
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
		if r.Outcome == OutcomeNotFound && env.Now < t.caughtUpAt() {
			// The same answer may be conclusive by then, so the backoff must not overshoot.
			t.Due = min(t.Due, max(t.caughtUpAt(), env.Now.Add(r.RetryAfter)))
		}
	}
}

// consistentAt returns the time after which no attempt of the step can take effect.
func (t *Step) consistentAt() Instant { return t.SentUntil.Add(t.Rules.ConsistencyDelayFor(t.Dir)) }

// caughtUpAt returns the time after which the destination's index is assumed to show the step's
// effect, even if no later call proves it.
func (t *Step) caughtUpAt() Instant {
	return t.SentUntil.Add(UnprovenFactor * t.Rules.ConsistencyDelayFor(t.Dir))
}

// trustsRejection reports whether a rejection that a lookup, poll or callback reports is
// definitive, because no other attempt of the step can take effect.
func (a *Aggregate) trustsRejection(env Env, s *Saga, t *Step) bool {
	if t.Pending() {
		return !s.mayHaveResent(t) || t.replaysResponse()
	}
	return env.Now >= t.consistentAt()
}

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
	case t.Dir == Do && t.Rules.GivesUp && !t.IsNotice():
		a.reject(env, s, t, OutcomeRetry, t.exhaustedReason("not found at the destination"))
	default:
		// The destination may be down for only some orders, such as those of one country (G10).
		a.endRetries(s, t, t.exhaustedReason("not found at the destination"))
	}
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
