package bulk

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// loseRefunds confirms the charges of orders 1 to n, compensates them and leaves each refund parked
// in doubt.
func (b *bundle) loseRefunds(n int) {
	b.Helper()
	charged := sagastore.Resolution{UndoMode: saga.UndoPinned, Undo: refund("TXN-1")}
	for order := 1; order <= n; order++ {
		require.NoError(b, b.store.Operator.ResolveHappened(b.Context(), eventID(order), "billing", saga.Do, charged, by))
		require.NoError(b, b.store.Operator.CompensateSaga(b.Context(), eventID(order), by))
	}
	_, err := b.store.Compensations.Sweep(b.Context(), 0, 100)
	require.NoError(b, err)
	var results []sagastore.AttemptResult
	for _, c := range b.claim("billing", saga.Undo, sagastore.Prepared{}).Claimed {
		timeout := saga.Result{Outcome: saga.OutcomeUnknown, Reason: "timeout"}
		results = append(results, sagastore.AttemptResult{Claimed: c, Worker: "w", Result: timeout, Exchange: sagastore.Exchange{Sent: true}})
	}
	require.Len(b, results, n)
	_, err = b.store.Steps.Record(b.Context(), results)
	require.NoError(b, err)
}

// A preview runs before the operator has given a reason, so it must not depend on one.
func TestResolve_AppliesEveryPreviewedResolution(t *testing.T) {
	t.Parallel()
	for _, dir := range []saga.Direction{saga.Do, saga.Undo} {
		t.Run(dir.String(), func(t *testing.T) {
			t.Parallel()
			requests := []resolve.Request{
				{Action: explain.Happened, WithoutResponse: dir == saga.Do},
				{Action: explain.Manual, Reference: "ticket 7", WithoutResponse: dir == saga.Do},
				{Action: explain.NotHappened},
				{Action: explain.Rejected},
				{Action: explain.Skip},
			}
			b := setupInDoubt(t, 2*len(requests))
			if dir == saga.Undo {
				b.loseRefunds(2 * len(requests))
			}
			for i, request := range requests {
				one := Decision{Saga: eventID(2*i + 1), Request: request}
				one.Destination = "billing"
				one.Direction = dir.String()
				plan, err := one.Preview(t.Context(), b.config())
				require.NoError(t, err, request.Action)
				require.NotContains(t, fmt.Sprint(plan.Steps), ": "+dryRunAction.Reason)
				require.NoError(t, one.Apply(t.Context(), b.config(), plan.ID, by), request.Action)

				plan = b.preview(Selection{
					Action: Resolve, Filter: inspect.Filter{ID: eventID(2*i + 2).String(), Direction: dir.String()}, Resolution: request,
				})
				id, err := Start(t.Context(), b.pool, plan.ID, by)
				require.NoError(t, err, request.Action)
				stop := b.run()
				b.await(id, func(o Operation) bool { return o.Pending == 0 })
				stop()
				skipped, err := Items(t.Context(), b.pool, id, "SKIPPED", 0, 1)
				require.NoError(t, err)
				require.Empty(t, skipped, request.Action)
			}
		})
	}
}

func TestSkip_SelectsUnsentCallsOfRemovedDestination(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.apply("billing", "shipping")
	b.read("billing", 1, 7)

	// The call of order 1 is in doubt, and that of order 2 is in flight. Those of orders 3 and 4 are due. Shipping has not
	// read orders 5 and 6.
	b.read("shipping", 1, 2)
	lost := sagastore.AttemptResult{
		Claimed: b.claim("shipping", saga.Do, sagastore.Prepared{Content: []byte("ship")}).Claimed[0], Worker: "w",
		Result: saga.Result{Outcome: saga.OutcomeUnknown, InDoubt: true}, Exchange: sagastore.Exchange{Sent: true},
	}
	b.read("shipping", 2, 3)
	require.Len(t, b.claim("shipping", saga.Do, sagastore.Prepared{Content: []byte("ship")}).Claimed, 1)
	_, err := b.store.Steps.Record(t.Context(), []sagastore.AttemptResult{lost})
	require.NoError(t, err)
	b.read("shipping", 3, 5)

	selection := func(action explain.Action, filter inspect.Filter) Selection {
		return Selection{Action: Resolve, Resolution: resolve.Request{Action: action}, Filter: filter}
	}
	shipping := inspect.Filter{Destination: "shipping"}
	require.Zero(t, b.plan(selection(explain.Skip, shipping)).Items, "the destination is active")

	b.apply("billing")
	require.Zero(t, b.plan(selection(explain.Skip, inspect.Filter{Source: "order"})).Items, "the filter does not name it")
	require.Zero(t, b.plan(selection(explain.Skip, inspect.Filter{Destination: "shipping", Step: inspect.StepParked})).Items)
	require.Zero(t, b.plan(selection(explain.Rejected, shipping)).Items)

	b.run()
	const skipped = "SELECT count(*) FROM ebb.steps t JOIN ebb.sagas s ON s.id = t.saga_id WHERE t.state = 'SKIPPED' AND s.aggregate_id > '2'"
	for _, action := range []explain.Action{explain.Skip, explain.NotNeeded} {
		id, err := b.start(selection(action, shipping), 0)
		require.NoError(t, err, action)
		done := b.await(id, finished)
		require.EqualValues(t, 4, done.Items, action)
		require.EqualValues(t, 4, done.Succeeded, action)
		require.Equal(t, 4, b.count(skipped), action)
	}
	require.Zero(t, b.count("SELECT count(*) FROM ebb.sagas WHERE lacks_call"))
}
