package saga_test

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// omitQueued removes the sagas that a store need not load for the move, and returns them. It follows
// the rules in the documentation of Aggregate.Sagas.
func (w *world) omitQueued(m action) (omitted []*saga.Saga) {
	needsAll := m.kind == actCancel || m.kind >= actRetry || m.kind == actRead && (w.b.kinds[m.e] == saga.Create || w.b.spansEvents)
	if !w.b.headsOnly || needsAll {
		return nil
	}
	needed := map[*saga.Saga]bool{w.saga(int(m.e)): true}
	for d := range w.b.rules {
		if i := slices.IndexFunc(w.agg.Sagas, func(s *saga.Saga) bool {
			return s.Kind != saga.Create && eventIndex(s) != int(m.e) && w.holds(stepOf(s, d, do))
		}); i >= 0 {
			needed[w.agg.Sagas[i]] = true
		}
	}
	for _, s := range slices.Backward(w.agg.Sagas) {
		if t := w.stepAtAnyName(s, int(m.d), do); m.kind == actRead && t != nil && (t.Epoch > 0 || t.State == saga.Succeeded) {
			needed[s] = true
			break
		}
	}
	w.agg.Sagas = slices.DeleteFunc(w.agg.Sagas, func(s *saga.Saga) bool {
		finished := w.b.spansEvents && s.State == saga.Completed && s.Attention == ""
		isAlwaysLoaded := s.Kind == saga.Create || s.LacksCall() || s.OutlivesCreate || hasDispute(s)
		omit := !needed[s] && !isAlwaysLoaded && (s.State == saga.Running || finished)
		if omit {
			omitted = append(omitted, s)
		}
		return omit
	})
	if w.agg.HasUndecidedCancel() || w.b.spansEvents && w.agg.LacksCall() {
		w.agg.Sagas = append(w.agg.Sagas, omitted...)
		w.agg.Sort()
		return nil
	}
	return omitted
}

// rejectedCreates counts the creates that a destination has rejected, or that have timed out.
func (w *world) rejectedCreates() (n int) {
	for _, s := range w.agg.Sagas {
		if s.Kind == saga.Create && (s.Cause != "" || s.TimedOut) {
			n++
		}
	}
	return n
}
