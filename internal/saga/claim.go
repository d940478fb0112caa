package saga

import "errors"

// Errors returned by step transitions.
var (
	// ErrNoStep is returned if the saga or step does not exist.
	ErrNoStep = errors.New("no such step")
	// ErrNotClaimable is returned by Claim if the step must not be sent now. Claim may still have
	// changed its state.
	ErrNotClaimable = errors.New("step is not claimable")
	// ErrFenced is returned for an unsuccessful result with a stale epoch (G5).
	ErrFenced = errors.New("claim is stale")
)

// Claim marks the step CALLING, assigns it to worker until lease, and returns its new epoch. It
// rechecks every precondition because the candidate was selected without the lock, and an older
// event may have arrived since (G8). It may return ErrNoStep, ErrNotClaimable or ErrEarly.
func (a *Aggregate) Claim(env Env, id ID, dest string, dir Direction, worker string, lease Instant) (int64, error) {
	s, t := a.findStep(id, dest, dir)
	if t == nil {
		return 0, ErrNoStep
	}
	if t.Due > env.Now {
		return 0, ErrNotClaimable
	}
	if !a.canClaim(s, t) {
		return 0, ErrNotClaimable
	}
	if t.Response.Kind == Awaited {
		a.handleMissingCallback(env, s, t)
		a.advance(env)
		return 0, ErrNotClaimable
	}
	if t.resendWouldDuplicate(env) {
		t.park(ReasonCredentialChanged, "not resent, because the credential has changed since the call succeeded and there is no lookup")
		a.advance(env)
		return 0, ErrNotClaimable
	}
	t.trackCredential(env.Credential)
	isLookup := t.NextIsLookup(env)
	if !isLookup && t.keyExpired(env) {
		t.park(ReasonKeyExpired, "in doubt, and the idempotency key has expired")
		a.advance(env)
		return 0, ErrNotClaimable
	}
	isBlocked := t.State == Ready && (!a.mayStart(s, t) || a.GivenUpDependency(s, t) != nil)
	if isBlocked || !isLookup && a.isUnwanted(s, t) {
		t.moveTo(Waiting)
		a.advance(env)
		return 0, ErrNotClaimable
	}
	if !isLookup && t.isEarly(env) {
		return 0, ErrEarly
	}
	t.moveTo(Calling)
	t.Epoch++
	t.Worker = worker
	t.Lease = lease
	t.Due = 0
	t.LookingUp = isLookup
	if t.FirstAttempt == 0 {
		t.FirstAttempt = env.Now
	}
	if !isLookup {
		t.Attempt++
		if t.Response.Kind != 0 && t.HasPriorSuccess() {
			t.Doubt = ResendInDoubt // the response can no longer prove to be a rejection
		}
		t.Response = StoredResponse{}
		t.SentUntil = max(t.SentUntil, lease)
		if t.FirstSent == 0 {
			t.FirstSent = env.Now
		}
	}
	a.advance(env)
	return t.Epoch, nil
}

// canClaim reports whether the step and saga states allow a claim.
func (a *Aggregate) canClaim(s *Saga, t *Step) bool {
	switch {
	case t.State == Resolving && t.Dir == Undo:
		return (t.Pending() || t.Rules.HasLookup(Undo)) && s.State != Failing
	case t.State == Resolving:
		return t.resolvable()
	case t.State != Ready:
		return false
	case t.Dir == Undo:
		return s.State != Failing
	default:
		return s.isForward()
	}
}
