package bulk

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// completed creates orders 1 to n and has billing charge them. The function then supplies all later
// responses.
func (b *bundle) completed(n int, then func(int) saga.Result) {
	b.Helper()
	b.parked(n)
	b.serve(func(before int) saga.Result {
		if before < n {
			return succeed(0)
		}
		return then(0)
	})
	stop := b.run()
	b.await(b.retry(Selection{}), finished)
	stop()
	require.Equal(b, n, b.count("SELECT count(*) FROM ebb.sagas WHERE state = 'COMPLETED'"))
}

func TestCancel_ManyOrders(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.completed(60, succeed)
	customer := Selection{Action: Cancel, Filter: inspect.Filter{Customer: "c-1"}}
	plan := b.plan(customer)
	require.Equal(t, []PlannedSteps{{Destination: "billing", Effect: Undo, Steps: 30}}, plan.Steps)
	require.Equal(t, []Total{{Aggregates: 30, Currency: "USD", Amount: "297.00"}}, plan.Totals)
	require.Len(t, undosOf(plan), 30)
	require.Equal(t, []string{"refund 9.90 USD (TXN-1)"}, undosOf(plan)["order/1"])

	id, err := b.start(customer, 0)
	require.NoError(t, err)
	b.count(`WITH purged AS (DELETE FROM ebb.sagas WHERE aggregate_id = '3') DELETE FROM ebb.events WHERE aggregate_id = '3' RETURNING 1`)
	b.killed("bulk.cancel.sent=kill@3")
	b.run()
	o := b.await(id, finished)
	require.Equal(t, []int{29, 1}, []int{o.Succeeded, o.Skipped})
	skipped, err := Items(t.Context(), b.pool, id, "SKIPPED", 0, 10)
	require.NoError(t, err)
	require.Equal(t, "3", skipped[0].AggregateID)
	require.Contains(t, skipped[0].Reason, sagastore.ErrNoSaga.Error())
	require.Equal(t, 29, b.count("SELECT count(*) FROM ebb.sagas WHERE state = 'COMPENSATED'"))
	_, calls := b.called()
	require.Equal(t, 60+29, calls, "nothing is undone twice")
}

func TestCancel_StopsWhenUndoIsRejected(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.completed(40, reject)
	id, err := b.start(Selection{Action: Cancel, Filter: inspect.Filter{Until: time.Now()}}, 0)
	require.NoError(t, err)
	b.run()
	o := b.await(id, finished)
	require.Equal(t, Stopped, o.State)
	require.Equal(t, []int{3, 37}, []int{o.Failed, o.Skipped})
	require.Contains(t, o.Note, "undo rejected: status 422")
}

// undosOf returns a plan's undo requests by aggregate.
func undosOf(plan Plan) map[string][]string {
	undos := map[string][]string{}
	for _, aggregate := range plan.Aggregates {
		if requests := aggregate.Undos(); len(requests) > 0 {
			undos[aggregate.Key().String()] = requests
		}
	}
	return undos
}
