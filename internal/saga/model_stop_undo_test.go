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

// checkDroppedDebts checks that a finished order has lost an owed call without an undo only if that call builds on earlier
// ones, and the API keeps none of their effects. Otherwise, only an operator who has been asked about the call may drop it.
func (w *world) checkDroppedDebts(s *saga.Saga) {
	e := eventIndex(s)
	hasOwnCause := w.rejected(s) || w.compensated[e]
	if s.Kind != saga.Change || s.State != saga.Compensated || s.OutlivesCreate || w.isPivotEvent(s) || hasOwnCause {
		return
	}
	for _, d := range w.b.plans[e] {
		if !w.isLastingDebt(d) || w.isLive(e, d) || stepOf(s, d, do).State == saga.Skipped {
			continue
		}
		if len(w.basisOf(e, d)) == 0 {
			w.violate("T2: %s is dropped, although it builds on no call whose undo could cover it", undoUnit{e, d})
		}
		for _, basis := range w.basisOf(e, d) {
			if w.latestLive(e, basis) >= 0 && !w.rules[basis].IsNotice() {
				w.violate("T2: %s is dropped, although %s stays in effect", undoUnit{e, d}, destName(basis))
			}
		}
	}
}

// basisOf returns the destinations outside the plan of event e that its call to d runs after, directly or through others.
func (w *world) basisOf(e, d int) []int {
	basis := w.earlierNames(e, d)
	first, _ := w.lifecycleOf(e)
	for _, name := range w.rules[d].After {
		between := destIndex(name)
		for x := first; x <= e; x++ {
			if w.step(x, between, do) != nil {
				basis = append(basis, w.basisOf(e, between)...)
				break
			}
		}
	}
	return basis
}

// mayOweDespiteUndo reports whether s has an owed call without an undo, which the undos of earlier events may not cover.
func (w *world) mayOweDespiteUndo(s *saga.Saga) bool {
	e := eventIndex(s)
	return s.OutlivesCreate && slices.ContainsFunc(w.b.plans[e], func(d int) bool {
		mayFollowAnySkip := len(w.earlierNames(e, d)) == 0 && w.resolutions > 0
		return w.isLastingDebt(d) && (!w.hasBasisCall(e, d) || w.mayFollowKeptEffect(e, d) || mayFollowAnySkip)
	})
}

// hasBasisCall reports whether the call of event e to d runs after a required call of its lifecycle that was not skipped.
func (w *world) hasBasisCall(e, d int) bool {
	first, _ := w.lifecycleOf(e)
	for _, basis := range w.basisOf(e, d) {
		for earlier := first; earlier < e; earlier++ {
			if t := w.step(earlier, basis, do); t != nil && t.State != saga.Skipped && !isNotice(t) {
				return true
			}
		}
	}
	return false
}

// mayFollowKeptEffect reports whether destination d runs after one whose call for an event before e may stay in effect,
// because it has no undo, an operator has skipped a step, or that event has outlived its create.
func (w *world) mayFollowKeptEffect(e, d int) bool {
	for _, name := range w.rules[d].After {
		basis := destIndex(name)
		for earlier := range e {
			t := w.step(earlier, basis, do)
			if t == nil {
				continue
			}
			lacksUndo := (t.State == saga.Succeeded || t.ResultUnknown()) && w.undoMode(earlier, basis) == saga.UndoNone
			if lacksUndo || w.skippedByOperator(earlier, basis) || w.saga(earlier).OutlivesCreate {
				return true
			}
		}
		if w.mayFollowKeptEffect(e, basis) {
			return true
		}
	}
	return false
}

// isLastingDebt reports whether destination d parks rejections and has no undo.
func (w *world) isLastingDebt(d int) bool { return w.rules[d].ParkRejections && w.rules[d].UndoNone }
