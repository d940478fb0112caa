package bulk

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

func TestReplay_CountsADelayFromTheEvent(t *testing.T) {
	t.Parallel()
	e := flowtest.Start(t, mailProject)
	const placed = "{ event: placed, " + mailSent + " }"
	e.Play("old", wording.Completed, placed, "{ wait: 10d }")
	e.Play("canceled", wording.Completed, placed)
	e.Play("recent", wording.Completed, placed, "{ wait: 2d }")
	e.Apply(flowtest.Files{"consumers/survey.yaml": "{ destination: survey, on: placed, delay: 7d, handler: go, undo: none }"})

	filter := inspect.Filter{Destination: "survey", Since: dryrun.StartTime}
	plan, err := Preview(t.Context(), e.StatusConfig, Selection{Action: Replay, Filter: filter}, 0, noBackfill)
	require.NoError(t, err)
	_, err = Start(t.Context(), e.Pool, plan.ID, by)
	require.NoError(t, err)
	runner := New(Config{Env: e.Env, Store: e.Store})
	runUntilIdle(t, runner)

	e.Play("old", wording.Completed, "{ wait: 1s, calls: [survey] }")
	for range plan.Items { // the operation is paced
		runUntilIdle(t, runner)
		e.Play("old", wording.Completed, "{ wait: 1s }")
	}
	e.Play("canceled", wording.Undone, "{ event: canceled }")
	e.Play("recent", wording.Waiting, "{ wait: 119h }")
	e.Play("recent", wording.Completed, "{ wait: 1h, calls: [survey] }")
}

func TestRedo_ListsCallOfSleepingOrderAsSkipped(t *testing.T) {
	t.Parallel()
	e := flowtest.Start(t, mailProject)
	e.Apply(flowtest.Files{
		"consumers/card.yaml":   "{ destination: card, on: placed, handler: go }",
		"consumers/survey.yaml": "{ destination: survey, on: placed, delay: 7d, handler: go, undo: none }",
	})
	e.Play("asleep", wording.Waiting, "{ event: placed, "+strings.Replace(mailSent, "[", "[card, ", 1)+" }")

	filter := inspect.Filter{Destination: "card", Since: dryrun.StartTime}
	plan, err := Preview(t.Context(), e.StatusConfig, Selection{Action: Redo, Filter: filter}, 0, noBackfill)
	require.NoError(t, err)
	require.Equal(t, []PlannedSteps{{Destination: "card", Effect: Skip, Reason: saga.ErrNotSucceeded.Error(), Steps: 1}}, plan.Steps)
}
