package bulk

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

func TestPlan_LeavesOutAnOrderWhoseCancelAwaitsADecision(t *testing.T) {
	t.Parallel()
	r := newPayShop(t, flowtest.Files{
		"consumers/ship.yaml": "{ destination: ship, on: shipped, handler: go, pivot: event, on_rejected: park }",
	})
	for _, order := range []string{"1", "2"} {
		r.Play(order, wording.NeedsAction, "{ event: placed, "+charged+" }", "{ event: shipped, calls: [{ destination: ship, result: parked }] }")
	}
	r.Play("1", wording.NeedsAction, "{ event: canceled, calls: [] }")
	r.Apply(flowtest.Files{"consumers/card.yaml": cardFile})

	for _, s := range []Selection{
		{Action: Retry, Filter: inspect.Filter{Destination: "ship", Step: inspect.StepParked}},
		{Action: Replay, Filter: inspect.Filter{Destination: "card", Since: dryrun.StartTime}},
	} {
		plan := r.plan(s)
		require.Len(t, plan.items, 1)
		require.Equal(t, "2", plan.items[0].AggregateID)
		require.Contains(t, plan.Steps, PlannedSteps{Destination: s.Destination, Effect: Skip, Reason: reasonUndecidedCancel, Steps: 1})

		s.ID = "order/1"
		require.Equal(t, 1, r.plan(s).Items)
	}
}

func TestRetry_NamesAnUndeliveredCancel(t *testing.T) {
	t.Parallel()
	r := newPayShop(t, flowtest.Files{
		"sources/order.yaml": `{ aggregate: order, topic: orders, created_by: placed, canceled_by: canceled,
  unique_by: { placed: once, shipped: id, canceled: once } }`,
	})
	r.Play("1", wording.NeedsAction,
		"{ event: placed, payload: { card: a }, calls: [{ destination: pay, response: { status: 402 }, result: rejected }] }",
		"{ event: canceled }", "{ event: placed, payload: { card: b }, calls: [] }", "{ event: canceled }")

	why, err := inspect.Why(t.Context(), r.StatusConfig, "order/1")
	require.NoError(t, err)
	require.Contains(t, why.Next.Choice.Question, "undelivered cancel")

	plan := r.plan(Selection{Action: Retry, Filter: inspect.Filter{ID: r.latestSaga().ID.String()}})
	require.Equal(t, 1, plan.Items)
	require.Len(t, plan.LaterEvents, 1)
	require.Contains(t, plan.LaterEvents[0].Effect, "undelivered cancel")
	require.Equal(t, []string{"order/1"}, plan.LaterEvents[0].Aggregates)
}

func TestRetry_PrintsTheSagaIDOnlyForANamedOrder(t *testing.T) {
	t.Parallel()
	r := newPayShop(t, nil)
	r.placeAfterCancel("1")
	id := r.latestSaga().ID.String()

	require.ErrorContains(t, r.plan(Selection{Action: Retry, Filter: inspect.Filter{ID: "order/1"}}).Blocked(), id)
	require.NotContains(t, r.plan(Selection{Action: Retry, Filter: parkedAtPay}).Steps[0].Reason, id)
}
