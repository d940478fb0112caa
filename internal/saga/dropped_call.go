package saga

import "slices"

// Undoing a lifecycle drops the unsent calls of its later events. That is safe for a debt only if an
// undo covers it. For example, the refund of a whole charge includes that of a returned item.
//
// Ebb cannot see which call moves money, so it goes by a debt's basis: the required calls of earlier
// events that it runs after, directly or through others. A debt is covered if it has a basis, and
// none of those calls stays in effect. A fraud check before the charge therefore uncovers it too,
// because that looks the same as a charge that has no undo.
//
// The saga of an uncovered debt runs again, and its dropped calls park like those of an event that
// arrives after the cancel. This happens once to each saga, so an operator who compensates it again
// has the last word.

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

// uncoveredCalls returns the dropped calls of s that may be owed, because no undo covers them.
func (a *Aggregate) uncoveredCalls(s *Saga) []*Step {
	// Only an operator's own decision undoes a pivot event.
	if !s.HasDroppedDebt() || a.Policy.IsPivotEvent(s) {
		return nil
	}
	var calls []*Step
	for _, t := range s.Steps {
		if t.isDroppedDebt() && !a.isCovered(s, t) {
			calls = append(calls, t)
		}
	}
	return calls
}

// HasDroppedDebt reports whether s is a change that has lost an owed call along with its lifecycle.
func (s *Saga) HasDroppedDebt() bool {
	isUndoneWithLifecycle := s.hasCancel() || s.FailedWithCreate
	return s.Kind == Change && isUndoneWithLifecycle && !s.OutlivesCreate && slices.ContainsFunc(s.Steps, (*Step).isDroppedDebt)
}

// MayReviveCall reports whether a saga that is being compensated has dropped an owed call. Any
// transition may then park that call, so all sagas must be loaded.
func (a *Aggregate) MayReviveCall() bool {
	return slices.ContainsFunc(a.Sagas, func(s *Saga) bool { return s.State.BeingCompensated() && s.HasDroppedDebt() })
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

// eventsBefore returns the earlier events in the lifecycle of s. If that lifecycle's create has made
// no call, s can only be about an earlier attempt, so the events of that one count too.
func (a *Aggregate) eventsBefore(s *Saga) []*Saga {
	var events []*Saga
	for _, e := range slices.Backward(a.Sagas) {
		if !before(e, s) {
			continue
		}
		events = append(events, e)
		if e.Kind == Create && e.hasStarted() {
			break
		}
	}
	return events
}

// CoveringUndos returns the destinations whose undos may already pay what step t of s would, such as
// the refund of a whole charge for that of a return. Ebb cannot tell, so an operator must know of
// them. It returns nil unless t has parked because its create was undone.
func (a *Aggregate) CoveringUndos(s *Saga, t *Step) []string {
	if !t.isParkedWithoutCreate() || !t.isLastingDebt() || t.isPivot() || a.Policy.IsPivotEvent(s) {
		return nil
	}
	events := a.eventsBefore(s)
	upstream := s.upstreamOf(t, events)
	var destinations []string
	for _, e := range events {
		for _, undo := range e.Steps {
			mayCover := !s.namesEarlierCall(t) || slices.ContainsFunc(upstream, undo.isNamed)
			if !e.isForward() && undo.Dir == Undo && undo.State != Skipped && mayCover {
				destinations = append(destinations, undo.Dest)
			}
		}
	}
	slices.Sort(destinations)
	return slices.Compact(destinations)
}

// isCovered reports whether the undos of earlier events cover the debt t of s.
func (a *Aggregate) isCovered(s *Saga, t *Step) bool {
	events := a.eventsBefore(s)
	upstream := s.upstreamOf(t, events)
	hasBasis := false
	for _, e := range events {
		for _, earlier := range e.Steps {
			// A debt that names no earlier call may pay back any that an operator leaves in effect.
			if earlier.EffectRemains && !s.namesEarlierCall(t) {
				return false
			}
			if earlier.Rules.IsNotice() || !slices.ContainsFunc(upstream, earlier.isNamed) {
				continue
			}
			if e.mayKeepEffect(earlier) {
				return false
			}
			if earlier.Dir == Do && earlier.State != Skipped {
				hasBasis = true
			}
		}
	}
	return hasBasis
}

func (s *Saga) namesEarlierCall(t *Step) bool { return len(s.EarlierDependencies(t)) > 0 }

// mayKeepEffect reports whether step t of s may leave an effect although the lifecycle is undone.
func (s *Saga) mayKeepEffect(t *Step) bool {
	if t.EffectRemains || t.MayStayWithoutUndo() {
		return true
	}
	// The event goes on without its create, so its call may be made and will not be undone.
	isMadeOrOpen := t.State == Succeeded && !s.Undone(t) || !t.State.Terminal()
	return s.OutlivesCreate && s.isForward() && t.Dir == Do && isMadeOrOpen
}

// MayStayWithoutUndo reports whether t is a finished call that has no undo, and has or may have
// taken effect.
func (t *Step) MayStayWithoutUndo() bool {
	hasSucceeded := t.State == Succeeded && t.UndoMode == UndoNone
	return t.Dir == Do && (hasSucceeded || t.ResultUnknown())
}

// upstreamOf returns the destinations outside the plan of s that step t runs after, directly or
// through the calls of s and of the earlier events.
func (s *Saga) upstreamOf(t *Step, earlier []*Saga) []string {
	var upstream []string
	for _, own := range s.Steps {
		if own == t || s.runsAfter(t, own) {
			upstream = append(upstream, s.EarlierDependencies(own)...)
		}
	}
	for i := 0; i < len(upstream); i++ {
		for _, name := range dependenciesOf(upstream[i], earlier) {
			if !slices.Contains(upstream, name) {
				upstream = append(upstream, name)
			}
		}
	}
	return upstream
}

// dependenciesOf returns the destinations that the sagas' calls to the named destination run after.
func dependenciesOf(name string, sagas []*Saga) []string {
	var names []string
	for _, s := range sagas {
		for _, t := range s.Steps {
			if t.isNamed(name) {
				names = append(names, t.Rules.After...)
			}
		}
	}
	return names
}

// owesDespiteCancel reports whether s has outlived its create, and has a debt that no undo covers.
// A cancel spares such a saga, because it would drop the call again.
func (a *Aggregate) owesDespiteCancel(s *Saga) bool {
	isUncovered := func(t *Step) bool { return t.isLastingDebt() && !a.isCovered(s, t) }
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
		case t.ResultUnknown() && s.needsResult(t): // the saga goes on, so the result matters again
			t.Resolution = ""
			t.park(ReasonUnresolved, "in doubt: it may have taken effect before its event was undone")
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
		s := a.Find(was.ID)
		known := old.uncoveredCalls(was)
		waiting := a.uncoveredCalls(s)
		for _, oldStep := range was.Steps {
			t := s.Step(oldStep.Dest, oldStep.Dir)
			isRevived := !was.isForward() && t.isParkedWithoutCreate()
			if !slices.Contains(known, oldStep) && (isRevived || slices.Contains(waiting, t)) {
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
