package inspect

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/saga"
)

func doStep(dest string, state saga.StepState, after ...string) *saga.Step {
	return &saga.Step{Dest: dest, Dir: saga.Do, State: state, Rules: &saga.Rules{After: after}}
}

// undoneSteps returns a do step that was the nth to succeed, and its undo.
func undoneSteps(dest string, n int64, undo saga.StepState, after ...string) []*saga.Step {
	do := doStep(dest, saga.Succeeded, after...)
	do.Seq = n
	return []*saga.Step{do, {Dest: dest, Dir: saga.Undo, State: undo, Seq: n, Rules: do.Rules}}
}

// explainLastStep returns what the last step of the last saga is said to wait for.
func explainLastStep(sagas ...*saga.Saga) string {
	for i, s := range sagas {
		s.Version = int64(i + 1)
	}
	last := sagas[len(sagas)-1]
	t := last.Steps[len(last.Steps)-1]
	x := explainer{aggregate: &saga.Aggregate{Sagas: sagas}, stored: last}
	return x.blockerOf(step(t.Dest, t.Dir.String(), t.State.String(), t.Seq)).describe(t.Dest)
}

func TestExplainer_NamesWhatAStepWaitsFor(t *testing.T) {
	t.Parallel()
	placed := func(state saga.State, steps ...*saga.Step) *saga.Saga {
		return &saga.Saga{EventType: "placed", Kind: saga.Create, State: state, Steps: steps}
	}
	changed := func(steps ...*saga.Step) *saga.Saga {
		return &saga.Saga{EventType: "changed", Kind: saga.Change, State: saga.Running, Steps: steps}
	}
	billing := doStep("billing", saga.Waiting)

	require.Equal(t, "billing waits for inventory", explainLastStep(placed(saga.Running,
		doStep("inventory", saga.Calling), doStep("shipping", saga.Succeeded), doStep("fraudCheck", saga.Calling),
		doStep("billing", saga.Waiting, "inventory", "shipping"))))
	require.Equal(t, "billing waits for the earlier placed event to finish at billing",
		explainLastStep(placed(saga.Running, doStep("billing", saga.Ready)), changed(doStep("crm", saga.Ready)), changed(billing)))
	require.Equal(t, "billing waits for the earlier placed event to be undone",
		explainLastStep(placed(saga.Compensating, undoneSteps("crm", 1, saga.Ready)...), changed(billing)))
	require.Equal(t, "billing waits to see whether the earlier placed event stands",
		explainLastStep(placed(saga.Running, doStep("crm", saga.Calling)), placed(saga.Running, billing)))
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
