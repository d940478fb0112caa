package saga_test

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
)

func isNotice(t *saga.Step) bool {
	return t.Dir == saga.Do && t.Rules.IgnoreRejections && t.Rules.UndoNone && !t.Rules.Pivot
}

// checkStatus compares the status of a finished order with the API's effects.
func (w *world) checkStatus() {
	if len(w.agg.Sagas) == 0 || slices.ContainsFunc(w.agg.Sagas, (*saga.Saga).Unfinished) || w.inFlight() {
		return
	}
	status := w.agg.Status(w.env())
	for _, s := range w.agg.Sagas {
		w.checkDroppedDebts(s)
		if status == wording.Undone && s.Kind != saga.Canceling {
			w.checkUndone(s)
		}
		if s.Status(w.env()) == wording.Completed {
			w.checkComplete(s)
		}
	}
}

// checkUndone checks that a saga of an undone order has no effect that has an undo (T1).
func (w *world) checkUndone(s *saga.Saga) {
	e := eventIndex(s)
	for _, d := range w.b.plans[e] {
		if w.isLive(e, d) && w.undoMode(e, d) != saga.UndoNone {
			w.violate("T1: the order is undone, but %s is in effect", undoUnit{e, d})
		}
	}
}

// checkComplete checks that no operator has skipped a required call of a completed saga (T2). checkEnd covers the
// other calls. Only a repartitioned topic supersedes a step, which is exempt, as are replays.
func (w *world) checkComplete(s *saga.Saga) {
	e := eventIndex(s)
	if s.Kind == saga.Repeat || s.Kind == saga.ExtraCreate || w.b.repartitioned || w.resends > 0 {
		return
	}
	for _, d := range w.b.plans[e] {
		if w.skipped[e][d][do] && !w.isLive(e, d) && !w.b.late[d] && !isNotice(stepOf(s, d, do)) {
			w.violate("T2: e%d is completed without %s", e+1, destName(d))
		}
	}
}

// whyUntimely returns why a step's first request must not be sent now (T4), or "". An operator's retry can override
// these reasons. A restore does not, because a request that was sent to learn its result could be the first.
func (w *world) whyUntimely(e, d, dir int) string {
	t := w.step(e, d, dir)
	wasAttempted := t.Epoch > 0 && t.Doubt != saga.HistoryInDoubt
	if dir == undo || wasAttempted || t.SentByOperator || t.NextIsLookup(w.env()) {
		return ""
	}
	s := w.saga(e)
	if !isForward(s) {
		return "although its saga is being compensated"
	}
	if w.cancels(s) && !w.hasReasonToOutlastCancel() && !w.mayOweDespiteUndo(s) {
		return "after its cancel"
	}
	for _, name := range t.Rules.After {
		if w.lacksDependency(e, destIndex(name)) {
			return "without " + name
		}
	}
	first, _ := w.lifecycleOf(e)
	create := w.saga(first)
	if create == nil || create.Kind != saga.Create || isForward(create) || w.isMeantForCanceledOrder(s) {
		return ""
	}
	if isNotice(t) && w.past(s) {
		return "" // such as the receipt for a payment that was captured before the create arrived
	}
	for x := first + 1; x <= e; x++ {
		if w.isApproved(x) || x == e && isNotice(t) && w.resolutions > 0 {
			return ""
		}
	}
	return "after its lifecycle was undone"
}

// hasReasonToOutlastCancel reports whether a pivot keeps the cancel from stopping the order. The pivot of a create has
// to have been attempted. It is not enough that a restore has put it in doubt.
func (w *world) hasReasonToOutlastCancel() bool {
	return slices.ContainsFunc(w.agg.Sagas, func(s *saga.Saga) bool {
		wasAttempted := func(t *saga.Step) bool { return t.Seq != 0 || t.Epoch > 0 && t.Doubt != saga.HistoryInDoubt }
		protects := func(t *saga.Step) bool { return s.Kind != saga.Create || t.Rules.PivotEvent || wasAttempted(t) }
		return hasPivot(s, protects) || w.isLaterPivotEvent(s)
	})
}

// lacksDependency reports whether an operator has skipped the required call at d that event e would build on.
func (w *world) lacksDependency(e, d int) bool {
	first, _ := w.lifecycleOf(e)
	for x := e; x >= first && !w.b.repartitioned && !w.b.late[d]; x-- {
		t := w.step(x, d, do)
		if t != nil && isForward(w.saga(x)) && (w.saga(x).Kind != saga.ExtraCreate || t.State == saga.Succeeded) {
			return t.State == saga.Skipped && w.skipped[x][d][do] && !isNotice(t)
		}
	}
	return false
}

// isApproved reports whether an operator has sent or recorded a call of event e, which had parked without its create.
func (w *world) isApproved(e int) bool {
	s := w.saga(e)
	isSent := func(t *saga.Step) bool { return t.SentByOperator || t.Epoch > 0 || t.State == saga.Succeeded }
	return isForward(s) && w.retries+w.resolutions > 0 && slices.ContainsFunc(s.Steps, isSent)
}

// isMeantForCanceledOrder reports whether s is the cancel, or has only notices and does not precede the cancel.
func (w *world) isMeantForCanceledOrder(s *saga.Saga) bool {
	onlyNotices := !slices.ContainsFunc(s.Steps, func(t *saga.Step) bool { return !isNotice(t) })
	return w.canceled && !w.cancels(s) && (s.Kind == saga.Canceling || onlyNotices)
}

// mayFollowUndoneCreate reports whether s may stand after its create was undone, without a pivot event before it.
func (w *world) mayFollowUndoneCreate(s *saga.Saga) bool {
	mayLeaveDebt := slices.ContainsFunc(s.Steps, func(t *saga.Step) bool { return t.Rules.ParkRejections })
	return w.isMeantForCanceledOrder(s) || mayLeaveDebt || w.past(s)
}

// isOpenWithoutCreate reports whether s is unfinished in a lifecycle that has been undone.
func isOpenWithoutCreate(s *saga.Saga) bool { return s.OutlivesCreate && s.State == saga.Running }
