package saga

import (
	"fmt"
	"time"
)

// Release releases the claim with the given epoch, without counting the attempt (G10). If the
// request was sent, a shutdown has interrupted it, and the step is in doubt.
func (a *Aggregate) Release(env Env, id ID, dest string, dir Direction, epoch int64, sent bool) error {
	s, t := a.findStep(id, dest, dir)
	if t == nil {
		return ErrNoStep
	}
	if t.State != Calling || t.Epoch != epoch {
		return ErrFenced
	}
	t.uncountClaim()
	reason := "postponed by its worker"
	if sent {
		reason = "interrupted by shutdown"
	}
	a.releaseClaim(env, s, t, sent, reason)
	a.advance(env)
	return nil
}

// MaxExpiredLeases is the number of leases that may expire in a row before a step parks. The step
// itself may be what kills its workers.
const MaxExpiredLeases = 5

// crashSpread is the most by which a step is delayed after its second expired lease in a row, in
// addition to its backoff. It doubles with each further one.
const crashSpread = 10 * time.Second

// Expire revokes a claim whose lease has expired. The attempt is counted and assumed to have been
// sent. The step is retried after a backoff, or parks if this has happened MaxExpiredLeases times.
func (a *Aggregate) Expire(env Env, id ID, dest string, dir Direction) error {
	s, t := a.findStep(id, dest, dir)
	if t == nil {
		return ErrNoStep
	}
	if t.State != Calling || t.Lease > env.Now {
		return ErrFenced
	}
	a.releaseClaim(env, s, t, true, "worker lease expired")
	t.ExpiredLeases++
	switch {
	case t.State != Ready && t.State != Resolving:
	case t.ExpiredLeases >= MaxExpiredLeases:
		t.park(ReasonWorkerCrashed,
			fmt.Sprintf("in doubt, and its worker died or froze %d times in a row; the call may be the cause", t.ExpiredLeases))
	default:
		t.Due = t.nextAttemptAt(env, 0).Add(t.crashJitter(env))
	}
	a.advance(env)
	return nil
}

// crashJitter returns a random delay that separates the steps that keep dying with the same worker,
// so that only the one that kills it is parked.
func (t *Step) crashJitter(env Env) time.Duration {
	if t.ExpiredLeases < 2 || env.Jitter == nil {
		return 0
	}
	return env.Jitter(crashSpread << (t.ExpiredLeases - 2))
}

// releaseClaim updates a step whose attempt finished without a result.
func (a *Aggregate) releaseClaim(env Env, s *Saga, t *Step, sent bool, reason string) {
	wasLookup := t.LookingUp
	t.release()
	if !wasLookup || !t.Unmatched() {
		t.setReason(reason)
	}
	if sent && !wasLookup {
		t.Failure = Failure{Code: ReasonInterrupted}
	}
	if sent {
		t.setInDoubt()
	}
	switch {
	case wasLookup, t.InDoubt() && !t.Rules.canResend(t.Dir) && t.Rules.HasLookup(t.Dir):
		t.moveTo(Resolving)
		t.Due = env.Now
	case t.InDoubt() && !t.Rules.canResend(t.Dir):
		t.park(ReasonUnsafeToResend, "in doubt, and the request is not safe to resend: "+reason)
	case t.Dir == Do && s.State.BeingCompensated() && !t.InDoubt():
		t.finish(Abandoned, "not sent: "+reason)
	case t.Dir == Do && s.State.BeingCompensated():
		t.moveTo(Resolving)
		t.Due = env.Now
	default:
		t.moveTo(Ready)
		t.Due = env.Now
	}
}
