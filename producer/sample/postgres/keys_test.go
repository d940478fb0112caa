package postgres_test

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/producer/sample/order"
	"github.com/ebbline/ebb/test/testkit"
)

func keyed(key, content string) order.Request {
	return order.Request{
		Key: key, Hash: sha256.Sum256([]byte(content)),
		Respond: func(o order.Order) order.Response {
			return order.Response{Status: 201, Body: fmt.Appendf(nil, "{\"id\":%d,\"at\":%q}\n\x00\xff", o.ID, time.Now())}
		},
	}
}

func TestIdempotency_ReplaysOriginalResponse(t *testing.T) {
	t.Parallel()
	b := setup(t)
	first, err := b.store.Create(t.Context(), newOrder(t), keyed("k1", "a"))
	require.NoError(t, err)
	require.False(t, first.Replayed)
	for range 3 {
		again, err := b.store.Create(t.Context(), newOrder(t), keyed("k1", "a"))
		require.NoError(t, err)
		require.True(t, again.Replayed)
		require.False(t, again.Changed)
		require.Equal(t, first.Response, again.Response)
	}
	_, err = b.store.Create(t.Context(), newOrder(t), keyed("k1", "b"))
	require.ErrorIs(t, err, order.ErrKeyReused)
	_, err = b.store.Cancel(t.Context(), first.Order.ID, "x", keyed("k1", "cancel"))
	require.ErrorIs(t, err, order.ErrKeyReused)
	require.Equal(t, 1, b.count(t, "orders.orders"))
	require.Equal(t, 1, b.count(t, "orders.outbox"))
}

func TestIdempotency_ReplaysCommands(t *testing.T) {
	t.Parallel()
	b := setup(t)
	o := b.create(t)
	first, err := b.store.Cancel(t.Context(), o.ID, "x", keyed("k", "cancel"))
	require.NoError(t, err)
	b.applyOutcome(t, o.ID, order.SagaCompensated)
	again, err := b.store.Cancel(t.Context(), o.ID, "x", keyed("k", "cancel"))
	require.NoError(t, err)
	require.True(t, again.Replayed)
	require.Equal(t, first.Response, again.Response)
}

func TestIdempotency_RejectedRequestReleasesKey(t *testing.T) {
	t.Parallel()
	b := setup(t)
	o := b.create(t)
	_, err := b.store.UpdateStatus(t.Context(), o.ID, order.StatusShipped, keyed("k", "ship"))
	require.Error(t, err)
	b.applyOutcome(t, o.ID, order.SagaCompleted)
	result, err := b.store.UpdateStatus(t.Context(), o.ID, order.StatusShipped, keyed("k", "ship"))
	require.NoError(t, err)
	require.True(t, result.Changed)
}

func TestIdempotency_ConcurrentCreates(t *testing.T) {
	t.Parallel()
	b := setup(t)
	var (
		results [8]order.Result
		errs    [8]error
	)
	testkit.Concurrently(t, len(results), func(i int) {
		results[i], errs[i] = b.store.Create(t.Context(), newOrder(t), keyed("same", "a"))
	})
	require.NoError(t, errors.Join(errs[:]...))
	created := 0
	for _, r := range results {
		if !r.Replayed {
			created++
		}
		require.Equal(t, results[0].Response, r.Response)
	}
	require.Equal(t, 1, created)
	require.Equal(t, 1, b.count(t, "orders.orders"))
	require.Equal(t, 1, b.count(t, "orders.outbox"))
}

// This test holds the first request's transaction open until the second request blocks on it, and
// then commits or rolls back the first.
func TestIdempotency_WaitsForInFlightRequest(t *testing.T) {
	t.Parallel()
	for _, firstFails := range []bool{false, true} {
		t.Run(fmt.Sprint("first fails: ", firstFails), func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			inside := make(chan struct{})
			proceed := make(chan struct{})
			var calls atomic.Int32
			request := keyed("k", "a")
			respond := request.Respond
			request.Respond = func(o order.Order) order.Response {
				if calls.Add(1) == 1 {
					close(inside)
					<-proceed
					if firstFails {
						// Force a rollback with a response that cannot be stored.
						return order.Response{Status: 1 << 40}
					}
				}
				return respond(o)
			}
			var (
				group               sync.WaitGroup
				first, second       order.Result
				firstErr, secondErr error
			)
			group.Go(func() { first, firstErr = b.store.Create(t.Context(), newOrder(t), request) })
			testkit.Receive(t, inside, "the first call")
			group.Go(func() { second, secondErr = b.store.Create(t.Context(), newOrder(t), request) })
			waitForLockWaiter(t, b.pool)
			close(proceed)
			testkit.Wait(t, &group, "both calls")
			require.NoError(t, secondErr)
			require.Equal(t, 1, b.count(t, "orders.orders"))
			if firstFails {
				require.Error(t, firstErr)
				require.False(t, second.Replayed)
				return
			}
			require.NoError(t, firstErr)
			require.True(t, second.Replayed)
			require.Equal(t, first.Response, second.Response)
		})
	}
}

func waitForLockWaiter(t *testing.T, pool *pgxpool.Pool) {
	t.Helper()
	testkit.Eventually(t, func() (bool, string) {
		var waiting int
		err := pool.QueryRow(t.Context(),
			`SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`).Scan(&waiting)
		return err == nil && waiting == 1, fmt.Sprintf("%d wait for a lock, error %v", waiting, err)
	})
}

func TestMaintain_PurgesOnlyExpiredKeys(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for i := range 4 {
		_, err := b.store.Create(t.Context(), newOrder(t), keyed(fmt.Sprint("k", i), "a"))
		require.NoError(t, err)
	}
	_, err := b.pool.Exec(t.Context(), `UPDATE orders.request_keys SET created_at = created_at - interval '6 days' WHERE key = 'k1';
		UPDATE orders.request_keys SET created_at = created_at - interval '8 days' WHERE key IN ('k2', 'k3')`)
	require.NoError(t, err)
	require.NoError(t, b.store.Maintain(t.Context()))
	require.Equal(t, 2, b.count(t, "orders.request_keys"))
}
