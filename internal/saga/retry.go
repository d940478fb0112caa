package saga

import (
	"fmt"
	"time"
)

// A failure that is not a rejection is retried after a backoff. An outage never starts
// compensation, and its attempts do not count toward Rules.MaxAttempts (G10). That covers NOT_SENT,
// MISCONFIGURED and RETRY, and an unknown outcome while the destination is down.
//
// A step that fails alone cannot be told from an outage, and parking it would need an operator
// after every short one. Its attempts therefore count only once another saga has had a response.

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

// endRetries parks a step that has no attempts or time left. A notice that had no effect counts as
// an ignored rejection instead, so that no order waits for an operator because of an email (T6).
func (a *Aggregate) endRetries(s *Saga, t *Step, reason string) {
	switch {
	case t.InDoubt():
		t.park(ReasonUnresolved, reason)
	case t.IsNotice():
		a.finishRejected(s, t, OutcomeRetry, reason)
		t.Code = ReasonRetriesExhausted
	default:
		t.park(ReasonRetriesExhausted, reason)
	}
}

// countClaim records a claim for the step's request, or else for a lookup of it.
func (t *Step) countClaim(isLookup bool) {
	if isLookup {
		t.Lookups++
		return
	}
	t.Attempt++
	t.Requests++
	t.Lookups = 0
}

// uncountClaim takes back countClaim for the current claim.
func (t *Step) uncountClaim() {
	if t.LookingUp {
		t.Lookups--
		return
	}
	t.Attempt--
	t.Requests--
}

// exhausted reports whether the step has used all of its attempts. An attempt that ended with its
// worker says nothing about the destination, so only MaxExpiredLeases keeps it from being repeated.
func (t *Step) exhausted() bool { return t.Attempt >= t.Rules.MaxAttempts && t.ExpiredLeases == 0 }

func (t *Step) exhaustedReason(lastResult string) string {
	reason := fmt.Sprintf("retries exhausted after %d attempts: %s", t.Attempt, lastResult)
	if t.Dir == Undo {
		return "undo " + reason
	}
	return reason
}

// maxElapsedExceeded reports whether the step's timeout has elapsed since the first attempt.
func (t *Step) maxElapsedExceeded(env Env) bool {
	if t.NotBefore > env.Now && !t.InDoubt() {
		return false
	}
	return t.timeout() > 0 && t.FirstAttempt != 0 && env.Now > t.FirstAttempt.Add(t.timeout())
}

// nextAttemptAt returns when the step is next due, which is no sooner than the wait that the
// destination requested.
//
// Requests and lookups back off separately. For example, if it takes five lookups to learn that the
// first request had no effect, the second request still follows after Rules.BackoffBase.
func (t *Step) nextAttemptAt(env Env, wait time.Duration) Instant {
	doublings := t.Requests - 1
	if t.NextIsLookup(env) {
		doublings = t.Lookups
	}
	d := t.Rules.BackoffBase
	for i := 0; i < doublings && d < t.Rules.BackoffMax; i++ {
		d *= 2
	}
	if t.Rules.BackoffMax > 0 {
		d = min(d, t.Rules.BackoffMax)
	}
	if env.Jitter != nil {
		d += env.Jitter(d / 4)
	}
	return env.Now.Add(max(d, wait))
}
