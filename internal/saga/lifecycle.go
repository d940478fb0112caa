package saga

import (
	"errors"
	"iter"
	"slices"
)

// A lifecycle is an aggregate's sagas from one create up to the next. It is derived from their
// order, and is not stored.

// lifecycleOf returns the lifecycle that contains s, which must be a saga of the aggregate.
func (a *Aggregate) lifecycleOf(s *Saga) []*Saga {
	return partOf(a.splitBefore(func(x *Saga) bool { return x.Kind == Create }), s)
}

// createOf returns the create that begins the lifecycle of s, or nil if it is unknown.
func (a *Aggregate) createOf(s *Saga) *Saga {
	for _, c := range slices.Backward(a.Sagas) {
		if c.Kind == Create && !before(s, c) {
			return c
		}
	}
	return nil
}

// splitBefore splits the aggregate's sagas before each one that begins a part. The first part
// begins with another saga if its create is unknown.
func (a *Aggregate) splitBefore(begins func(*Saga) bool) [][]*Saga {
	var parts [][]*Saga
	start := 0
	for i, s := range a.Sagas {
		if i > 0 && begins(s) {
			parts = append(parts, a.Sagas[start:i])
			start = i
		}
	}
	return append(parts, a.Sagas[start:])
}

func partOf(parts [][]*Saga, s *Saga) []*Saga {
	return parts[slices.IndexFunc(parts, func(part []*Saga) bool { return slices.Contains(part, s) })]
}

// scopeOf returns the running and completed sagas that fail together with s. For a create, that is
// its whole lifecycle.
func (a *Aggregate) scopeOf(s *Saga) []*Saga {
	if s.Kind == Create {
		return forward(a.lifecycleOf(s))
	}
	return forward([]*Saga{s})
}

// forward returns the sagas that are running or completed, other than repeats.
func forward(sagas []*Saga) []*Saga {
	return slices.DeleteFunc(slices.Clone(sagas), func(s *Saga) bool { return !s.isForward() || s.Kind == Repeat })
}

// forwardWithCreates is like forward, but also yields the create of each saga, or nil. sagas must
// be whole lifecycles.
func forwardWithCreates(sagas []*Saga) iter.Seq2[*Saga, *Saga] {
	return func(yield func(s, create *Saga) bool) {
		var create *Saga
		for _, s := range sagas {
			if s.Kind == Create {
				create = s
			}
			if s.isForward() && s.Kind != Repeat && !yield(s, create) {
				return
			}
		}
	}
}

// EarlierDependencies returns the destinations that step t depends on although they are not in the
// saga's plan. They refer to earlier events of the lifecycle.
func (s *Saga) EarlierDependencies(t *Step) []string {
	var names []string
	for _, name := range t.Rules.After {
		if s.Step(name, Do) == nil {
			names = append(names, name)
		}
	}
	return names
}

// isNamed reports whether name refers to the step's destination, which may have been renamed since.
func (t *Step) isNamed(name string) bool {
	return t.Dest == name || slices.Contains(t.Rules.LaterNames, name)
}

// sharesDestination reports whether two steps call the same destination, under any of its names.
func (t *Step) sharesDestination(other *Step) bool {
	return t.isNamed(other.Dest) || other.isNamed(t.Dest)
}

// OwnSuccess returns the saga's own call to the named destination if it has succeeded, or nil. The
// call may have been made under a former name, and may be in the middle of a resend.
func (s *Saga) OwnSuccess(name string) *Step {
	for _, t := range s.Steps {
		if t.Dir == Do && t.isNamed(name) && (t.State == Succeeded || t.HasPriorSuccess()) {
			return t
		}
	}
	return nil
}

// followsEarlierEvents reports whether t is a pivot or depends on an earlier event. It then runs
// only after all earlier events have finished, because until then a rejection could undo what it
// builds on.
func (s *Saga) followsEarlierEvents(t *Step) bool {
	return t.Rules.Pivot || len(s.EarlierDependencies(t)) > 0
}

// ErrUnknownCreate is returned by EarlierSuccess if the beginning of the lifecycle is missing,
// because it predates the source or has been purged.
var ErrUnknownCreate = errors.New("the create event is unknown")

// ErrUndoUnknown is returned by EarlierSuccess if an operator has skipped an undo that may have
// taken effect. For example, an authorization may or may not have been voided, so a capture must
// not name it.
var ErrUndoUnknown = errors.New("its call may have been undone, because the undo was skipped without a result")

// EarlierSuccess returns the latest success at the named destination that precedes s in its
// lifecycle and has not been undone. If there is none, it returns nil, or ErrUnknownCreate if there
// may be one. It returns ErrUndoUnknown if nobody knows whether the latest success is still in
// effect.
func (a *Aggregate) EarlierSuccess(s *Saga, name string) (*Saga, *Step, error) {
	lifecycle := a.lifecycleOf(s)
	for _, e := range slices.Backward(lifecycle) {
		if !before(e, s) {
			continue
		}
		for _, t := range e.Steps {
			if t.Dir != Do || t.State != Succeeded || !t.isNamed(name) || e.Undone(t) {
				continue
			}
			if u := e.undoOf(t); u != nil && u.EffectRemains && !u.EffectCertain {
				return nil, nil, ErrUndoUnknown
			}
			return e, t, nil
		}
	}
	if lifecycle[0].Kind != Create {
		return nil, nil, ErrUnknownCreate
	}
	return nil, nil, nil
}

// dependentsOf returns the other running and completed sagas that build on the given ones, directly
// or through each other.
func (a *Aggregate) dependentsOf(sagas []*Saga) []*Saga {
	all := slices.Clone(sagas)
	for _, s := range forward(a.Sagas) {
		isDependent := func(t *Step) bool { return a.buildsOn(s, t, all) }
		if !slices.Contains(all, s) && slices.ContainsFunc(s.Steps, isDependent) {
			all = append(all, s)
		}
	}
	return all[len(sagas):]
}

// buildsOn reports whether step t of s has a request that depends on a success of one of the
// earlier sagas.
func (a *Aggregate) buildsOn(s *Saga, t *Step, earlier []*Saga) bool {
	hasRequest := t.State == Succeeded || t.FirstSent != 0 && !t.State.Terminal()
	if t.Dir != Do || !hasRequest {
		return false
	}
	for _, name := range s.EarlierDependencies(t) {
		from, _, _ := a.EarlierSuccess(s, name) // nil after an error
		if slices.Contains(earlier, from) {
			return true
		}
	}
	return false
}
