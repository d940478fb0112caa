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
	"github.com/ebbline/ebb/test/testkit/storetest"
)

func captureWhen(condition string) flowtest.Files {
	return flowtest.Files{
		"consumers/capture.yaml": "{ destination: capture, on: shipped, when: " + condition + ", handler: go, on_rejected: park }",
	}
}

// afterWrongCondition returns a shop whose condition has skipped the captures of orders 2 and 3, and has been corrected.
// An operator has given up on the capture of order 1. Order 4 was captured, and its event was written twice.
func afterWrongCondition(t *testing.T) replayer {
	files := captureWhen("true")
	files["sources/order.yaml"] = shippingSource
	files["consumers/card.yaml"] = cardFile
	r := newReplayer(t, files)
	r.Play("1", wording.NeedsAction, "{ event: shipped, calls: [{ destination: capture, result: rejected }] }")
	r.skip("capture")
	r.Apply(captureWhen("has(event.typo)"))
	r.Play("2", wording.Completed, "{ event: shipped, calls: [] }")
	r.Play("3", wording.Completed, "{ event: shipped, calls: [] }")
	r.Apply(captureWhen("true"))
	r.Play("4", wording.Completed, "{ event: shipped, calls: [capture] }", "{ event: shipped, calls: [] }")
	return r
}

// requireListed requires that the lists of sagas and of orders both show exactly these orders.
func (r replayer) requireListed(f inspect.Filter, want ...string) {
	r.t.Helper()
	sagas, err := inspect.ListSagas(r.t.Context(), r.StatusConfig, f, saga.ID{}, 10)
	require.NoError(r.t, err)
	var ofSagas []string
	for _, s := range sagas {
		ofSagas = append(ofSagas, s.Aggregate.Key)
	}
	require.ElementsMatch(r.t, want, ofSagas)

	orders, err := inspect.List(r.t.Context(), r.StatusConfig, inspect.ListFilter{Filter: f, Limit: 10})
	require.NoError(r.t, err)
	var ofOrders []string
	for _, order := range orders {
		ofOrders = append(ofOrders, order.ID)
	}
	require.ElementsMatch(r.t, want, ofOrders)
}

const skippedCaptures = "its condition skipped the call, and a replay does not test it again; " +
	"see `ebb saga list --destination capture --step SKIPPED`"

func TestReplay_SaysThatAConditionSkippedCalls(t *testing.T) {
	t.Parallel()
	r := afterWrongCondition(t)
	plan := r.preview("capture")
	require.Equal(t, []PlannedSteps{
		{Destination: "capture", Effect: AlreadyDone, Steps: 2},
		{Destination: "capture", Effect: Skip, Reason: skippedCaptures, Steps: 2},
	}, plan.Steps)
	require.Zero(t, plan.Items)

	one, err := NewPlan(t.Context(), r.StatusConfig, Selection{Action: Replay, Filter: inspect.Filter{ID: "2", Destination: "capture"}}, 0)
	require.NoError(t, err)
	require.ErrorContains(t, one.Require(), skippedCaptures)
}

func TestReplay_NamesTheFormerDestinationOfSkippedCalls(t *testing.T) {
	t.Parallel()
	r := afterWrongCondition(t)
	old, err := r.Store.Inbox.Latest(t.Context(), "capture")
	require.NoError(t, err)
	renamed := old.Destination
	renamed.Name = "collect"
	renamed.FormerNames = []string{"capture"}
	_, err = storetest.Add(t.Context(), r.Store, []sagastore.Destination{renamed})
	require.NoError(t, err)
	require.Contains(t, r.preview("collect").Steps, PlannedSteps{Destination: "capture", Effect: Skip, Reason: skippedCaptures, Steps: 2})
}

func TestStepSkipped_ListsOnlyWhatAConditionSkipped(t *testing.T) {
	t.Parallel()
	r := afterWrongCondition(t)
	r.Apply(flowtest.Files{"consumers/gift.yaml": "{ destination: gift, on: shipped, when: has(event.gift), handler: go, on_rejected: park }"})
	r.Play("5", wording.Completed, "{ event: shipped, calls: [capture] }")

	r.requireListed(inspect.Filter{Step: "skipped"}, "2", "3", "5")
	r.requireListed(inspect.Filter{Step: inspect.StepSkipped, Destination: "capture"}, "2", "3")
	r.requireListed(inspect.Filter{Step: inspect.StepSkipped, Destination: "capture", Since: dryrun.StartTime}, "2", "3")
	r.requireListed(inspect.Filter{Step: inspect.StepSkipped, Destination: "capture", Status: wording.Completed}, "2", "3")
	r.requireListed(inspect.Filter{Step: inspect.StepSkipped, Direction: "undo"})
	r.requireListed(inspect.Filter{Step: inspect.StepSkipped, Code: saga.ReasonRejected})
}

// An action that ignored the filter would apply to every parked step of the destination.
func TestStepSkipped_IsRefusedByActionsOnSteps(t *testing.T) {
	t.Parallel()
	skipped := inspect.Filter{Step: inspect.StepSkipped, Destination: "capture"}
	for _, action := range []Action{Retry, Resolve, Compensate, Replay, Resend, Redo} {
		require.ErrorIs(t, Selection{Action: action, Filter: skipped}.checkFilters(), ErrInvalid, action)
	}
	require.True(t, Cancel.Accepts(skipped))
}
