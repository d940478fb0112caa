package saga

import "errors"

// Errors of operators' actions.
var (
	// ErrNotParked is returned by Retry for a step that is not parked.
	ErrNotParked = errors.New("step is not parked")
	// ErrUnresolved is returned by Retry and Again for a step that may have happened at a destination that does not promise one effect per key: sending
	// it again could do the work twice.
	ErrUnresolved = errors.New("step may have happened and its destination is not idempotent")
	// ErrSuperseded is returned by Retry and Join for a step whose event came after a later one had been sent.
	ErrSuperseded = errors.New("step is superseded by a later event")
	// ErrNoUndo is returned by Retry for an undo step that has no request to send.
	ErrNoUndo = errors.New("undo step has no request to send")
	// ErrInProgress is returned by ResolveHappened, ResolveByHand, ResolveNotHappened and Waive for a step that is settled or needs no
	// operator: its group has not read the event yet, it waits for other steps, or an attempt is in flight.
	ErrInProgress = errors.New("step is settled or goes on by itself")
	// ErrOutOfOrder is returned by ResolveByHand for a step whose turn has not come: the steps before it, or for an undo the steps that
	// depended on it, must be settled first.
	ErrOutOfOrder = errors.New("what comes before it is not settled")
	// ErrNotInDoubt is returned by ResolveNotHappened for a step that is known not to have happened.
	ErrNotInDoubt = errors.New("step is known not to have happened")
	// ErrAlreadyCompensated is returned by Compensate and Join for a saga that is compensated already, or is being compensated.
	ErrAlreadyCompensated = errors.New("saga is compensated, or is being compensated")
)

// Retry restarts a parked step with fresh attempts and patience.
func (a *Aggregate) Retry(env Env, id ID, dest string, dir Direction) error {
	s, t := a.lookup(id, dest, dir)
	switch {
	case t == nil:
		return ErrNoStep
	case t.State != Parked:
		return ErrNotParked
	case t.Superseded, dir == Do && !s.State.BeingCompensated() && a.claimedAfter(s, t) != nil:
		return ErrSuperseded
	case t.InDoubt && !t.Rules.resolvable(dir), t.keyExpired(env) && !t.Rules.HasLookup(dir):
		return ErrUnresolved
	case dir == Undo && s.Step(dest, Do).Revert == RevertBroken:
		return ErrNoUndo
	}
	t.restart(env)
	if dir == Do && s.State.BeingCompensated() || t.InDoubt && t.Rules.HasLookup(dir) {
		t.State = Resolving
	}
	a.advance(env)
	return nil
}

// RetryAndPark is Retry as operators ask for it: if the step is refused, it is parked again, and its saga is not compensated.
func (a *Aggregate) RetryAndPark(env Env, id ID, dest string, dir Direction) error {
	err := a.Retry(env, id, dest, dir)
	if _, t := a.lookup(id, dest, dir); err == nil {
		t.ParkRefusal = dir == Do
	}
	return err
}

// restart makes the step WAITING again, with fresh attempts and patience.
func (t *Step) restart(env Env) {
	t.State = Waiting
	t.Attempt, t.FirstAttempt, t.Outage, t.Held, t.Due = 0, 0, false, false, env.Now
	t.setReason("")
}

// ResolveHappened settles a step as done: an operator has verified at the destination that it happened. revert says how a do step is undone
// from now on.
func (a *Aggregate) ResolveHappened(env Env, id ID, dest string, dir Direction, revert Revert) error {
	_, t := a.lookup(id, dest, dir)
	if t == nil {
		return ErrNoStep
	}
	return a.resolveHappened(env, id, t, revert, "an operator saw that it happened")
}

// ResolveByHand settles a step that an operator has done by hand, outside of Ebb; reference says where. The step's turn must have come:
// work done or undone earlier could conflict with calls in flight.
func (a *Aggregate) ResolveByHand(env Env, id ID, dest string, dir Direction, revert Revert, reference string) error {
	s, t := a.lookup(id, dest, dir)
	switch {
	case t == nil:
		return ErrNoStep
	case (t.State == Ready || dir == Undo) && !a.inTurn(s, t):
		return ErrOutOfOrder
	}
	return a.resolveHappened(env, id, t, revert, "done by hand: "+reference)
}

func (a *Aggregate) resolveHappened(env Env, id ID, t *Step, revert Revert, outcome string) error {
	if !t.isIdle() {
		return ErrInProgress
	}
	a.succeed(a.Find(id), t, Result{Class: ClassSucceeded, Revert: revert})
	t.Outcome = outcome
	a.advance(env)
	return nil
}

// ResolveNotHappened records that a step in doubt did not happen and no longer can: an operator has verified it at the destination. The
// step goes on with fresh attempts, or is given up where its saga is compensated. Ebb does not check that no attempt takes effect after all; if
// one reports a success, it counts or is undone like any other (G5).
func (a *Aggregate) ResolveNotHappened(env Env, id ID, dest string, dir Direction) error {
	s, t := a.lookup(id, dest, dir)
	switch {
	case t == nil:
		return ErrNoStep
	case !t.isIdle():
		return ErrInProgress
	case !t.InDoubt:
		return ErrNotInDoubt
	}
	t.InDoubt = false
	switch {
	case dir == Do && s.State.BeingCompensated():
		t.settle(Abandoned, "an operator saw that it did not happen")
	case dir == Do && (t.Superseded || a.claimedAfter(s, t) != nil):
		t.park("did not happen, and is superseded by a later event")
		t.Superseded = true
	case dir == Undo && s.Step(dest, Do).Revert == RevertBroken:
		t.park("did not happen, and has no request to send")
	default:
		t.restart(env)
	}
	a.advance(env)
	return nil
}

// Waive settles a step as not needed: what it should do, or undo, is left as it is. A success that becomes known later still counts.
func (a *Aggregate) Waive(env Env, id ID, dest string, dir Direction, reason string) error {
	s, t := a.lookup(id, dest, dir)
	switch {
	case t == nil:
		return ErrNoStep
	case !t.isIdle() && t.State != Expected:
		return ErrInProgress
	}
	t.settle(Skipped, "waived")
	t.setReason(reason)
	if dir == Undo && s.isForward() {
		t.Seq = 0 // the step is not done again, and a later cancel undoes it
	}
	a.advance(env)
	return nil
}

// isIdle reports whether no attempt of the step is in flight, and it is due or cannot go on.
func (t *Step) isIdle() bool {
	return t.State == Parked || t.State == Resolving || t.State == Ready
}

// Compensate undoes a saga, even past its pivot: as the cancel that was held back does, or else as its own refusal would, together with
// later sagas if it is a create.
func (a *Aggregate) Compensate(env Env, id ID, reason string) error {
	s := a.Find(id)
	switch {
	case s == nil:
		return ErrNoStep
	case !s.isForward():
		return ErrAlreadyCompensated
	}
	if s.PendingDecision != "" && s.PendingDecision != createRefused {
		s.CancelVersion = s.PendingCancelVersion
		a.startFailing(env, s, Step{}, 0, reason)
	} else {
		a.failFrom(env, s, &Step{}, 0, reason)
	}
	a.advance(env)
	return nil
}

// Advance makes the transitions that depend only on time: deadlines, and the compensator's check for sagas whose message is late.
func (a *Aggregate) Advance(env Env) { a.advance(env) }
