package saga

import (
	"iter"
	"slices"
)

// WaitKind is the rule by which a step waits.
type WaitKind uint8

// Wait kinds.
const (
	ForStep         WaitKind = iota + 1 // a step that must finish, or be undone, first
	ForHold                             // an operator's decision about a held rejection
	ForCreate                           // the end of another create, or the decision about its cancel
	ForCompensation                     // the compensation of a saga
	ForConflict                         // an operator's decision about a conflicting result
	ForRecheck                          // the poll that a webhook has caused
)

// Wait is one reason why a step cannot start.
type Wait struct {
	Kind WaitKind
	// Saga is the awaited saga, which may be the waiting step's own.
	Saga *Saga
	// Step is the awaited step of Saga. It is nil unless Kind is ForStep.
	Step *Step
}

// Waits yields what keeps step t of s from starting. The step may start if and only if it yields
// nothing. The same saga or step may be yielded by more than one rule.
//
// A do step waits for the steps that it runs after, for earlier events at its destination, and for
// the compensation of any earlier event. A pivot, or a step that depends on an earlier event, waits
// until all earlier events have finished. An undo step waits for the undos of later successes.
// Both may also wait for a conflict (conflict.go) or a recheck (recheck.go).
//
// These are all the ordering rules (G7 and G8). Whatever schedules a step or explains a delay asks
// Waits. It sees only the loaded sagas, so a step also waits if an omitted one may precede it; see
// undo_queue.go.
func (a *Aggregate) Waits(s *Saga, t *Step) iter.Seq[Wait] {
	return func(yield func(Wait) bool) { a.yieldWaits(s, t, yield) }
}

// mayStart reports whether Waits yields nothing.
func (a *Aggregate) mayStart(s *Saga, t *Step) bool { return a.yieldWaits(s, t, stopAtFirst) }

// isNextInOrder reports whether Waits yields no step or saga that must finish before t. A doubt
// about a result stops only Ebb's own requests, and not the record of an operator's work.
func (a *Aggregate) isNextInOrder(s *Saga, t *Step) bool {
	return a.yieldWaits(s, t, func(w Wait) bool { return w.Kind == ForConflict || w.Kind == ForRecheck })
}

func stopAtFirst(Wait) bool { return false }

// yieldWaits implements Waits. Like the functions that it calls, it returns false as soon as yield
// does.
func (a *Aggregate) yieldWaits(s *Saga, t *Step, yield func(Wait) bool) bool {
	switch {
	case a.isUnwanted(s, t): // it will only be looked up, so the order of calls does not apply
		return a.yieldEarlierDoubts(s, t, yield)
	case t.Dir == Do:
		return s.yieldDependencies(t, yield) && a.yieldLateReports(s, t, yield) && a.yieldHolds(s, t, yield) &&
			a.yieldOwedCalls(s, t, yield) && a.yieldEarlierEvents(s, t, yield) && a.yieldLostPivot(s, t, yield)
	case s.isForward(): // the undo of a Redo
		return a.yieldLateReports(s, t, yield)
	}
	return a.yieldBeforeUndo(a.undoUnits(), s, t, yield)
}

// yieldBeforeUndo yields what undo step t of a compensating saga awaits, given all undo units.
func (a *Aggregate) yieldBeforeUndo(units []undoUnit, s *Saga, t *Step, yield func(Wait) bool) bool {
	return yieldLaterUndos(units, s, t, yield) && a.yieldLateReports(s, t, yield)
}

// yieldLateReports yields the conflicts and the rechecks that step t of s awaits.
func (a *Aggregate) yieldLateReports(s *Saga, t *Step, yield func(Wait) bool) bool {
	return a.yieldConflicts(t, yield) && a.yieldRechecks(s, t, yield)
}

// yieldDependencies yields the unfinished steps of s that do step t runs after.
func (s *Saga) yieldDependencies(t *Step, yield func(Wait) bool) bool {
	for _, name := range t.Rules.After {
		d := s.Step(name, Do)
		if d != nil && !d.unblocksDependents() && !yield(Wait{ForStep, s, d}) {
			return false
		}
	}
	return true
}

// yieldHolds yields s and the earlier sagas if they have a held step, because they may yet be
// compensated. A hold never blocks a step that has an attempt in doubt, or that an operator has
// sent.
func (a *Aggregate) yieldHolds(s *Saga, t *Step, yield func(Wait) bool) bool {
	if t.hasAttemptInDoubt() || t.SentByOperator {
		return true
	}
	for _, e := range a.Sagas {
		if before(s, e) {
			break
		}
		if e.hasHeldStep() && !yield(Wait{Kind: ForHold, Saga: e}) {
			return false
		}
	}
	return true
}

// yieldOwedCalls yields the calls that decide whether do step t may run in a lifecycle that has
// been undone. Any step waits for the required calls of an event that protects it. A notice also
// waits for the parked ones of its own event, unless a required call runs after it.
func (a *Aggregate) yieldOwedCalls(s *Saga, t *Step, yield func(Wait) bool) bool {
	if !s.OutlivesCreate {
		return true
	}
	for _, e := range a.lifecycleOf(s) {
		isProtector := before(e, s) && a.protectsLaterEvents(e)
		for _, owed := range e.Steps {
			protects := isProtector && owed.isRequired() && !owed.State.Terminal()
			precedesNotice := e == s && owed.isParkedWithoutCreate() && !s.isNeededForRequiredCall(t)
			if (protects || precedesNotice) && !yield(Wait{ForStep, e, owed}) {
				return false
			}
		}
	}
	return true
}

// yieldEarlierEvents yields what do step t awaits in the other sagas of its aggregate (G8).
func (a *Aggregate) yieldEarlierEvents(s *Saga, t *Step, yield func(Wait) bool) bool {
	live := a.liveCreateBeside(s)
	if live != nil && !yield(Wait{Kind: ForCreate, Saga: live}) {
		return false
	}
	for _, e := range a.Sagas {
		if !before(e, s) {
			break
		}
		if e.blocksLaterEvents() && !yield(Wait{Kind: ForCompensation, Saga: e}) {
			return false
		}
		if !e.isForward() {
			continue
		}
		for _, earlier := range e.Steps {
			if s.followsStep(t, earlier) && !yield(Wait{ForStep, e, earlier}) {
				return false
			}
		}
	}
	return true
}

// followsStep reports whether do step t of s has to wait for a step of an earlier event.
func (s *Saga) followsStep(t, earlier *Step) bool {
	if earlier.State.Terminal() || earlier.hasLeftQueue() {
		return false
	}

	// Each destination receives an aggregate's events in order (G8), even across a rename.
	if earlier.sharesDestination(t) {
		return true
	}

	if t.followsResend(earlier) {
		return true
	}

	// Otherwise, other destinations matter only to a pivot, or to a step that depends on an earlier
	// event. For example, the email about a shipment does not wait for the order's label, but the
	// capture of its payment does.
	if !s.followsEarlierEvents(t) {
		return false
	}

	// The capture waits because a rejection of the label would void the authorization that it
	// builds on.
	if !earlier.Rules.IgnoreRejections {
		return true
	}

	// The earlier step's rejection would undo nothing, but t may still need its result. That is so
	// if t names it in `after`.
	if slices.ContainsFunc(s.EarlierDependencies(t), earlier.isNamed) {
		return true
	}

	// The result of a pivot decides what a cancel undoes, so the cancel's own calls wait for it.
	if s.Kind == Canceling && earlier.isPivot() {
		return true
	}

	// The earlier event may be a repeat. If it proves to be new, its skipped steps count as given
	// up, and t may depend on one of them.
	return earlier.Code == ReasonUncompared
}

// AwaitedAttention returns a saga that requires operator action and keeps s from finishing, or nil
// if s can proceed by itself. That is s itself, or a saga that s waits for, directly or through
// others.
func (a *Aggregate) AwaitedAttention(s *Saga) *Saga {
	awaited := []*Saga{s}
	for i := 0; i < len(awaited); i++ {
		if awaited[i].Attention != "" {
			return awaited[i]
		}
		for _, other := range a.awaitedSagas(awaited[i]) {
			if !slices.Contains(awaited, other) {
				awaited = append(awaited, other)
			}
		}
	}
	return nil
}

// awaitedSagas returns the sagas that the waiting steps of s wait for.
func (a *Aggregate) awaitedSagas(s *Saga) []*Saga {
	var awaited []*Saga
	for _, t := range s.Steps {
		if t.State != Waiting {
			continue
		}
		for w := range a.Waits(s, t) {
			awaited = append(awaited, w.Saga)
		}
	}
	return awaited
}

// runsAfter reports whether t depends on the destination of other, directly or through the plan.
func (s *Saga) runsAfter(t, other *Step) bool {
	upstream := append(make([]string, 0, 8), t.Rules.After...)
	for i := 0; i < len(upstream); i++ {
		if other.isNamed(upstream[i]) {
			return true
		}
		if d := s.Step(upstream[i], Do); d != nil {
			for _, dep := range d.Rules.After {
				if !slices.Contains(upstream, dep) {
					upstream = append(upstream, dep)
				}
			}
		}
	}
	return false
}
