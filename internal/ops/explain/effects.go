package explain

import (
	"slices"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Effect is what a call has done, or may have done, at a destination.
type Effect struct {
	Do sagastore.StepView
	// Undo is nil until the saga is compensated.
	Undo *sagastore.StepView
	// EventType is empty for a create event.
	EventType string
	// Record is the ID in the destination's response, or "". UndoRecord is the one in its response to the undo.
	Record, UndoRecord string
	// Uncertain reports whether the call or its undo is in flight, in doubt or contradicted.
	Uncertain bool
}

// Effects sorts the calls of an aggregate by what is left of them. Those of later events come first.
type Effects struct {
	// Standing effects can be undone and have not been. Final ones have no undo.
	Standing, Undone, Final []Effect
}

// EffectsOf returns the effects of explained sagas, which must be ordered by version. Record is set only for
// the steps that have been passed to inspect.Details.
func EffectsOf(sagas []sagastore.SagaView) Effects {
	var all Effects
	for _, v := range slices.Backward(sagas) {
		for _, t := range slices.Backward(v.Steps) {
			if !isUndo(t) {
				all.add(v, t)
			}
		}
	}
	return all
}

func (all *Effects) add(v sagastore.SagaView, do sagastore.StepView) {
	e := Effect{Do: do, Undo: v.FindStep(do.Dest, saga.Undo), Record: ResponseValue(do, config.RecordID)}
	if v.Kind != saga.Create {
		e.EventType = v.EventType
	}
	undone := e.Undo != nil && e.Undo.State == saga.Succeeded && !e.Undo.HasConflict() && !do.CompletedBesideOwnRequest()
	switch {
	case IsInEffect(do, v), do.CompletedBesideOwnRequest() && e.Undo == nil: // its record is the operator's, which is certain
		all.Standing = append(all.Standing, e)
	case undone:
		e.UndoRecord = ResponseValue(*e.Undo, config.RecordID)
		all.Undone = append(all.Undone, e)
	case mayTakeEffect(do), e.Undo != nil && mayTakeEffect(*e.Undo):
		e.Uncertain = true
		all.Standing = append(all.Standing, e)
	case do.State == saga.Succeeded:
		all.Final = append(all.Final, e)
	}
}

// mayTakeEffect reports whether Ebb does not know what a step has done.
func mayTakeEffect(t sagastore.StepView) bool {
	return t.InDoubt() || t.EffectRemains || t.HasConflict() || t.State == saga.Calling || t.Pending()
}

// ResponseValue returns a value of the masked response that completed a step, or "". The step must have been passed to inspect.Details.
func ResponseValue(t sagastore.StepView, ref *config.Ref) string {
	if t.StepDetails == nil {
		return ""
	}
	for _, a := range slices.Backward(t.Attempts) {
		isReplaced := t.State == saga.Succeeded && a.Epoch < t.Since // by a success that an operator has recorded without a response
		if a.Settled && !isReplaced {
			return render.NewResponse(a.Status, nil, []byte(a.Response)).Value(ref)
		}
	}
	return ""
}
