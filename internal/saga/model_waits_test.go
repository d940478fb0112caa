package saga_test

import "github.com/ebbline/ebb/internal/saga"

// checkWaits checks the explanations of the waiting steps of s. Each step has one, and it names only what the
// model's own ordering rules say that the step must wait for.
func (w *world) checkWaits(s *saga.Saga) {
	for _, t := range s.Steps {
		if t.State != saga.Waiting || s.State == saga.Failing {
			continue
		}
		me := undoUnit{eventIndex(s), destIndex(t.Dest)}
		explained := false
		for wait := range w.agg.Waits(s, t) {
			explained = true
			if !w.justifies(s, t, wait) {
				w.violate("%s %s is said to wait for e%d, which does not block it", me, t.Dir, eventIndex(wait.Saga)+1)
			}
		}
		if !explained {
			w.violate("%s %s is WAITING for nothing", me, t.Dir)
		}
	}
}

// justifies reports whether a wait is a reason for step t of s not to start.
func (w *world) justifies(s *saga.Saga, t *saga.Step, wait saga.Wait) bool {
	x := wait.Saga
	switch {
	case wait.Kind == saga.ForConflict:
		return hasDispute(x) && w.awaitsDispute(t)
	case t.Dir == saga.Undo:
		return wait.Kind == saga.ForStep && w.delaysUndo(x, wait.Step, undoUnit{eventIndex(s), destIndex(t.Dest)})
	case wait.Kind == saga.ForStep && w.isDecidedByLostCall(s, t, x, wait.Step):
		return true
	case wait.Kind == saga.ForHold:
		return w.heldUpTo(s) && w.heldUpTo(x)
	case wait.Kind == saga.ForCreate:
		return s.Kind == saga.Create && x.Kind == saga.Create && isForward(x)
	case wait.Kind == saga.ForCompensation:
		return x.Version < s.Version && isUndoing(x)
	case isOpenWithoutCreate(x) && !wait.Step.State.Terminal():
		return x.Version <= s.Version
	case x == s:
		return w.comesAfter(eventIndex(s), destIndex(t.Dest), destIndex(wait.Step.Dest)) && wait.Step.State != saga.Succeeded
	}
	isSameDestination := w.isSameDestination(destIndex(wait.Step.Dest), destIndex(t.Dest))
	return x.Version < s.Version && w.holds(wait.Step) && (isSameDestination || w.delaysLaterEvent(x, s, t))
}

// delaysUndo reports whether a step of saga x keeps the undo of me from starting (G7).
func (w *world) delaysUndo(x *saga.Saga, awaited *saga.Step, me undoUnit) bool {
	p := undoUnit{eventIndex(x), destIndex(awaited.Dest)}
	t := stepOf(x, p.d, do)
	u := undoOf(x, p.d)
	switch {
	case t.State == saga.Calling:
		return true
	case !open(t) && !pending(t, u):
		return false
	}
	return w.dependsOn(p, me) || t.Seq > w.step(me.e, me.d, do).Seq && !w.held(p, t, u)
}
