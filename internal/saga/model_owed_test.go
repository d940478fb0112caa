package saga_test

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// isOwed reports whether destination d parks rejections and has no undo.
func (w *world) isOwed(d int) bool { return w.rules[d].ParkRejections && w.rules[d].UndoNone }

// mayOweDespiteUndo reports whether s has outlived its create, and has an owed call.
func (w *world) mayOweDespiteUndo(s *saga.Saga) bool {
	return s.OutlivesCreate && slices.ContainsFunc(w.b.plans[eventIndex(s)], w.isOwed)
}

// checkDroppedDebts checks that a later event has not lost an owed call along with its lifecycle. Only its own rejection,
// or an operator who has been asked about it, may drop that call.
func (w *world) checkDroppedDebts(s *saga.Saga) {
	e := eventIndex(s)
	if s.Kind == saga.Create {
		w.checkDebtsOfCreate(s)
	}
	isLaterEvent := s.Kind == saga.Change || s.Kind == saga.Canceling
	isUndoneWithLifecycle := s.CancelLimit != 0 || s.CanceledByOperator || s.FailedWithCreate
	hasOwnCause := !isUndoneWithLifecycle && (w.rejected(s) || w.compensated[e] || w.followsOperatorCompensation(s))
	if !isLaterEvent || s.State != saga.Compensated || s.OutlivesCreate || hasOwnCause {
		return
	}
	for _, d := range w.b.plans[e] {
		t := stepOf(s, d, do)
		if t != nil && w.isOwed(d) && !w.isLive(e, d) && t.State != saga.Skipped {
			w.violate("T2: %s is owed, but was dropped without a question", undoUnit{e, d})
		}
	}
}

// isUndoneAgain reports whether s was reopened for an owed call, and returns to being undone because another of its calls
// already is. No rejection is the cause of that.
func isUndoneAgain(s *saga.Saga) bool {
	return s.OutlivesCreate && s.Cause == "" && slices.ContainsFunc(s.Steps, s.Undone)
}

// isOwedQuestion reports whether t is a call that an undone create has never made, and that only waits for an answer.
func isOwedQuestion(s *saga.Saga, t *saga.Step) bool {
	return s.State == saga.Compensating && t.State == saga.Parked && t.Code == saga.ReasonCreateCompensated && !t.InDoubt()
}

// onlyAsksAboutOwedCalls reports whether s has been undone, and is open only because of such calls.
func onlyAsksAboutOwedCalls(s *saga.Saga) bool {
	return !isUndoing(s) && slices.ContainsFunc(s.Steps, func(t *saga.Step) bool { return isOwedQuestion(s, t) })
}

// checkDebtsOfCreate checks that a compensated create has not lost an owed call that it had attempted, unless an operator
// has undone the create because of that call.
func (w *world) checkDebtsOfCreate(s *saga.Saga) {
	e := eventIndex(s)
	for _, d := range w.b.plans[e] {
		t := stepOf(s, d, do)
		if s.State != saga.Compensated || t == nil || !w.isOwed(d) || s.Cause == t.Dest {
			continue
		}
		if t.FirstSent != 0 && !w.isLive(e, d) && t.State != saga.Skipped && t.State != saga.Succeeded {
			w.violate("T2: %s was attempted and is owed, but was dropped without a question", undoUnit{e, d})
		}
	}
}

// checkRepaidUndo checks that no undo makes its first request unasked, if the API has applied an owed call that runs after
// the undone one without reading it. Call it before the claim.
func (w *world) checkRepaidUndo(e, d, dir int) {
	u := w.step(e, d, dir)
	if dir != undo || isForward(w.saga(e)) || u.SentByOperator || u.FirstSent != 0 && u.Doubt != saga.HistoryInDoubt {
		return
	}
	first, _ := w.lifecycleOf(e)
	for later := e + 1; later < len(w.b.plans); later++ {
		if w.saga(later) == nil {
			continue
		}
		laterFirst, _ := w.lifecycleOf(later)
		for _, owed := range w.b.plans[later] {
			isUnread := slices.Contains(w.rules[owed].AfterUnread, destNames[d]) && w.step(later, d, do) == nil
			if laterFirst == first && isUnread && w.isOwed(owed) && w.isLive(later, owed) {
				w.violate("T3: %s is undone unasked, although %s may have paid it back", undoUnit{e, d}, undoUnit{later, owed})
			}
		}
	}
}
