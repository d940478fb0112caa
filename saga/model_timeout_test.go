package saga_test

import (
	"slices"

	"github.com/ebbline/ebb/saga"
)

// pendingActions appends the results that only a query of a pending step has. An abort has no effect of
// its own here, because the API may reject or apply the accepted request at any time anyway.
func (w *world) pendingActions(out []action, m action) []action {
	t := w.step(int(m.e), int(m.d), int(m.dir))
	if !w.b.timeouts && w.b.abort == 0 || !t.Pending() {
		return out
	}
	done := m.dir == do && w.effect[m.e][m.d] == applied || m.dir == undo && w.undid[m.e][m.d] > 0
	if w.canDeliver(m) && !done {
		m.kind = actStillPending
		out = append(out, m)
	}
	if t.State == saga.Calling && w.saga(int(m.e)).NextIsAbort(t) {
		m.kind = actAbort
		out = append(out, m)
	}
	return out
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

// checkPendingPublished checks that a step publishes one outcome when it becomes pending, and none later.
func (w *world) checkPendingPublished(s *saga.Saga, sent int) {
	want := 0
	for _, t := range s.Steps {
		if t.InProgress() && isForward(s) && w.was[eventIndex(s)].pending&inDoubtBit(t) == 0 {
			want++
		}
	}
	if sent < want || sent > want && !w.paused { // a pause may park the step at once
		w.violate("G1: e%d published SagaPending %d times", eventIndex(s)+1, sent)
	}
}

// abandonedPending reports whether Ebb has stopped waiting for a request that needs no abort.
func (w *world) abandonedPending(e, d int) bool {
	return w.b.abort == saga.AbortUndoLater && w.resultUnknown(e, d) && !isForward(w.saga(e))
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
