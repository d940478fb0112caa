package saga

import "slices"

// Undoing a lifecycle drops the unsent calls of its later events. That is safe even for a call that
// is owed, because the undos cover it. For example, the refund of a whole charge includes that of a
// returned item.
//
// If the charge has no undo, or an operator leaves it in effect, nothing covers the return. Its saga
// therefore runs again, and its dropped calls park like those of an event that arrives after the
// cancel. This happens once to each saga, so an operator who compensates it again has the last word.

// reviveDroppedCalls parks the dropped calls of each compensated saga that may still owe one.
func (a *Aggregate) reviveDroppedCalls(env Env) (changed bool) {
	for _, s := range a.Sagas {
		if s.State == Compensated && len(a.uncoveredCalls(s)) > 0 {
			s.revive(env)
			changed = true
		}
	}
	return changed
}

// uncoveredCalls returns the dropped calls of s that may be owed, because an effect remains.
func (a *Aggregate) uncoveredCalls(s *Saga) []*Step {
	// Only an operator's own decision undoes a pivot event.
	if !s.hasDroppedDebt() || a.Policy.IsPivotEvent(s) {
		return nil
	}
	var calls []*Step
	for _, t := range s.Steps {
		if t.isDroppedDebt() && a.followsRemainingEffect(s, t) {
			calls = append(calls, t)
		}
	}
	return calls
}

// hasDroppedDebt reports whether s is a change that has lost an owed call along with its lifecycle.
func (s *Saga) hasDroppedDebt() bool {
	isUndoneWithLifecycle := s.hasCancel() || s.FailedWithCreate
	return s.Kind == Change && isUndoneWithLifecycle && !s.OutlivesCreate && slices.ContainsFunc(s.Steps, (*Step).isDroppedDebt)
}

// MayReviveCall reports whether the next transition may park a dropped call, so that all sagas must
// be loaded. That is so while a saga that is being compensated has dropped an owed call, or has an
// unfinished call, whose result may drop one or leave an effect.
func (a *Aggregate) MayReviveCall() bool {
	isUnfinishedCall := func(t *Step) bool { return t.Dir == Do && !t.State.Terminal() }
	return slices.ContainsFunc(a.Sagas, func(s *Saga) bool {
		return s.State.BeingCompensated() && (s.hasDroppedDebt() || slices.ContainsFunc(s.Steps, isUnfinishedCall))
	})
}

// isLastingDebt reports whether t is a call that is owed once it is due, and that no compensation
// takes back. A call with an undo is different, because dropping it equals making and undoing it.
func (t *Step) isLastingDebt() bool {
	return t.Dir == Do && t.Rules.ParkRejections && t.Rules.UndoNone
}

func (t *Step) isDroppedDebt() bool { return t.isLastingDebt() && t.isDropped() }

// isDropped reports whether compensation has ended a do step that is known to have had no effect.
func (t *Step) isDropped() bool {
	hasEnded := t.State == Abandoned || t.State == Rejected && !t.Rules.IgnoreRejections
	return t.Dir == Do && hasEnded && !t.InDoubt() && !t.UndoByKey
}

// undoneEventsBefore returns the earlier events in the lifecycle of s that are being compensated or
// have been. If that lifecycle's create has made no call, s can only be about an earlier attempt, so
// the events of that one count too.
func (a *Aggregate) undoneEventsBefore(s *Saga) []*Saga {
	var undone []*Saga
	for _, e := range slices.Backward(a.Sagas) {
		if !before(e, s) {
			continue
		}
		if !e.isForward() {
			undone = append(undone, e)
		}
		if e.Kind == Create && e.hasStarted() {
			break
		}
	}
	return undone
}

// CoveringUndos returns the destinations whose undos may already pay what step t of s would, such as
// the refund of a whole charge for that of a return. Ebb cannot tell, so an operator must know of
// them. It returns nil unless t has parked because its create was undone.
func (a *Aggregate) CoveringUndos(s *Saga, t *Step) []string {
	if !t.isParkedWithoutCreate() || !t.isLastingDebt() || t.isPivot() || a.Policy.IsPivotEvent(s) {
		return nil
	}
	var destinations []string
	for _, e := range a.undoneEventsBefore(s) {
		for _, undo := range e.Steps {
			if undo.Dir == Undo && undo.State != Skipped && s.mayBuildOn(t, e, undo) {
				destinations = append(destinations, undo.Dest)
			}
		}
	}
	slices.Sort(destinations)
	return slices.Compact(destinations)
}

// followsRemainingEffect reports whether the compensation of an earlier event has left an effect
// that step t of s may build on.
func (a *Aggregate) followsRemainingEffect(s *Saga, t *Step) bool {
	for _, e := range a.undoneEventsBefore(s) {
		for _, left := range e.Steps {
			if left.EffectRemains && s.mayBuildOn(t, e, left) {
				return true
			}
			// Most orders have some call without an undo, such as a fraud check or an email. Such a
			// call counts only if t names it.
			if left.mayStayWithoutUndo() && slices.ContainsFunc(s.EarlierDependencies(t), left.isNamed) {
				return true
			}
		}
	}
	return false
}

// mayStayWithoutUndo reports whether t is a finished call that has no undo, and has or may have
// taken effect.
func (t *Step) mayStayWithoutUndo() bool {
	hasSucceeded := t.State == Succeeded && t.UndoMode == UndoNone
	return t.Dir == Do && (hasSucceeded || t.ResultUnknown())
}

// mayBuildOn reports whether step t of s runs after step earlier of e, directly or through the plan
// of e. A step that names no call of an earlier event may build on any of them.
func (s *Saga) mayBuildOn(t *Step, e *Saga, earlier *Step) bool {
	names := s.EarlierDependencies(t)
	if len(names) == 0 || s.runsAfter(t, earlier) {
		return true
	}
	return slices.ContainsFunc(e.Steps, func(between *Step) bool {
		return slices.ContainsFunc(names, between.isNamed) && e.runsAfter(between, earlier)
	})
}

// owesDespiteCancel reports whether s has outlived its create, and has a debt that no undo covers.
// A cancel spares such a saga, because it would drop the call again.
func (a *Aggregate) owesDespiteCancel(s *Saga) bool {
	isUncovered := func(t *Step) bool { return t.isLastingDebt() && a.followsRemainingEffect(s, t) }
	return s.OutlivesCreate && !a.Policy.IsPivotEvent(s) && slices.ContainsFunc(s.Steps, isUncovered)
}

// revive makes a compensated saga run again. Its calls that have been undone stay undone.
func (s *Saga) revive(env Env) {
	s.State = Running
	s.FailingSince = 0
	s.Reason = ""
	s.Cause = ""
	s.CancelLimit = 0
	s.CanceledByOperator = false
	s.FailedWithCreate = false
	s.OutlivesCreate = true
	for _, t := range s.Steps {
		switch {
		case t.isDropped():
			if t.State == Rejected { // the destination may replay its answer
				t.retireKey()
			}
			t.restart(env)
			t.Resolution = ""
			if s.isNeededForRequiredCall(t) {
				t.parkWithoutCreate()
			}
		case t.ResultUnknown() && s.needsResult(t): // only the compensation could do without it
			t.park(ReasonUnresolved, t.Reason)
		case t.Dir == Do && !t.unblocksDependents(): // it was undone by key, and would keep the saga from completing
			t.moveTo(Skipped)
		}
	}
}

// callsUncoveredSince returns a consequence for each dropped call that has parked since old, or
// that will once its saga is compensated.
func (a *Aggregate) callsUncoveredSince(old *Aggregate) []Consequence {
	var uncovered []Consequence
	for _, was := range old.Sagas {
		if !was.hasDroppedDebt() {
			continue
		}
		s := a.Find(was.ID)
		known := old.uncoveredCalls(was)
		waiting := a.uncoveredCalls(s)
		for _, dropped := range was.Steps {
			t := s.Step(dropped.Dest, dropped.Dir)
			if !slices.Contains(known, dropped) && (t.isParkedWithoutCreate() || slices.Contains(waiting, t)) {
				uncovered = append(uncovered, Consequence{Kind: CallMayBeOwed, Saga: s.ID, Dest: t.Dest})
			}
		}
	}
	return uncovered
}

// withoutRevokedCompensations returns the published events, except for the compensations of sagas
// that have been revived since.
func (a *Aggregate) withoutRevokedCompensations(published []PublishedSaga) []PublishedSaga {
	isRevived := map[ID]bool{}
	for _, p := range published {
		s := a.Find(p.ID)
		if p.Kind == SagaCompensated && s != nil {
			isRevived[p.ID] = s.isForward() && s.OutlivesCreate && p.Revision < s.Revision
		}
	}
	return slices.DeleteFunc(slices.Clone(published), func(p PublishedSaga) bool {
		return isRevived[p.ID] && (p.Kind == SagaCompensated || p.Kind == CompensationRequested)
	})
}
