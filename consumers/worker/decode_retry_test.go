package worker_test

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// Orders wait while the schema registry is unavailable, rejects the credentials or is missing a
// schema. When it recovers, they resume automatically in event order.
func TestG10_WaitsForSchemaRegistry(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for name, status := range map[string]int{
		"no response": 0, "503": http.StatusServiceUnavailable, "401": http.StatusUnauthorized, "schema lost": http.StatusNotFound,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, func(d *sagastore.Destination) { d.EventTypes = append(d.EventTypes, "OrderStatusUpdated") })
			b.kafka.Fail(status)
			run := b.start(func(c *settings) { c.Decoder = b.kafka.NewCodec() })
			b.createOrders(1, 3)
			for order := range int64(3) {
				b.kafka.Event(stream.EventID(order+11),
					2, stream.OrderStatusUpdated{OrderID: order + 1, OldStatus: "A", NewStatus: "B", At: time.Now().UTC()}, order+1)
			}
			b.until(func() (bool, string) {
				n := b.count("SELECT count(*) FROM ebb.steps WHERE reason LIKE 'failed to decode event: schema%' AND epoch > 1")
				return n == 3, fmt.Sprintf("%d steps retried", n)
			})
			require.Equal(t, 6, b.count("SELECT count(*) FROM ebb.events WHERE body IS NULL"))
			require.Zero(t, b.fakeEndpoint.count())
			b.kafka.Restore()
			b.awaitCompleted(6)
			require.Zero(t, b.count("SELECT count(*) FROM ebb.dead_letters"))

			b.kafka.Fail(status) // cached schemas need no registry
			b.createOrders(4, 5)
			b.awaitCompleted(8)
			run.end()
			require.Equal(t, 8, b.fakeEndpoint.count())
			seen := map[string]string{}
			for _, c := range b.fakeEndpoint.all() {
				require.NotEqual(t, "OrderStatusUpdated", seen[c.Aggregate.ID], "calls follow event order")
				seen[c.Aggregate.ID] = c.EventType
				require.Contains(t, string(c.EventBody), `"orderId":`+c.Aggregate.ID)
			}
		})
	}
}

// A step whose schema remains missing parks with that reason and blocks later events of its order.
// A manual retry parks it again immediately if the schema is still missing, and otherwise sends
// everything in order.
func TestMissingSchema_ParksUntilRetried(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	b.kafka.Fail(http.StatusNotFound)
	run := b.start(func(c *settings) { c.Decoder = b.kafka.NewCodec() })
	b.createOrders(1, 1)
	tried := func(epoch int) func() (bool, string) {
		return func() (bool, string) {
			s := b.step(1)
			return s.Epoch >= epoch, fmt.Sprintf("%+v", s)
		}
	}
	b.until(func() (bool, string) { return b.count("SELECT count(*) FROM ebb.steps") == 1, "not read" })
	b.until(tried(2))
	parked := func() (bool, string) {
		s := b.step(1)
		return s.State == saga.Parked.String(), fmt.Sprintf("%+v", s)
	}
	b.until(func() (bool, string) {
		// Repeat the update, because an attempt in progress writes back the timestamp it read.
		_, err := b.pool.Exec(t.Context(), "UPDATE ebb.steps SET first_attempt_at = first_attempt_at - interval '1 hour' WHERE state = 'READY'")
		require.NoError(t, err)
		return parked()
	})
	require.Regexp(t, "failed to decode event: schema ID [0-9]+ is not in the registry", b.step(1).Reason)

	retry := func() {
		t.Helper()
		id, err := saga.ParseID(stream.EventID(1))
		require.NoError(t, err)
		selected := sagastore.SelectedStep{Saga: id, Dest: destination, Dir: saga.Do, Epoch: int64(b.step(1).Epoch)}
		require.NoError(t, b.store.Operator.RetryAll(t.Context(), []sagastore.SelectedStep{selected}, nil, 1,
			sagastore.Action{Who: "anna", Reason: "test"},
			func(_ context.Context, _ pgx.Tx, results []sagastore.Released) error { return results[0].Err }))
	}
	epoch := b.step(1).Epoch
	retry()
	b.until(tried(epoch + 1))
	b.until(parked)
	require.Equal(t, epoch+1, b.step(1).Epoch, "it was tried once")
	b.kafka.Restore()
	retry()
	b.awaitCompleted(1)
	run.end()
	require.Equal(t, 1, b.fakeEndpoint.count())
}
