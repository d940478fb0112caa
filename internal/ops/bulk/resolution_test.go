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
