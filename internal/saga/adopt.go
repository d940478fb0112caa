package saga

import (
	"slices"
)

// Adopt pins a do step that is known not to have taken effect to another version of its
// destination, and reports whether it did so. It rejects a version that would create a dependency
// cycle, which is possible because steps may be pinned to versions from different times. Afterward
// the step behaves as if it had been planned with the new version, and Claim rechecks whether it
// may be sent. Only its time stays, so a step that was planned without a delay gets none. Unless an
// operator has chosen the version for this step, use [Aggregate.Upgrade].
func (a *Aggregate) Adopt(env Env, id ID, dest string, version int, rules *Rules) bool {
	s, t := a.findStep(id, dest, Do)
	if t == nil || s.reaches(rules.After, dest, len(s.Steps)) {
		return false
	}

	// After a rename, the new version may swap a dependency in this saga for one outside it. The
	// step would no longer wait for that call or see its response.
	isDropped := func(name string) bool { return s.Step(name, Do) != nil && !slices.Contains(rules.After, name) }
	isAddedOutside := func(name string) bool { return s.Step(name, Do) == nil && !slices.Contains(t.Rules.After, name) }
	if slices.ContainsFunc(t.Rules.After, isDropped) && slices.ContainsFunc(rules.After, isAddedOutside) {
		return false
	}

	if t.NotBefore == 0 && t.Rules.Delay.IsZero() && !rules.Delay.IsZero() {
		t.NotBefore = env.Now
	}
	t.SpecVersion = version
	t.Rules = rules
	t.ConditionVersion = 0
	return true
}

// MarkKeyUnused records that the next claim of step t replaces its stored request, as it does after
// Adopt. The idempotency window of the new key then starts with that claim. Nothing changes if the
// key may have been sent in a lost period.
func (s *Saga) MarkKeyUnused(t *Step) {
	if t.State == Ready && !t.InDoubt() && s.LostUntil == 0 {
		t.FirstSent = 0
	}
}

// reaches reports whether any destination in from is dest, or depends on it through at most depth
// edges.
func (s *Saga) reaches(from []string, dest string, depth int) bool {
	return slices.ContainsFunc(from, func(name string) bool {
		if name == dest {
			return true
		}
		t := s.Step(name, Do)
		return t != nil && depth > 0 && s.reaches(t.Rules.After, dest, depth-1)
	})
}

// CanCorrectUndo reports whether t is a parked undo of s that may get a new request and key,
// because no attempt can have taken effect and nothing says otherwise.
func (s *Saga) CanCorrectUndo(t *Step) bool {
	return t.Dir == Undo && t.State == Parked && !t.InDoubt() && t.Conflict != ConflictOpen && s.State.BeingCompensated() &&
		s.Step(t.Dest, Do).UndoMode != UndoErased
}

// CorrectUndo pins an undo step to another version of its destination, from which the caller has
// rendered a new request, and retries it. It returns ErrNotParked unless [Saga.CanCorrectUndo] is
// true.
func (a *Aggregate) CorrectUndo(env Env, id ID, dest string, version int, rules *Rules) error {
	s, t := a.findStep(id, dest, Undo)
	switch {
	case t == nil:
		return ErrNoStep
	case !s.CanCorrectUndo(t):
		return ErrNotParked
	}
	t.SpecVersion = version
	t.Rules = rules
	t.FirstSent = 0
	t.Response = StoredResponse{}
	s.Step(dest, Do).UndoMode = UndoPinned
	return a.Retry(env, id, dest, Undo)
}
