package saga

import "slices"

// Undo steps are released in reverse order of Step.Seq (G7). A blocked undo delays only the undos
// of the steps that its call depended on. A step that is undone later delays none; see
// [Saga.UndoesLater].

// undoUnit pairs a do step of a compensating saga with its undo step, which is nil until created.
type undoUnit struct {
	saga     *Saga
	do, undo *Step
}

// undoUnits returns a unit for every do step of every saga that is being compensated, except for
// the steps that are undone later, and the owed calls that have parked.
func (a *Aggregate) undoUnits() []undoUnit {
	var out []undoUnit
	for _, s := range a.Sagas {
		if !s.State.BeingCompensated() {
			continue
		}
		for _, t := range s.Steps {
			if t.Dir == Do && !s.UndoesLater(t) && !s.AsksAboutOwnCall(t) {
				out = append(out, undoUnit{s, t, s.undoOf(t)})
			}
		}
	}
	return out
}

// yieldLaterUndos yields what undo step t of s awaits among all undo units (G7). No undo starts
// while a call is in flight. Every unit that completed later must be undone first, unless it is
// blocked and does not depend on t's unit.
func yieldLaterUndos(all []undoUnit, s *Saga, t *Step, yield func(Wait) bool) bool {
	i := slices.IndexFunc(all, func(p undoUnit) bool { return p.undo == t })
	if i < 0 { // t undoes no current success
		return yield(Wait{Kind: ForCompensation, Saga: s})
	}
	unit := all[i]
	for j, p := range slices.Backward(all) { // the latest units are the most likely to block
		isDependent := j != i && (p.open() || p.pending()) && p.dependsOn(unit)
		isInFlight := j != i && p.do.State == Calling
		if (isDependent || isInFlight) && !yield(p.wait()) {
			return false
		}
	}
	for _, p := range unblocked(all) {
		if p.do.Seq > unit.do.Seq && !yield(p.wait()) {
			return false
		}
	}
	return true
}

// wait returns the Wait for the unit's unfinished step.
func (p undoUnit) wait() Wait {
	if p.pending() && p.undo != nil {
		return Wait{ForStep, p.saga, p.undo}
	}
	return Wait{ForStep, p.saga, p.do}
}

// pending reports whether the unit still needs to be undone.
func (p undoUnit) pending() bool {
	return p.do.needsUndo() && (p.undo == nil || !p.undo.State.Terminal())
}

// open reports whether the outcome of the unit's do step is unknown.
func (p undoUnit) open() bool {
	awaitsEarlierResult := p.do.State == Waiting && !p.do.IsNotice()
	return p.do.State == Resolving || p.do.State == Parked || awaitsEarlierResult
}

// stuck reports whether the unit is currently unable to make progress.
func (p undoUnit) stuck() bool {
	return p.open() || p.undo != nil && !p.undo.State.Terminal() &&
		(p.undo.State == Parked || p.undo.State == Resolving || p.undo.Outage)
}

// dependsOn reports whether p depends on q: p follows q in its plan, or belongs to a later event at
// or downstream of q's destination. Regardless of the plan, a step known to have completed before q
// does not depend on it. That can happen because two events may reach different destinations in
// either order, and a destination may join late.
func (p undoUnit) dependsOn(q undoUnit) bool {
	if p.do.Seq != 0 && q.do.Seq != 0 && p.do.Seq < q.do.Seq {
		return false
	}
	if p.saga == q.saga {
		return p.do.Dest != q.do.Dest && p.saga.runsAfter(p.do, q.do)
	}
	return before(q.saga, p.saga) && (p.do.sharesDestination(q.do) || p.saga.runsAfter(p.do, q.do))
}

// unblocked returns the pending units that are not stuck and do not transitively wait for a stuck
// unit.
func unblocked(all []undoUnit) []undoUnit {
	var free, blocked []undoUnit
	for _, p := range all {
		switch {
		case !p.open() && !p.pending():
		case p.stuck():
			blocked = append(blocked, p)
		default:
			free = append(free, p)
		}
	}
	_, free = splitWaiting(free, blocked...)
	return free
}

// splitWaiting separates the units that transitively wait for one of the stuck units from the
// others. It modifies units.
func splitWaiting(units []undoUnit, stuck ...undoUnit) (waiting, free []undoUnit) {
	free = units
	blocked := slices.Clip(stuck)
	for i := 0; i < len(blocked); i++ {
		free = slices.DeleteFunc(free, func(p undoUnit) bool {
			waits := blocked[i].dependsOn(p)
			if waits {
				blocked = append(blocked, p)
			}
			return waits
		})
	}
	return blocked[len(stuck):], free
}
