package inspect

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Limits on the outputs that an explanation quotes. The details of a step show all of its output.
const (
	maxUndoOutputs      = 5
	maxUndoOutputLength = 200
)

// addUndoOutputs quotes what the latest undos of Go handlers have returned, such as the ID and the amount of a refund.
// A handler chooses its output, whereas the response of an HTTP destination is mostly about other things.
func (a *Explanation) addUndoOutputs(ctx context.Context, cfg StatusConfig, sagas []sagastore.SagaView) error {
	var undos []StepResult
	var ids []saga.ID
	for _, v := range slices.Backward(sagas) {
		for _, t := range v.Steps {
			if t.Dir == saga.Undo && t.State == saga.Succeeded && t.Rules.Handler {
				undos = append(undos, StepResult{Saga: v.ID, Destination: t.Dest, State: Undone})
				ids = append(ids, v.ID)
			}
		}
	}
	if len(undos) == 0 {
		return nil
	}
	responses, err := StepResponses(ctx, cfg.Pool, cfg.Store, distinct(ids))
	if err != nil {
		return err
	}
	labels, err := LabelsOf(ctx, cfg.Store.Definitions)
	if err != nil {
		return err
	}
	undos = slices.DeleteFunc(undos, func(undo StepResult) bool { return len(responses[undo].Body) == 0 })
	for _, undo := range undos[:min(len(undos), maxUndoOutputs)] {
		output := truncate(oneLine(responses[undo].Body), maxUndoOutputLength)
		a.Notes = append(a.Notes, "The "+labels[undo.Destination].UndoNoun()+" at "+undo.Destination+" returned "+output)
	}
	return nil
}

// oneLine removes the layout from an output, which an operator may have recorded from a file.
func oneLine(output []byte) string {
	var compact bytes.Buffer
	if err := json.Compact(&compact, output); err != nil {
		return strings.Join(strings.Fields(string(output)), " ")
	}
	return compact.String()
}
