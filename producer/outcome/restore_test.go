package outcome_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/producer/order"
	"github.com/ebbline/ebb/test/testkit"
)

// backUp copies the orders and the offsets, and returns a function that restores them in place.
func (b *bundle) backUp() (restore func()) {
	b.Helper()
	_, err := b.pool.Exec(b.Context(), `CREATE TABLE saved_orders AS TABLE orders.orders;
		CREATE TABLE saved_offsets AS TABLE orders.outcome_offsets`)
	require.NoError(b.T, err)
	return func() {
		_, err := b.pool.Exec(b.Context(), `TRUNCATE orders.orders, orders.outcome_offsets;
			INSERT INTO orders.orders OVERRIDING SYSTEM VALUE TABLE saved_orders;
			INSERT INTO orders.outcome_offsets TABLE saved_offsets`)
		require.NoError(b.T, err)
	}
}

func TestRun_RereadsOutcomesAfterRestore(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	o := b.create()
	restore := b.backUp()
	b.send(o, order.SagaCompleted, 1)
	stop := b.start(b.config())
	b.waitCommitted()
	stop()

	restore()
	require.Equal(t, order.StatusPending, b.status(o.ID))
	b.start(b.config())

	b.waitFor(o.ID, order.StatusConfirmed)
}

func TestRun_RereadsOutcomesAfterRestoreWhileRunning(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	o := b.create()
	b.send(o, order.SagaResumed, 1)
	b.start(b.config())
	b.waitCommitted()
	restore := b.backUp()
	b.send(o, order.SagaCompleted, 2)
	b.waitCommitted()

	restore()
	b.produce(o.Number(), string(order.SagaCompleted), []byte("a later record, whose offset must not be stored yet"))

	b.waitFor(o.ID, order.StatusConfirmed)
}

func TestRun_IgnoresOffsetsThatTopicDoesNotHave(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for name, change := range map[string]string{
		"recreated": "topic_id = gen_random_uuid()", "rolled back": "next_offset = next_offset + 1",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			b.send(b.create(), order.SagaCompleted, 1)
			stop := b.start(b.config())
			b.waitCommitted()
			stop()
			_, err := b.pool.Exec(t.Context(), "UPDATE orders.outcome_offsets SET "+change)
			require.NoError(t, err)

			b.start(b.config())

			b.waitSeen(order.Stale, 1)
		})
	}
}
