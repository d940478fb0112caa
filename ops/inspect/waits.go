package inspect

import (
	"slices"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// blockerOf returns what the state machine makes a WAITING step wait for. Of the other sagas, it names the first.
func (x *explainer) blockerOf(t sagastore.StepView) blocker {
	var b blocker
	step := x.storedStep(t)
	if step.Rules == nil {
		return b
	}
	for w := range x.aggregate.Waits(x.stored, step) {
		switch {
		case w.Kind == saga.ForHold:
			b.held = true
		case w.Saga == x.stored && w.Step != nil && !slices.Contains(b.steps, w.Step.Dest):
			b.steps = append(b.steps, w.Step.Dest)
		case w.Saga != x.stored && b.other.Saga == nil:
			b.other = w
		}
	}
	return b
}

// next returns the command that explains the other saga that the step waits for, or the zero Fix.
func (b blocker) next() suggest.Fix {
	if b.other.Saga == nil || len(b.steps) > 0 {
		return suggest.Fix{}
	}
	return suggest.Run(suggest.Why(b.other.Saga.ID.String()))
}

// blockedEvent returns the type of the first later event that waits for the parked step t, or "".
func (x *explainer) blockedEvent(t sagastore.StepView) string {
	parked := x.storedStep(t)
	if x.aggregate == nil || parked.Dir != saga.Do {
		return ""
	}
	sagas := x.aggregate.Sagas
	for _, later := range sagas[slices.Index(sagas, x.stored)+1:] {
		for _, step := range later.Steps {
			if step.Dir != saga.Do || step.State != saga.Waiting {
				continue
			}
			for w := range x.aggregate.Waits(later, step) {
				if w.Step == parked || w.Saga == x.stored && w.Step == nil {
					return later.EventType
				}
			}
		}
	}
	return ""
}
