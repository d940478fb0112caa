package explain

import (
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// StatusOf returns the status of one saga. Unlike [saga.Saga.Status], it can be ChangeUndone.
func StatusOf(v sagastore.SagaView) wording.Status {
	status := v.Status(v.Env)
	if status == wording.Undone && v.UndoneChange {
		return wording.ChangeUndone
	}
	return status
}

// statusMarks holds the marks of the steps that have a status.
var statusMarks = map[wording.Status]wording.Mark{
	wording.NeedsAction:     wording.MarkNeedsAction,
	wording.Waiting:         wording.MarkWaiting,
	wording.InProgress:      wording.MarkInProgress,
	wording.PartlyUndone:    wording.MarkRemains,
	wording.PartlyCompleted: wording.MarkGivenUp,
	wording.Undone:          wording.MarkUndone,
	wording.Completed:       wording.MarkDone,
}

// MarkOf returns the state of a step in words. Its saga must have been annotated.
func MarkOf(t sagastore.StepView) wording.Mark {
	switch {
	case t.Status != "":
		return statusMarks[t.Status]
	case t.IsUnsentNotice():
		return wording.MarkNotSent
	case t.State == saga.Rejected:
		return wording.MarkRejected
	case t.State == saga.Waiting && t.InDoubt():
		return wording.MarkWaiting
	case t.State == saga.Skipped, t.InDoubt():
		return wording.MarkSkipped
	}
	return wording.MarkNotStarted
}
