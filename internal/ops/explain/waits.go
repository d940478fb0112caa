package explain

import (
	"cmp"
	"slices"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// blockerOf returns what the state machine makes the WAITING step t of v wait for. Of the other sagas, it names
// the first.
func blockerOf(v sagastore.SagaView, t sagastore.StepView) blocker {
	var b blocker
	for w := range v.Aggregate.Waits(v.Saga, t.Step) {
		switch {
		case w.Kind == saga.ForConflict:
			b.disputed = w.Saga
		case w.Kind == saga.ForRecheck:
			b.rechecked = true
		case w.Kind == saga.ForHold:
			b.held = true
		case w.Saga == v.Saga && w.Step != nil && !slices.Contains(b.steps, w.Step.Dest):
			b.steps = append(b.steps, w.Step.Dest)
		case w.Saga != v.Saga && b.other.Saga == nil:
			b.other = w
		}
	}
	return b
}

// next returns the command that explains the other saga that the step waits for, or the zero Fix.
func (b blocker) next() suggest.Fix {
	awaited := cmp.Or(b.disputed, b.other.Saga)
	if awaited == nil || len(b.steps) > 0 {
		return suggest.Fix{}
	}
	return suggest.Run(suggest.Why(awaited.ID.String()))
}

// blockedEvent returns the type of the first later event that waits for step t of v, or "".
func blockedEvent(v sagastore.SagaView, t sagastore.StepView) string {
	if t.Dir != saga.Do {
		return ""
	}
	sagas := v.Aggregate.Sagas
	for _, later := range sagas[slices.Index(sagas, v.Saga)+1:] {
		for _, step := range later.Steps {
			if step.Dir != saga.Do || step.State != saga.Waiting {
				continue
			}
			for w := range v.Aggregate.Waits(later, step) {
				if w.Step == t.Step || w.Saga == v.Saga && w.Step == nil {
					return later.EventType
				}
			}
		}
	}
	return ""
}
