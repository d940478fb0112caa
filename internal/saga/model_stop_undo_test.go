package saga_test

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// stopUndo simulates an operator who stops undoing at a rejected undo. It checks that each undo which is given up has
// had no effect and can have none, and that no undo remains which waited for one of them.
func (w *world) stopUndo(m action) {
	before := w.agg.Clone()
	if !w.applyTransition(m, callNone) {
		return
	}
	for _, s := range before.Sagas {
		e := eventIndex(s)
		for _, was := range s.Steps {
			if was.Dir != saga.Undo || was.State.Terminal() {
				continue
			}
			d := destIndex(was.Dest)
			if w.step(e, d, undo).State == saga.Skipped {
				w.checkStopped(e, d)
			} else if w.waitedForSkippedUndo(before, s, was) {
				w.violate("G7: the undo of %s is released, although it waited for one that was stopped", undoUnit{e, d})
			}
		}
	}
}

func (w *world) checkStopped(e, d int) {
	w.skipped[e][d][undo] = true
	w.checkSkipReported(e, d, undo)
	if w.undid[e][d] > 0 || w.canDeliver(action{e: uint8(e), d: uint8(d), dir: undo}) {
		w.violate("G3: the undo of %s is given up, although it has been sent", undoUnit{e, d})
	}
}

// waitedForSkippedUndo reports whether undo step u of s was blocked in an earlier state of the aggregate, by a parked
// undo that has been skipped since.
func (w *world) waitedForSkippedUndo(before *saga.Aggregate, s *saga.Saga, u *saga.Step) bool {
	for wait := range before.Waits(s, u) {
		isParkedUndo := wait.Step != nil && wait.Step.Dir == saga.Undo && wait.Step.State == saga.Parked
		if isParkedUndo && w.step(eventIndex(wait.Saga), destIndex(wait.Step.Dest), undo).State == saga.Skipped {
			return true
		}
	}
	return false
}

// checkLaterAttempt checks that a create makes no first call beside the remains of an earlier attempt, unless an
// operator has sent it. Call it before the claim.
func (w *world) checkLaterAttempt(e, d, dir int) {
	s := w.saga(e)
	hasStarted := slices.ContainsFunc(s.Steps, func(t *saga.Step) bool { return t.Epoch > 0 || t.State == saga.Succeeded })
	if s.Kind != saga.Create || !isForward(s) || hasStarted || w.step(e, d, dir).SentByOperator {
		return
	}
	for earlier := range e {
		if x := w.saga(earlier); x != nil && !isForward(x) && len(x.RemainingEffects()) > 0 {
			w.violate("T3: %s is claimed although e%d is only partly undone, and no operator was asked", undoUnit{e, d}, earlier+1)
		}
	}
}

// checkDroppedDebts checks that a finished order has not lost an owed call without an undo, if the API keeps an effect that
// the call builds on. Only an operator who has been asked about the call may drop it.
func (w *world) checkDroppedDebts(s *saga.Saga) {
	e := eventIndex(s)
	hasOwnCause := w.rejected(s) || w.compensated[e]
	if s.Kind != saga.Change || s.State != saga.Compensated || s.OutlivesCreate || w.isPivotEvent(s) || hasOwnCause {
		return
	}
	for _, d := range w.b.plans[e] {
		if !w.rules[d].ParkRejections || !w.rules[d].UndoNone || w.isLive(e, d) || stepOf(s, d, do).State == saga.Skipped {
			continue
		}
		for _, basis := range w.earlierNames(e, d) {
			if w.latestLive(e, basis) >= 0 {
				w.violate("T2: %s is dropped, although %s stays in effect", undoUnit{e, d}, destName(basis))
			}
		}
	}
}

// mayOweDespiteUndo reports whether s has an owed call without an undo, and an earlier event may have left an effect. Either
// an operator has skipped one of its steps, or it has made a call without an undo that s runs after.
func (w *world) mayOweDespiteUndo(s *saga.Saga) bool {
	e := eventIndex(s)
	if !s.OutlivesCreate || !w.hasLastingDebt(e) {
		return false
	}
	for earlier := range e {
		for _, d := range w.b.plans[earlier] {
			mayStay := w.undoMode(earlier, d) == saga.UndoNone && w.mayHaveSucceeded(earlier, d)
			if w.skippedByOperator(earlier, d) || mayStay && w.hasDebtAfter(e, d) {
				return true
			}
		}
	}
	return false
}

func (w *world) mayHaveSucceeded(e, d int) bool {
	t := w.step(e, d, do)
	return t != nil && (t.State == saga.Succeeded || t.ResultUnknown())
}

// hasDebtAfter reports whether a call of event e parks rejections, and names an earlier event's call to basis.
func (w *world) hasDebtAfter(e, basis int) bool {
	return slices.ContainsFunc(w.b.plans[e], func(d int) bool {
		return w.rules[d].ParkRejections && slices.Contains(w.earlierNames(e, d), basis)
	})
}

// hasLastingDebt reports whether event e has a call that parks rejections and has no undo.
func (w *world) hasLastingDebt(e int) bool {
	return slices.ContainsFunc(w.b.plans[e], func(d int) bool { return w.rules[d].ParkRejections && w.rules[d].UndoNone })
}
