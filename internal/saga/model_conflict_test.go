package saga_test

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// hasDispute reports whether the API has contradicted one of Ebb's own results in s, and no operator has answered.
func hasDispute(s *saga.Saga) bool {
	return slices.ContainsFunc(s.Steps, func(t *saga.Step) bool {
		return t.Conflict == saga.ConflictOpen && !t.CompletedManually && !isNotice(t)
	})
}

// awaitsDispute reports whether a request of step t could be its first, and could rely on a disputed result.
func (w *world) awaitsDispute(t *saga.Step) bool {
	mayBeFirst := !t.InDoubt() || t.Doubt == saga.HistoryInDoubt
	return mayBeFirst && !isNotice(t) && slices.ContainsFunc(w.agg.Sagas, hasDispute)
}

// isHeldByDispute reports whether a step of s waits for an operator's answer to a dispute.
func (w *world) isHeldByDispute(s *saga.Saga) bool {
	return slices.ContainsFunc(s.Steps, func(t *saga.Step) bool { return t.State == saga.Waiting && w.awaitsDispute(t) })
}
