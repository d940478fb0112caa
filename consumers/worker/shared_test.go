package worker_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ebbline/ebb/internal/store/sagastore"

	"github.com/ebbline/ebb/test/testkit"
	"github.com/stretchr/testify/require"
)

// Two replicas share the destination's slots, and when one stops the other gets them all.
func TestConcurrency_SharedAcrossReplicas(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	b.fakeEndpoint.on(func(ctx context.Context, c sagastore.Claimed, _ int) sagastore.AttemptResult {
		_ = b.fakeEndpoint.block(ctx)
		return b.fakeEndpoint.succeed(c)
	})
	replica := func(name string) func(*settings) {
		return func(c *settings) {
			c.Worker = name
			c.Concurrency = 3
		}
	}
	first := b.start(replica("w1"))
	b.until(func() (bool, string) {
		return b.count("SELECT count(*) FROM ebb.workers") == 1, "the first replica has not joined"
	})
	second := b.start(replica("w2"))
	b.until(func() (bool, string) {
		return b.logged("slots=1 total=3")*b.logged("slots=2 total=3") > 0, "the replicas have not rebalanced"
	})
	b.createOrders(1, 12)
	b.until(func() (bool, string) {
		n, _ := b.fakeEndpoint.inFlight()
		return n == 3 && b.count("SELECT count(*) FROM ebb.events") == 12, fmt.Sprintf("%d in flight", n)
	})
	b.fakeEndpoint.unblock()
	b.awaitCompleted(12)
	_, limit := b.fakeEndpoint.inFlight()
	require.Equal(t, 3, limit)
	second.end()
	b.until(func() (bool, string) { return b.logged("slots=3 total=3") >= 1, "the first replica has not taken over" })
	first.end()
	require.Zero(t, b.count("SELECT count(*) FROM ebb.workers"))
}

// In a rolling deployment, the new replica must not take the slots of the calls that the old one is still finishing.
func TestConcurrency_IsKeptWhileAReplicaDrains(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	b.fakeEndpoint.on(func(ctx context.Context, c sagastore.Claimed, _ int) sagastore.AttemptResult {
		_ = b.fakeEndpoint.block(ctx)
		return b.fakeEndpoint.succeed(c)
	})
	replica := func(name string) func(*settings) {
		return func(c *settings) {
			c.Worker = name
			c.Concurrency = 1
			c.Grace = time.Hour
		}
	}
	old := b.start(replica("w1"))
	b.createOrders(1, 4)
	b.until(func() (bool, string) {
		n, _ := b.fakeEndpoint.inFlight()
		return n == 1, "the old replica has made no call"
	})
	old.stop()
	b.start(replica("w2"))

	// A process takes free slots by its second heartbeat.
	seen := map[time.Time]bool{}
	b.until(func() (bool, string) {
		var at time.Time
		err := b.pool.QueryRow(t.Context(), "SELECT seen_at FROM ebb.workers WHERE id LIKE 'w2 %'").Scan(&at)
		if err != nil {
			return false, err.Error()
		}
		seen[at] = true
		return len(seen) > 4, "the new replica has sent too few heartbeats"
	})
	_, most := b.fakeEndpoint.inFlight()
	require.Equal(t, 1, most)

	b.fakeEndpoint.unblock()
	old.end()
	b.awaitCompleted(4)
}
