package inspect

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// DescribeLifecycle states what the states of an aggregate's sagas do not show: a cancel that waits or
// was not applied, and ignored repeats. It returns "" if there is nothing to add.
func DescribeLifecycle(sagas ...sagastore.SagaView) string {
	var parts []string
	switch {
	case slices.ContainsFunc(sagas, func(v sagastore.SagaView) bool { return v.CancelWaits }):
		parts = append(parts, "a cancel is waiting for the result of a pivot")
	case slices.ContainsFunc(sagas, func(v sagastore.SagaView) bool { return v.Kept }):
		parts = append(parts, "kept despite a cancel, which came after the pivot")
	}
	repeats := 0
	for _, v := range sagas {
		if v.IgnoredRepeat {
			repeats++
		}
	}
	switch {
	case repeats == 1:
		parts = append(parts, "a repeated create event was ignored")
	case repeats > 1:
		parts = append(parts, fmt.Sprintf("%d repeated create events were ignored", repeats))
	}
	return strings.Join(parts, "; ")
}

func isRepeat(v sagastore.SagaView) bool { return v.Kind == saga.Repeat.String() }

// earlierEventWait describes the earlier event that blocks a pivot or a step that depends on it, and returns
// a command that shows the details. Both are empty if there is none.
func (x *explainer) earlierEventWait(t sagastore.StepView) (waits, next string) {
	step := x.storedStep(t)
	if step.Rules == nil {
		return "", ""
	}
	earlier, open := x.aggregate.AwaitedEarlierStep(x.stored, step)
	if earlier == nil {
		return "", ""
	}
	cause := "is a pivot"
	if names := x.stored.EarlierDependencies(step); len(names) > 0 {
		cause = "depends on " + strings.Join(names, ", ")
	}
	waits = fmt.Sprintf("%s %s, so the earlier %s event must finish first, and its %s step is %s",
		t.Destination, cause, earlier.EventType, open.Dest, open.State)
	return waits, suggest.Why(earlier.ID.String()).String()
}
