package explain

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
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

func TestExplainer_StepWaitReasons(t *testing.T) {
	t.Parallel()
	later := with(doStep("billing", saga.Ready), func(t *saga.Step) {
		t.Attempt = 2
		t.Failure = saga.Failure{Status: 503, Name: "busy"}
	})
	inDoubt := doStep("billing", saga.Resolving)
	lookedUp := with(inDoubt, func(t *saga.Step) { t.Rules.Lookup = true })
	undoLookedUp := with(undoStep("billing", saga.Resolving), func(t *saga.Step) { t.Rules.UndoLookup = true })
	again := with(doStep("billing", saga.Calling), func(t *saga.Step) { t.Outage = true })
	parked := with(doStep("billing", saga.Parked), func(t *saga.Step) { t.Failure = saga.Failure{Status: 401, Name: "bad_key"} })
	failing := []Stall{{Kind: Failing, Headline: wording.Headline{Title: "API down"}, Destination: "billing"}}
	busy := []Stall{{
		Kind: Behind, Headline: wording.Headline{Title: "Busy"}, Destination: "billing", Steps: 2,
	}}
	noUndo := []Stall{{Kind: Unattended, Destination: "billing", Direction: "undo"}}
	for name, tt := range map[string]struct {
		step   *saga.Step
		stalls []Stall
		want   string
	}{
		"unread":                  {doStep("billing", saga.Expected), busy, "Queued. billing has not read the event yet."},
		"unread during outage":    {doStep("billing", saga.Expected), failing, "API down."},
		"destination busy":        {doStep("billing", saga.Ready), busy, "Busy."},
		"queued":                  {doStep("billing", saga.Ready), nil, "Queued. billing is next."},
		"queued during outage":    {doStep("billing", saga.Ready), failing, "API down."},
		"retry during outage":     {again, failing, "API down."},
		"no compensator":          {doStep("billing", saga.Ready), noUndo, "Queued. billing is next."},
		"next attempt":            {later, nil, "Retrying. billing returned 503 busy."},
		"in flight":               {doStep("billing", saga.Calling), busy, "Calling billing."},
		"in doubt without lookup": {inDoubt, nil, "Retrying. billing has not confirmed the request."},
		"looked up":               {lookedUp, nil, "Checking the outcome. billing has not confirmed the request."},
		"undo looked up":          {undoLookedUp, nil, "Checking the outcome. billing has not confirmed the request."},
		"parked":                  {parked, failing, "Call blocked. billing returned 401 bad_key."},
		"settled":                 {doStep("billing", saga.Succeeded), nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			views := sagastore.ViewsOf(aggregateOf(createSaga(saga.Running, tt.step)), testEnv)
			Surroundings{Stalls: tt.stalls}.Annotate(views)
			require.Equal(t, tt.want, views[0].Steps[0].Waits)
		})
	}
}
