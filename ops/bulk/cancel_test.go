package bulk

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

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
	customer := Selection{Action: Cancel, Customer: "c-1"}
	plan := b.plan(customer)
	require.Equal(t, []PlannedSteps{{Destination: "billing", Effect: Undo, Steps: 30}}, plan.Steps)
	require.Equal(t, []Total{{Orders: 30, Currency: "USD", Amount: "297.00"}}, plan.Totals)
	require.Len(t, plan.Undone, 30)
	require.Equal(t, UndoneOrder{"order", "1", []string{"refund 9.90 USD (TXN-1)"}}, plan.Undone[0])

	id, err := b.start(customer, 0)
	require.NoError(t, err)
	b.killed("bulk.cancel.sent=kill@3")
	b.run()
	o := b.await(id, finished)
	require.Equal(t, []int{29, 1}, []int{o.Succeeded, o.Skipped})
	skipped, err := Items(t.Context(), b.pool, id, "SKIPPED", 10)
	require.NoError(t, err)
	require.Equal(t, []string{"3", "order 3 is SHIPPED"}, []string{skipped[0].Order, skipped[0].Reason})
	require.Equal(t, 29, b.count("SELECT count(*) FROM ebb.sagas WHERE state = 'COMPENSATED'"))
	_, calls := b.called()
	require.Equal(t, 60+29, calls, "nothing is undone twice")
}

func TestCancel_StopsWhenUndoIsRejected(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.completed(40, reject)
	id, err := b.start(Selection{Action: Cancel, Until: time.Now()}, 0)
	require.NoError(t, err)
	b.run()
	o := b.await(id, finished)
	require.Equal(t, Stopped, o.State)
	require.Equal(t, []int{3, 37}, []int{o.Failed, o.Skipped})
	require.Contains(t, o.Note, "undo rejected: status 422")
}

func TestCancel_IncludesUnreadOrders(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for i := 1; i <= 2; i++ {
		b.count(`INSERT INTO orders.orders (customer_id, total_amount, amount_scale, currency, shipping_type, created_event)
			VALUES ('c-1', 9.90, 2, 'USD', 'domestic', $1) RETURNING id`, [16]byte(eventID(i)))
	}
	require.Equal(t, []Total{{Orders: 2, Currency: "USD", Amount: "19.80"}}, b.plan(Selection{Action: Cancel, Customer: "c-1"}).Totals)
	for _, s := range []Selection{
		{Customer: "c-2"}, {Destination: "billing"}, {Cause: "timeout"}, {From: time.Now().Add(time.Hour)}, {Until: time.Unix(1, 0)},
	} {
		s.Action = Cancel
		require.Zero(t, b.plan(s).Items, s)
	}

	id, err := b.start(Selection{Action: Cancel, ID: "1"}, 0)
	require.NoError(t, err)
	b.run()
	b.await(id, finished)
	canceled, err := Items(t.Context(), b.pool, id, "SUCCEEDED", 10)
	require.NoError(t, err)
	require.Len(t, canceled, 1)
	require.Equal(t, "1", canceled[0].Order)

	b.read("billing", 1, 3)
	charges := b.claim("billing", saga.Do, sagastore.Prepared{Content: []byte("charge")}).Claimed
	require.Len(t, charges, 1)
	require.Equal(t, eventID(2), charges[0].Saga)
}
