package explain

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// The functions in this file choose how a suggested command names a saga. They prefer the ID that the
// user knows, as in order/21, and use the saga's own ID if the command would otherwise also match
// another saga. They are the inverse of inspect.ResolveSaga, and require the aggregate's whole history.

// sagaReference returns the reference for a command that takes only a saga.
func sagaReference(a *saga.Aggregate, s *saga.Saga) string {
	return referenceAmong(a, s, func(*saga.Saga) bool { return true })
}

// stepReference returns the reference for a command that also names a destination. For example, if
// only the shipment's saga has a step at capture, "order/21 capture" identifies that step.
func stepReference(a *saga.Aggregate, s *saga.Saga, destination string) string {
	return referenceAmong(a, s, func(other *saga.Saga) bool {
		return slices.ContainsFunc(other.Steps, func(t *saga.Step) bool { return t.Dest == destination })
	})
}

// retryCommand returns the command that retries a step.
//
// A retry that names an aggregate selects its steps when the command runs. By then, a later event may have stopped at the
// same destination for another reason, such as a capture for an order that was undone. The step's code keeps that one out.
func retryCommand(a *saga.Aggregate, s *saga.Saga, t *saga.Step) suggest.Command {
	ref := stepReference(a, s, t.Dest)
	if ref == s.ID.String() || t.Code == "" || t.Conflict == saga.ConflictOpen {
		return suggest.Retry(s.ID.String(), t.Dest, "")
	}
	return suggest.Retry(ref, t.Dest, string(t.Code))
}

// decisionReference returns the reference for a command that keeps or undoes a saga.
func decisionReference(a *saga.Aggregate, s *saga.Saga) string {
	awaitsDecision := func(other *saga.Saga) bool { return other.PendingDecision != "" }
	if !awaitsDecision(s) {
		return sagaReference(a, s)
	}
	return referenceAmong(a, s, awaitsDecision)
}

// referenceAmong returns the aggregate as TYPE/ID, or the ID of s if another of its sagas matches.
func referenceAmong(a *saga.Aggregate, s *saga.Saga, matches func(*saga.Saga) bool) string {
	isRival := func(other *saga.Saga) bool { return other.ID != s.ID && matches(other) }
	if slices.ContainsFunc(a.Sagas, isRival) {
		return s.ID.String()
	}
	return sagastore.Key{Type: a.Type, ID: a.Key}.String()
}
