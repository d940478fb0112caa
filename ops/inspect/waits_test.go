package inspect

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/store/sagastore"
)

// undoneSteps returns a do step that was the nth to succeed, and its undo.
func undoneSteps(dest string, n int64, undo saga.StepState, after ...string) []*saga.Step {
	do := doStep(dest, saga.Succeeded, after...)
	do.Seq = n
	return []*saga.Step{do, {Dest: dest, Dir: saga.Undo, State: undo, Seq: n, Rules: do.Rules}}
}

// explainLastStep returns what the last step of the last saga is said to wait for.
func explainLastStep(sagas ...*saga.Saga) string {
	last := sagastore.ViewsOf(aggregateOf(sagas...), testEnv)[len(sagas)-1]
	t := last.Saga.Steps[len(last.Steps)-1]
	return blockerOf(last, *last.FindStep(t.Dest, t.Dir)).describe(t.Dest)
}

func TestExplainer_NamesWhatAStepWaitsFor(t *testing.T) {
	t.Parallel()
	changed := func(steps ...*saga.Step) *saga.Saga {
		return &saga.Saga{EventType: "changed", Kind: saga.Change, State: saga.Running, Steps: steps}
	}
	billing := doStep("billing", saga.Waiting)

	require.Equal(t, "billing waits for inventory", explainLastStep(createSaga(saga.Running,
		doStep("inventory", saga.Calling), doStep("shipping", saga.Succeeded), doStep("fraudCheck", saga.Calling),
		doStep("billing", saga.Waiting, "inventory", "shipping"))))
	require.Equal(t, "billing waits for the earlier placed event to finish at billing",
		explainLastStep(createSaga(saga.Running, doStep("billing", saga.Ready)), changed(doStep("crm", saga.Ready)), changed(billing)))
	require.Equal(t, "billing waits for the earlier placed event to be undone",
		explainLastStep(createSaga(saga.Compensating, undoneSteps("crm", 1, saga.Ready)...), changed(billing)))
	require.Equal(t, "billing waits to see whether the earlier placed event stands",
		explainLastStep(createSaga(saga.Running, doStep("crm", saga.Calling)), createSaga(saga.Running, billing)))
}

// The undo at c is parked too, but retrying the one at b is enough.
func TestExplainer_OmitsUndosThatDoNotBlock(t *testing.T) {
	t.Parallel()
	s := &saga.Saga{State: saga.Compensating}
	s.Steps = append(s.Steps, undoneSteps("c", 3, saga.Parked)...)
	s.Steps = append(s.Steps, undoneSteps("b", 2, saga.Parked, "a")...)
	s.Steps = append(s.Steps, undoneSteps("a", 1, saga.Waiting)...)
	require.Equal(t, "a waits for b", explainLastStep(s))
}
