package explain

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// DecidingStep returns the step that the headline of an explained saga is about, or nil.
func DecidingStep(v sagastore.SagaView) *sagastore.StepView {
	if v.AwaitsDecision() {
		return nil
	}
	givenUp := slices.IndexFunc(v.Steps, func(t sagastore.StepView) bool { return t.Lacking })
	if givenUp >= 0 && !v.Unfinished() {
		return &v.Steps[givenUp]
	}
	return MostUrgentStep(v.Steps)
}

// AppliesTo reports whether the action is one on step t of saga v.
func (a AvailableAction) AppliesTo(v sagastore.SagaView, t sagastore.StepView) bool {
	return a.Saga == v.ID.String() && a.Destination == t.Dest && a.Direction == t.Dir.String()
}

func (a AvailableAction) isOnSaga(v sagastore.SagaView) bool {
	return a.Saga == v.ID.String() && a.Destination == ""
}

// Recommend returns the index of the action that answers the headline of an explained saga, or -1 if it needs
// none. Happened stands for the question whether a call in doubt was processed, and not for its answer.
func Recommend(v sagastore.SagaView, actions []AvailableAction) int {
	onSaga := func(action Action) int {
		return slices.IndexFunc(actions, func(a AvailableAction) bool { return a.isOnSaga(v) && a.Action == action })
	}
	if v.AwaitsDecision() {
		return onSaga(Keep)
	}
	t := DecidingStep(v)
	if t == nil || !IsParked(*t) && !t.HasConflict() && !t.Lacking {
		return -1
	}
	onStep := func(action Action) int {
		return slices.IndexFunc(actions, func(a AvailableAction) bool { return a.AppliesTo(v, *t) && a.Action == action })
	}
	switch {
	case HasUnknownOutcome(*t) && onStep(Happened) >= 0:
		return onStep(Happened)
	case (t.Code == saga.ReasonCanceledFirst || t.Code == saga.ReasonAfterPartialUndo) && onSaga(Compensate) >= 0:
		return onSaga(Compensate)
	case t.Code == saga.ReasonCanceledFirst:
		return onStep(Skip)
	case t.Code.ParksWholeEvent() && onSaga(Skip) >= 0:
		return recommendForWholeEvent(v, actions)
	case t.Code == saga.ReasonWrittenDuringRedo && onSaga(Retry) >= 0:
		return onSaga(Retry)
	case t.Next.Choice.IsZero(): // it is not its turn yet
		return -1
	case t.Code == saga.ReasonConditionChanged: // the answer is about the deployment
		return -1
	case t.Lacking && t.EffectRemains && !t.HasConflict():
		return onStep(Happened)
	case t.Code == saga.ReasonMissingResponse, t.Lacking && !t.HasConflict():
		return onStep(Manual)
	}
	return slices.IndexFunc(actions, func(a AvailableAction) bool { return a.AppliesTo(v, *t) })
}

// recommendForWholeEvent is Recommend for an event that may be a duplicate, which an operator either skips or sends.
// It returns -1 if the event cannot be sent.
func recommendForWholeEvent(v sagastore.SagaView, actions []AvailableAction) int {
	sends := func(a AvailableAction) bool { return a.isOnSaga(v) && a.Action == Retry }
	skips := func(a AvailableAction) bool { return a.isOnSaga(v) && a.Action == Skip }
	if !slices.ContainsFunc(actions, sends) {
		return -1
	}

	// wholeEventActions has put the likelier of the two first.
	return slices.IndexFunc(actions, func(a AvailableAction) bool { return sends(a) || skips(a) })
}

// Alternative returns the index of the action that is the likeliest answer to the question of an explained saga,
// or -1. The actions must not include the recommended one.
func Alternative(v sagastore.SagaView, actions []AvailableAction) int {
	for _, answer := range v.Next.Choice.Answers {
		i := slices.IndexFunc(actions, func(a AvailableAction) bool { return slices.Equal(a.Command.Args(), answer.Args) })
		if i >= 0 {
			return i
		}
	}
	return -1
}
