package worker_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// disablePolling effectively disables polling, so that any progress must come from a wakeup.
func disablePolling(c *settings) { c.PollInterval = time.Hour }

// A delayed retry runs when it is due, without polling.
func TestDispatcher_WakesForDueRetry(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	b.fakeEndpoint.on(func(_ context.Context, c sagastore.Claimed, _ int) sagastore.AttemptResult {
		if c.Epoch < 4 {
			return sagastore.AttemptResult{
				Result:   saga.Result{Outcome: saga.OutcomeRetry, Reason: "status 429", RetryAfter: 30 * time.Millisecond},
				Exchange: sagastore.Exchange{Sent: true, Status: 429},
			}
		}
		return b.fakeEndpoint.succeed(c)
	})
	run := b.start(disablePolling)
	b.createOrders(1, 3)
	b.awaitCompleted(3)
	run.end()
	require.Equal(t, 12, b.fakeEndpoint.count())
}

// Steps that another process makes due are discovered through NOTIFY, even after the listening
// connection drops, or by polling if there is no listener.
func TestDispatcher_FindsWorkFromOtherProcesses(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for name, tc := range map[string]struct {
		listens, cut bool
		config       func(*settings)
	}{
		"notified":              {true, false, disablePolling},
		"listener disconnected": {true, true, disablePolling},
		"no listener":           {false, false, func(c *settings) { c.PollInterval = 20 * time.Millisecond }},
		"polling fallback":      {true, true, func(c *settings) { c.PollInterval = 20 * time.Millisecond }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			other, err := sagastore.Open(sagastore.Config{Env: testkit.Env(b.pool), Encoder: b.kafka.Codec})
			require.NoError(t, err)
			if tc.listens {
				ctx, stop := context.WithCancel(context.Background())
				var both sync.WaitGroup
				both.Go(func() { b.store.Workers.Listen(ctx) })
				both.Go(func() { other.Workers.Listen(ctx) })
				t.Cleanup(func() { stop(); both.Wait() })
			}
			b.fakeEndpoint.on(func(context.Context, sagastore.Claimed, int) sagastore.AttemptResult {
				return sagastore.AttemptResult{
					Result:   saga.Result{Outcome: saga.OutcomeUnmatched, Reason: "status 422"},
					Exchange: sagastore.Exchange{Sent: true, Status: 422},
				}
			})
			run := b.start(tc.config)
			b.createOrders(1, 1)
			b.until(func() (bool, string) {
				return b.count("SELECT count(*) FROM ebb.steps WHERE state = 'PARKED'") == 1, "not parked"
			})
			b.fakeEndpoint.on(nil)
			if tc.listens {
				const listening = "FROM pg_stat_activity WHERE datname = current_database() AND query LIKE 'LISTEN %'"
				b.until(func() (bool, string) { return b.count("SELECT count(*) "+listening) == 2, "fewer than two listeners" })
				if tc.cut {
					require.Equal(t, 2, b.count("SELECT count(pg_terminate_backend(pid)) "+listening))
				}
			}
			id, err := saga.ParseID(stream.EventID(1))
			require.NoError(t, err)
			parked := []sagastore.SelectedStep{{Saga: id, Dest: destination, Dir: saga.Do, Epoch: 1}}
			require.NoError(t, other.Operator.RetryAll(t.Context(), parked, nil, 1, sagastore.Action{Who: "ops", Reason: "fixed"},
				func(_ context.Context, _ pgx.Tx, results []sagastore.Released) error { return results[0].Err }))
			b.awaitCompleted(1)
			run.end()
			require.Equal(t, 2, b.fakeEndpoint.count())
		})
	}
}
