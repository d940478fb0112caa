package saga

import "errors"

// Errors of Again and Redo.
var (
	// ErrNotDone is returned for a step that has not succeeded, or is being undone, and by Redo where the saga is not completed.
	ErrNotDone = errors.New("step has not succeeded, or its order is not finished")
	// ErrUsed is returned by Redo for a step on which others depend: they came after it, or belong to a later event.
	ErrUsed = errors.New("other steps depend on it")
)

// Again marks a success as in doubt, for a destination that may have lost it: the step is looked up, or sent again under the same key. Its next
// reply brings the new undo, and it keeps its position in the order of completion. A refusal parks it. An undo step is sent again once its saga
// is compensated.
func (a *Aggregate) Again(env Env, id ID, dest string, dir Direction) error {
	s, t := a.lookup(id, dest, dir)
	switch {
	case t == nil:
		return ErrNoStep
	case t.State != Succeeded, dir == Do && (!s.isForward() || s.undoOf(t) != nil), dir == Undo && (s.State != Compensated || s.undoOf(s.Step(dest, Do)) != t):
		return ErrNotDone
	case !t.Rules.HasLookup(dir) && (!t.Rules.repeatable(dir) || t.keyForgotten(env)):
		return ErrUnresolved
	}
	t.beginAgain(env)
	t.InDoubt = a.skip != skipLoss
	if t.Rules.HasLookup(dir) {
		t.State = Resolving
	}
	if dir == Undo {
		s.State = Compensating
	}
	a.advance(env)
	return nil
}

// Redo undoes a step of a completed saga and, once that is proven, does it again as planned: with the request of another version of its
// destination's file, under another key. A refusal parks it. Nothing that depends on the step may have happened.
func (a *Aggregate) Redo(env Env, id ID, p Planned) error {
	s, t := a.lookup(id, p.Dest, Do)
	switch {
	case t == nil:
		return ErrNoStep
	case s.State != Completed || t.State != Succeeded || s.undoOf(t) != nil:
		return ErrNotDone
	case t.Revert == RevertBroken:
		return ErrNoUndo
	case a.isUsed(undoUnit{saga: s, do: t}):
		return ErrUsed
	}
	done := *t // it is undone by the version that did it
	if !a.Adopt(id, p.Dest, p.SpecVersion, p.Rules) {
		return ErrUsed
	}
	if u := s.makeUndo(&done); t.Revert == RevertNone {
		u.settle(Succeeded, "revert: none")
	}
	a.advance(env)
	return nil
}

// isUsed reports whether a step that was done, or may still be, depends on the unit.
func (a *Aggregate) isUsed(q undoUnit) bool {
	for _, s := range a.Sagas {
		for _, t := range s.Steps {
			if t.Dir == Do && t != q.do && (t.State == Succeeded || !t.State.Settled()) && (undoUnit{saga: s, do: t}).dependsOn(q) {
				return true
			}
		}
	}
	return false
}

// redo continues what Redo has begun: only there does a saga have undo steps that is not being compensated.
func (a *Aggregate) redo(env Env, s *Saga) bool {
	moved := false
	for _, u := range s.Steps {
		if u.Dir != Undo {
			continue
		}
		t := s.Step(u.Dest, Do)
		switch {
		case u.State == Waiting:
			u.resume(env)
			moved = true
		case u.State == Succeeded && t.State == Succeeded && t.Seq == u.Seq:
			t.beginAgain(env)
			t.Seq, t.FirstSent, t.SentUntil = 0, 0, 0
			if s.LostUntil != 0 {
				t.markInDoubt(s.LostFrom, s.LostUntil)
			}
			moved = true
		}
	}
	return moved
}

// beginAgain lets a step that has succeeded begin again. Results of earlier attempts say nothing about it.
func (t *Step) beginAgain(env Env) {
	t.restart(env)
	t.Epoch++
	t.Since, t.Outcome, t.ParkRefusal = t.Epoch, "", t.Dir == Do
}
