package bulk

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

// The void of an old payment must not run unless its replacement exists.
func TestReplay_WaitsForTheCallsThatItRunsAfter(t *testing.T) {
	t.Parallel()
	e := flowtest.Start(t, mailProject)
	e.Play("1", wording.Completed, "{ event: placed, "+mailSent+" }")
	e.Play("1", wording.Completed, "{ wait: 1h }")
	e.Apply(flowtest.Files{
		"consumers/card.yaml": "{ destination: card, on: placed, handler: go }",
		"consumers/void.yaml": "{ destination: void, on: placed, after: card, handler: go, undo: none, on_rejected: park }",
	})
	preview := func(destination string) Plan {
		filter := inspect.Filter{Destination: destination, Since: dryrun.StartTime}
		plan, err := Preview(t.Context(), e.StatusConfig, Selection{Action: Replay, Filter: filter}, 0, noBackfill)
		require.NoError(t, err)
		return plan
	}
	runner := New(Config{Env: e.Env, Store: e.Store})
	replay := func(destination string) {
		_, err := Start(t.Context(), e.Pool, preview(destination).ID, by)
		require.NoError(t, err)
		runUntilIdle(t, runner)
	}

	reason := sagastore.ErrReplayOutOfOrder.Error() + "; first replay it to card"
	require.Equal(t, []PlannedSteps{{Destination: "void", Effect: Skip, Reason: reason, Steps: 1}}, preview("void").Steps)

	replay("card")
	e.Play("1", wording.NeedsAction, "{ wait: 1s, calls: [{ destination: card, result: rejected }] }")
	replay("void")
	sagas, err := e.Store.Views.SagasOf(t.Context(), sagastore.Key{Type: "order", ID: "1"})
	require.NoError(t, err)
	require.NoError(t, e.Store.Operator.Skip(t.Context(), sagas[0].ID, "card", saga.Do, by))
	e.Play("1", wording.NeedsAction, "{ wait: 1s, calls: [] }")

	require.NoError(t, e.Store.Operator.Skip(t.Context(), sagas[0].ID, "void", saga.Do, by))
	e.Play("1", wording.PartlyCompleted, "{ wait: 1s, calls: [] }")
}
