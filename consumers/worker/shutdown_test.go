package worker_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// G10: shutdown is not a failure. Calls have the grace period to finish, no new calls start, and
// the consumer leaves the group. Interrupted calls are released without counting as attempts, and
// are in doubt only if they were sent.
func TestG10_ShutsDownGracefully(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	entered := make(chan string, 3)
	b.fakeEndpoint.on(func(ctx context.Context, c sagastore.Claimed, _ int) sagastore.AttemptResult {
		entered <- c.Aggregate.ID
		switch c.Aggregate.ID {
		case "1": // finishes within the grace period
			if b.fakeEndpoint.block(ctx) == nil {
				return b.fakeEndpoint.succeed(c)
			}
		case "2": // interrupted after sending
			<-ctx.Done()
			return sagastore.AttemptResult{
				Result:   saga.Result{Outcome: saga.OutcomeUnknown, Reason: ctx.Err().Error()},
				Exchange: sagastore.Exchange{Sent: true},
			}
		default: // interrupted before sending
			<-ctx.Done()
		}
		return sagastore.AttemptResult{Result: saga.Result{Outcome: saga.OutcomeNotSent, Reason: ctx.Err().Error()}, Fault: true}
	})
	run := b.start(func(c *settings) { c.Grace = 5 * time.Second })
	b.createOrders(1, 3)
	for range 3 {
		testkit.Receive(t, entered, "three calls")
	}
	run.stop()
	b.until(func() (bool, string) {
		return b.kafka.Members(group) == 0, "the consumer must leave the group promptly"
	})
	b.createOrders(4, 4) // not consumed during shutdown
	b.fakeEndpoint.unblock()
	require.NoError(t, testkit.Receive(t, run.done, "the consumer to exit"))

	require.Equal(t, step{State: "SUCCEEDED", Attempt: 1, Epoch: 1}, b.step(1))
	require.Equal(t, step{State: "READY", Reason: "interrupted by shutdown", Epoch: 1, Maybe: true}, b.step(2))
	require.Equal(t, step{State: "READY", Reason: "postponed by its worker", Epoch: 1}, b.step(3))
	require.Equal(t, 3, b.count("SELECT count(*) FROM ebb.sagas"))
	require.Equal(t, 3, b.fakeEndpoint.count())
	require.Zero(t, b.count("SELECT count(*) FROM ebb.outbox WHERE type <> ALL ('{DestinationRegistered,StepSucceeded,SagaCompleted}')"))
	require.Zero(t, b.count("SELECT count(*) FROM ebb.steps WHERE state = 'CALLING'"))

	b.fakeEndpoint.on(nil)
	run = b.start()
	b.awaitCompleted(4)
	run.end()
	keys := map[string]int{}
	for _, c := range b.fakeEndpoint.all() {
		keys[c.Key]++
	}
	require.Len(t, keys, 4)
	require.Equal(t, 6, b.fakeEndpoint.count())
}

func TestShutdown_LetsCallsUseTheirTimeoutByDefault(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	entered := make(chan struct{}, 1)
	b.fakeEndpoint.on(func(ctx context.Context, c sagastore.Claimed, _ int) sagastore.AttemptResult {
		entered <- struct{}{}
		if !sleep.For(ctx, 11*time.Second) { // longer than a shutdown waits for the database
			return sagastore.AttemptResult{Result: saga.Result{Outcome: saga.OutcomeUnknown}, Exchange: sagastore.Exchange{Sent: true}}
		}
		return b.fakeEndpoint.succeed(c)
	})
	run := b.start(func(c *settings) {
		c.Grace = 0
		c.Timeout = time.Minute
	})
	b.createOrders(1, 1)
	testkit.Receive(t, entered, "the call")
	run.end()
	require.Equal(t, step{State: "SUCCEEDED", Attempt: 1, Epoch: 1}, b.step(1))
}

// A pending retry is only a database row, so shutdown does not wait for it.
func TestShutdown_DoesNotWaitForRetries(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	b.fakeEndpoint.on(func(context.Context, sagastore.Claimed, int) sagastore.AttemptResult {
		return sagastore.AttemptResult{
			Result:   saga.Result{Outcome: saga.OutcomeRetry, Reason: "status 429", RetryAfter: 300 * time.Hour},
			Exchange: sagastore.Exchange{Sent: true, Status: 429},
		}
	})
	run := b.start()
	b.createOrders(1, 1)
	b.until(func() (bool, string) {
		return b.count("SELECT count(*) FROM ebb.steps WHERE state = 'READY' AND epoch = 1") == 1, "not tried"
	})
	run.end()
	require.Equal(t, 1, b.fakeEndpoint.count())
}

// A database outage must not block shutdown. Steps with unstored results are recovered when their
// leases expire.
func TestShutdown_DuringDatabaseOutage(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	run := b.start(func(c *settings) { c.Grace = 50 * time.Millisecond })
	b.createOrders(1, 1)
	b.awaitCompleted(1)
	b.pool.Close()
	run.stop()
	require.NoError(t, testkit.Receive(t, run.done, "the consumer to exit"))
}

func TestConsumer_RejectsUnregisteredDestination(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	err := testkit.Receive(t, b.start(func(c *settings) { c.Name = "biling" }).done, "the consumer to exit")
	require.ErrorIs(t, err, sagastore.ErrUnknownVersion)
	require.ErrorContains(t, err, "ebb apply")
}

// A batch size of one follows the same protocol.
func TestBatchOfOne(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	run := b.start(func(c *settings) { c.Batch = 1 })
	b.createOrders(1, 20)
	b.awaitCompleted(20)
	run.end()
	require.Equal(t, 20, b.fakeEndpoint.count())
	require.Equal(t, 20, b.count("SELECT count(*) FROM ebb.calls WHERE settled"))
}

func TestConcurrency_BoundsCallsInFlight(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	b.fakeEndpoint.on(func(ctx context.Context, c sagastore.Claimed, _ int) sagastore.AttemptResult {
		_ = b.fakeEndpoint.block(ctx)
		return b.fakeEndpoint.succeed(c)
	})
	run := b.start(func(c *settings) { c.Concurrency = 3 })
	b.createOrders(1, 12)
	b.until(func() (bool, string) {
		now, _ := b.fakeEndpoint.inFlight()
		return now == 3, fmt.Sprintf("%d in flight", now)
	})
	b.until(func() (bool, string) { return b.count("SELECT count(*) FROM ebb.events") == 12, "not read" })
	b.fakeEndpoint.unblock()
	b.awaitCompleted(12)
	run.end()
	_, limit := b.fakeEndpoint.inFlight()
	require.Equal(t, 3, limit)
}

// The rate limit covers both claim loops. The token bucket allows an initial burst and then one
// call per interval. Both loops may count the same burst, in which case later calls are delayed to
// make up for it.
func TestRateLimit_BoundsClaims(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	const every, burst, orders = 10 * time.Millisecond, 4, 40
	run := b.start(func(c *settings) {
		c.RateInterval = every
		c.RateBurst = burst
	})
	b.createOrders(1, orders)
	b.awaitCompleted(orders)
	run.end()
	calls := b.fakeEndpoint.all()
	slices.SortFunc(calls, func(x, y sagastore.Claimed) int { return x.Deadline.Compare(y.Deadline) }) // claim order
	first := calls[0].Deadline
	last := calls[orders-1].Deadline
	require.GreaterOrEqual(t, int(last.Sub(first)/every), orders-2*burst-1)
}

// G11: when a dead worker's lease expires, its step is assumed sent and is reclaimed with the same
// key.
func TestG11_ReclaimsExpiredLease(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	run := b.start()
	b.createOrders(1, 1)
	b.awaitCompleted(1)
	run.end()
	// The next order is claimed by a worker that never reports a result.
	records := []sagastore.Record{{
		Position: sagastore.Position{Topic: testkit.TopicOrder, Partition: 1, Offset: 1000},
		Event: &sagastore.Event{
			ID: saga.ID{15: 9}, Type: "OrderCreated", Aggregate: sagastore.Key{Type: "order", ID: "9"}, Version: 1,
			Payload: []byte("{}"), Body: []byte("{}"),
		},
	}}
	got, err := b.store.Inbox.Ingest(t.Context(), sagastore.Poll{
		Reader: sagastore.Reader{Name: "other", Destination: destination}, Records: records,
		Claim: sagastore.ClaimRequest{
			Destination: destination, Direction: saga.Do, Worker: "dead", Limit: 1, Lease: 50 * time.Millisecond, Prepare: b.fakeEndpoint.Prepare,
		},
	})
	require.NoError(t, err)
	require.Len(t, got[0].Claimed, 1)
	run = b.start(func(c *settings) {
		c.Timeout = time.Second
		c.LeaseMargin = time.Second
	})
	b.awaitCompleted(2)
	run.end()
	takenOver := b.fakeEndpoint.all()[1]
	require.Equal(t, got[0].Claimed[0].Key, takenOver.Key)
	require.Greater(t, takenOver.Epoch, int64(1))
	require.True(t, takenOver.InDoubt)
}
