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

// Claim marks the step CALLING, assigns it to worker until lease, and returns its new epoch. It may
// return ErrNoStep, ErrNotClaimable or ErrEarly.
func (a *Aggregate) Claim(env Env, id ID, dest string, dir Direction, worker string, lease Instant) (int64, error) {
	s, t := a.findStep(id, dest, dir)
	if t == nil {
		return 0, ErrNoStep
	}
	if !s.isDue(t, env.Now) {
		return 0, ErrNotClaimable
	}
	stopped := a.stopUnsafeAttempt(env, s, t)
	if stopped {
		a.advance(env)
		return 0, ErrNotClaimable
	}

	// A delay holds back only a first request. Whatever resolves an earlier attempt never waits.
	isLookup := t.NextIsLookup(env)
	if t.State == Ready && t.NotBefore > env.Now && !isLookup && !t.hasAttemptInDoubt() {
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
	t.countClaim(isLookup)
	if !isLookup {
		if t.Response.Kind != 0 && t.HasPriorSuccess() {
			t.Doubt = ResendInDoubt // the response can no longer prove to be a rejection
		}
		t.Response = StoredResponse{}
		t.SentUntil = max(t.SentUntil, lease)
		if t.FirstSent == 0 {
			t.FirstSent = env.Now
		}
		s.markSentAfterLoss(t)
	}
	a.advance(env)
	return t.Epoch, nil
}

// isDue reports whether step t of s has an attempt to make now.
func (s *Saga) isDue(t *Step, now Instant) bool {
	if t.Due > now || t.State != Ready && t.State != Resolving {
		return false
	}
	if t.Dir == Undo {
		canAttempt := t.State == Ready || t.Pending() || t.Rules.HasLookup(Undo)
		return canAttempt && s.State != Failing // undos wait for the compensator
	}
	if t.State == Ready {
		return s.isForward()
	}
	return t.resolvable() // even a failed saga must learn whether there is something to undo
}

// stopUnsafeAttempt parks a due step, or returns it to waiting, if its next attempt must not be
// made. Otherwise it only records the connection that the attempt will use.
func (a *Aggregate) stopUnsafeAttempt(env Env, s *Saga, t *Step) (stopped bool) {
	// A step that awaits a callback has nothing to send. It is due only because its deadline has
	// passed.
	if t.Response.Kind == Awaited {
		a.handleMissingCallback(env, s, t)
		return true
	}

	t.trackConnection(env.Connection)
	parked := s.parkForConnection(env, t)
	if parked {
		return true
	}

	sendsRequest := !t.NextIsLookup(env)
	if sendsRequest && t.keyExpired(env) {
		t.park(ReasonKeyExpired, "in doubt, and the idempotency key has expired")
		return true
	}

	// The step was selected without the lock, so an older event or a cancel may have arrived since
	// (G8).
	isBlocked := t.State == Ready && (!a.mayStart(s, t) || a.GivenUpDependency(s, t) != nil || a.followsUndoneCall(s, t))
	if isBlocked || sendsRequest && a.isUnwanted(s, t) {
		t.moveTo(Waiting)
		return true
	}
	return false
}
