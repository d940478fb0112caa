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
