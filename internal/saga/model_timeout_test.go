package saga_test

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// pendingActions appends the results that only a query of a pending step has. An abort has no effect of
// its own here, because the API may reject or apply the accepted request at any time anyway.
func (w *world) pendingActions(out []action, m action) []action {
	t := w.step(int(m.e), int(m.d), int(m.dir))
	if !w.b.timeouts && w.b.abort == 0 || !t.Pending() {
		return out
	}
	if w.canDeliver(m) && !w.hasTakenEffect(m) {
		m.kind = actStillPending
		out = append(out, m)
	}
	if t.State == saga.Calling && w.saga(int(m.e)).NextIsAbort(t) {
		m.kind = actAbort
		out = append(out, m)
	}
	return out
}

// hasTakenEffect reports whether the API has applied the request of the move's step.
func (w *world) hasTakenEffect(m action) bool {
	return m.dir == do && w.effect[m.e][m.d] == applied || m.dir == undo && w.undid[m.e][m.d] > 0
}

// checkUndoTimeout checks that bounds.undoTimeout alone decides when an undo that is still pending parks, and that it
// parks no do step.
func (w *world) checkUndoTimeout(m action, t *saga.Step) {
	hasOtherLimit := m.dir == do && (w.b.timeouts || w.b.maxElapsedExpires)
	if w.b.undoTimeout == 0 || hasOtherLimit {
		return
	}
	isLate := m.dir == undo && w.now > early.Add(w.b.undoTimeout)
	if isLate != (t.State == saga.Parked) {
		w.violate("G9: %q leaves the step %s, with an undo timeout of %s", m, t.State, w.b.undoTimeout)
	}
}

// checkAbort checks that an abort, which may void a success, belongs to a saga that needs none.
func (w *world) checkAbort(m action) {
	if isForward(w.saga(int(m.e))) {
		w.violate("%q may void the success of a saga that is not being compensated", m)
	}
}

// checkTimeout checks that only a poll or a missing callback times a saga out, and only after the deadline.
func (w *world) checkTimeout(m action, s *saga.Saga) {
	if !s.TimedOut || w.was[eventIndex(s)].timedOut || m.kind == actCompensate {
		return
	}
	confirmed := m.kind == actStillPending || m.kind == actClaim && w.b.async == callbacks
	if !confirmed || w.now == early {
		w.violate("G10: %q is not a timeout", m)
	}
	if s.Canceled() {
		w.violate("e%d timed out, but reports a cancel", eventIndex(s)+1)
	}
}

// checkPendingPublished checks that a step publishes one outcome when it becomes pending, and another if
// compensation starts while it is.
func (w *world) checkPendingPublished(s *saga.Saga, sent *publishedKinds) {
	want := 0
	for _, t := range s.Steps {
		if t.InProgress() && isForward(s) && w.was[eventIndex(s)].pending&inDoubtBit(t) == 0 {
			want++
		}
	}
	requested := sent[saga.CompensationRequested] > 0
	if requested && slices.ContainsFunc(s.Steps, func(t *saga.Step) bool { return t.Dir == saga.Do && t.Pending() }) {
		want++
	}
	got := sent[saga.SagaPending]
	mayHaveEnded := w.paused || requested // a pause may park the step at once, and compensation may abandon it
	if got < want || got > want && !mayHaveEnded {
		w.violate("G1: e%d published SagaPending %d times", eventIndex(s)+1, got)
	}
}

// abortAt returns how a pending step at destination d can be ended. No file lets a pivot be undone later.
func (w *world) abortAt(d int) saga.Abort {
	if w.b.abort == saga.AbortUndoLater && w.rules[d].Pivot {
		return 0
	}
	return w.b.abort
}

// undoesLater reports whether the compensation of s proceeds without the result of step t, which may be nil.
func undoesLater(s *saga.Saga, t *saga.Step) bool {
	if t == nil || t.Rules.ParkRejections && t.Rules.UndoNone {
		return false
	}
	return t.Dir == saga.Do && s.State.BeingCompensated() && t.Pending() && t.Abort == saga.AbortUndoLater && t.Seq == 0
}

// isUndoing reports whether s is being compensated, and has a call or an undo to finish before later events.
func isUndoing(s *saga.Saga) bool {
	isOpen := func(t *saga.Step) bool { return !t.State.Terminal() && !undoesLater(s, t) && !isOwedQuestion(s, t) }
	return s.State == saga.Failing || s.State == saga.Compensating && slices.ContainsFunc(s.Steps, isOpen)
}

// mayBeUndoneLater reports whether the effect of event e at d may be out of order, because compensation need not
// have waited for it. checkEnd still requires that it is undone.
func (w *world) mayBeUndoneLater(e, d int) bool {
	return w.abortAt(d) == saga.AbortUndoLater && w.faults > 0 && w.saga(e) != nil && !isForward(w.saga(e))
}

func (w *world) hasUndoLater(e int) bool {
	return slices.ContainsFunc(w.b.plans[e], func(d int) bool { return w.mayBeUndoneLater(e, d) })
}

// checkNotBlocked checks that a step which is undone later keeps nothing else from finishing.
func (w *world) checkNotBlocked(s *saga.Saga) {
	isWaiting := func(t *saga.Step) bool { return t.State == saga.Waiting && !w.awaitsDispute(t) }
	if w.b.abort == saga.AbortUndoLater && slices.ContainsFunc(s.Steps, isWaiting) && w.onlyUndoLaterProceeds() {
		w.violate("e%d waits for a step that is undone later", eventIndex(s)+1)
	}
}

// onlyUndoLaterProceeds reports whether some steps are undone later, and all other unfinished ones are waiting.
func (w *world) onlyUndoLaterProceeds() bool {
	found := false
	for _, x := range w.agg.Sagas {
		if x.State == saga.Failing || x.PendingDecision != "" {
			return false
		}
		for _, other := range x.Steps {
			switch {
			case undoesLater(x, other):
				found = true
			case !other.State.Terminal() && other.State != saga.Waiting:
				return false
			}
		}
	}
	return found
}

// compensatesTimeout reports whether undos may have been sent because of a timeout. The compensator
// starts them after it has read the request from Kafka.
func (w *world) compensatesTimeout() bool {
	timedOut := slices.ContainsFunc(w.agg.Sagas, func(s *saga.Saga) bool { return s.TimedOut })
	return timedOut && slices.ContainsFunc(w.agg.Sagas, func(s *saga.Saga) bool { return !isForward(s) && s.State != saga.Failing })
}

// expireNewTimers lets the deadlines that began in a move pass at once, because the encoding has no times.
func (w *world) expireNewTimers() {
	if w.visited == nil || !w.overdue || !w.paused {
		return
	}
	for _, s := range w.agg.Sagas {
		for _, t := range s.Steps {
			t.FirstAttempt = min(t.FirstAttempt, early)
		}
	}
	w.agg.Advance(w.env())
}
