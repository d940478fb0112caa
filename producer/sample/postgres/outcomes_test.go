package postgres_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/producer/sample/order"
	"github.com/ebbline/ebb/producer/sample/postgres"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/orders"
)

func newOutcome(o order.Order, kind order.Trigger, revision int64) order.Outcome {
	return order.Outcome{OrderID: o.ID, SagaID: o.CreatedEvent, Kind: kind, Revision: revision, Reason: "because"}
}

func TestApplyOutcomes_Batch(t *testing.T) {
	t.Parallel()
	b := setup(t)
	first := b.create(t)
	second := b.create(t)
	third := b.create(t)
	canceled, err := b.store.Cancel(t.Context(), third.ID, "x", order.Request{})
	require.NoError(t, err)
	require.True(t, canceled.Changed)
	batch := []order.Outcome{
		newOutcome(second, order.SagaParked, 1),
		newOutcome(first, order.SagaCompleted, 1),
		newOutcome(third, order.SagaCompleted, 1),
		{OrderID: first.ID, SagaID: uuid.NewString(), Kind: order.SagaCompensated, Revision: 9},
		newOutcome(second, order.SagaResumed, 2),
		newOutcome(second, order.SagaParked, 1),
		{OrderID: 999, SagaID: uuid.NewString(), Kind: order.SagaCompleted, Revision: 1},
		newOutcome(third, order.SagaCompensated, 3),
		newOutcome(second, order.SagaCompensated, 3),
		newOutcome(third, order.SagaParked, 4),
	}
	var ended []order.Status
	store := postgres.New(postgres.Config{Pool: b.pool, Encoder: orders.Encoder{},
		OnFinished: func(status order.Status, elapsed time.Duration) {
			require.Positive(t, elapsed)
			ended = append(ended, status)
		}})
	effects, err := store.ApplyOutcomes(t.Context(), batch)
	require.NoError(t, err)
	require.Equal(t, []order.Effect{
		order.Applied, order.Applied, order.Applied, order.OtherSaga, order.Applied,
		order.Stale, order.UnknownOrder, order.Applied, order.Applied, order.Applied,
	}, effects)

	want := map[int64]order.Order{
		first.ID:  {Status: order.StatusConfirmed, SagaRevision: 1},
		second.ID: {Status: order.StatusRejected, SagaRevision: 3},
		third.ID:  {Status: order.StatusCanceled, SagaRevision: 4, Attention: "because"},
	}
	for id, w := range want {
		got, err := b.store.Get(t.Context(), id)
		require.NoError(t, err)
		require.Equal(t, w.Status, got.Status)
		require.Equal(t, w.SagaRevision, got.SagaRevision)
		require.Equal(t, w.Attention, got.Attention)
	}
	require.Equal(t, 4, b.count(t, "orders.outbox"), "outcomes write no event")

	again, err := store.ApplyOutcomes(t.Context(), batch)
	require.NoError(t, err)
	require.ElementsMatch(t, []order.Status{order.StatusConfirmed, order.StatusRejected, order.StatusCanceled},
		ended, "each finished order is reported once")
	for i, effect := range again {
		require.NotEqual(t, order.Applied, effect, "outcome %d", i)
	}
	none, err := b.store.ApplyOutcomes(t.Context(), nil)
	require.NoError(t, err)
	require.Empty(t, none)
}

func TestApplyOutcomes_SanitizesReason(t *testing.T) {
	t.Parallel()
	b := setup(t)
	o := b.create(t)
	parked := newOutcome(o, order.SagaParked, 1)
	parked.Reason = "bad \x00 byte \xff"
	_, err := b.store.ApplyOutcomes(t.Context(), []order.Outcome{parked})
	require.NoError(t, err)
	got, err := b.store.Get(t.Context(), o.ID)
	require.NoError(t, err)
	require.Equal(t, "bad   byte \uFFFD", got.Attention)
}

// TestApplyOutcomes_NoDeadlock applies shuffled batches for the same orders concurrently.
func TestApplyOutcomes_NoDeadlock(t *testing.T) {
	t.Parallel()
	b := setup(t)
	var batch []order.Outcome
	for range 20 {
		batch = append(batch, newOutcome(b.create(t), order.SagaCompleted, 1))
	}
	var (
		errs    [6]error
		applied [6]int
	)
	testkit.Concurrently(t, len(errs), func(i int) {
		mine := append([]order.Outcome(nil), batch...)
		rand.Shuffle(len(mine), func(a, b int) { mine[a], mine[b] = mine[b], mine[a] })
		var effects []order.Effect
		effects, errs[i] = b.store.ApplyOutcomes(t.Context(), mine)
		for _, effect := range effects {
			if effect == order.Applied {
				applied[i]++
			}
		}
	})
	require.NoError(t, errors.Join(errs[:]...))
	total := 0
	for _, n := range applied {
		total += n
	}
	require.Equal(t, 20, total)
}

// An order's event can reach Kafka and produce an outcome before the order is visible to other
// sessions. Synchronous replication makes this window much longer.
func TestApplyOutcomes_WaitsForOrderVisibility(t *testing.T) {
	t.Parallel()
	b := setup(t)
	o := b.create(t)
	creating, err := b.pool.Acquire(t.Context())
	require.NoError(t, err)
	defer creating.Release()
	for _, sql := range []string{
		"CREATE TEMP TABLE unseen AS SELECT * FROM orders.orders", "DELETE FROM orders.orders",
		"BEGIN", "INSERT INTO orders.orders OVERRIDING SYSTEM VALUE SELECT * FROM unseen",
	} {
		_, err := creating.Exec(t.Context(), sql)
		require.NoError(t, err, sql)
	}
	looking := testkit.Pool(t, b.dsn) // separate pool, because pg_stat_activity shows only a session's last query
	applied := make(chan []order.Effect, 1)
	go func() {
		effects, err := b.store.ApplyOutcomes(context.Background(), []order.Outcome{
			{OrderID: o.ID, SagaID: o.CreatedEvent, Kind: order.SagaCompleted, Revision: 1},
			{OrderID: o.ID + 1, SagaID: o.CreatedEvent, Kind: order.SagaCompleted, Revision: 1},
		})
		assert.NoError(t, err)
		applied <- effects
	}()
	testkit.Eventually(t, func() (bool, string) {
		var asking bool
		err := looking.QueryRow(t.Context(), `SELECT EXISTS (SELECT FROM pg_stat_activity
			WHERE datname = current_database() AND pid <> pg_backend_pid() AND query LIKE '%transactionid%ANY%')`).Scan(&asking)
		return asking, fmt.Sprint("no session waits for the order: ", err)
	})
	_, err = creating.Exec(t.Context(), "COMMIT")
	require.NoError(t, err)
	require.Equal(t, []order.Effect{order.Applied, order.UnknownOrder}, testkit.Receive(t, applied, "the outcomes"))
}
