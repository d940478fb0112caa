package worker_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/saga"
)

// G5, G12: calls in flight continue during a rebalance under either protocol. A step with an
// expired lease is retried with the same key, and the late result is accepted or rejected without
// creating a duplicate row.
func TestG05_CallsSurviveRebalance(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for name, balancer := range map[string]kgo.GroupBalancer{"cooperative": kgo.CooperativeStickyBalancer(), "eager": kgo.RangeBalancer()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			// Block the first attempt of orders 1 to 5. Orders 4 and 5 will outlive their leases.
			frozen := map[string]bool{"4": true, "5": true}
			b.fakeEndpoint.on(func(ctx context.Context, c sagastore.Claimed, _ int) sagastore.AttemptResult {
				if c.Epoch == 1 && c.Aggregate.ID <= "5" && len(c.Aggregate.ID) == 1 {
					_ = b.fakeEndpoint.block(context.WithoutCancel(ctx))
				}
				return b.fakeEndpoint.succeed(c)
			})
			with := func(name string) func(c *settings) {
				return func(c *settings) {
					c.Worker = name
					c.Concurrency = 5
					c.Kafka.Options = append(c.Kafka.Options, kgo.Balancers(balancer))
					c.Timeout = time.Minute
					c.LeaseMargin = time.Minute // leases are expired manually
				}
			}
			a := b.start(with("a"))
			b.createOrders(1, 5)
			b.until(func() (bool, string) {
				now, _ := b.fakeEndpoint.inFlight()
				return now == 5, fmt.Sprintf("%d in flight", now)
			})
			other := b.start(with("b"))
			b.until(func() (bool, string) { return b.kafka.Members(group) == 2, "not joined" })
			b.createOrders(6, 30)
			b.awaitCompleted(25)
			_, err := b.pool.Exec(t.Context(), `UPDATE ebb.steps SET lease_until = clock_timestamp() - interval '1 s'
				WHERE state = 'CALLING' AND saga_id IN (SELECT id FROM ebb.sagas WHERE aggregate_id IN ('4', '5'))`)
			require.NoError(t, err)
			lost, err := b.store.Steps.Expire(t.Context(), destination, saga.Do, 10, time.Minute)
			require.NoError(t, err)
			require.Len(t, lost, len(frozen))
			b.awaitCompleted(27) // b takes over, since a has no free slots
			b.fakeEndpoint.unblock()
			b.awaitCompleted(30)
			b.until(func() (bool, string) {
				n := b.count("SELECT count(*) FROM ebb.calls WHERE outcome = 'SUCCEEDED'")
				return n == 32, fmt.Sprintf("%d results", n)
			})
			a.end()
			other.end()

			require.Equal(t, 30, b.fakeEndpoint.done())
			require.Equal(t, 32, b.fakeEndpoint.count())
			require.Equal(t, 30, b.count("SELECT count(*) FROM ebb.steps"))
			require.Equal(t, 30, b.count("SELECT count(*) FROM ebb.calls WHERE settled"))
			require.Equal(t, 30, b.count("SELECT count(*) FROM ebb.outbox WHERE type = 'SagaCompleted'"))
			require.Equal(t, 30, b.count("SELECT count(*) FROM ebb.outbox WHERE type = 'StepSucceeded'"))
			for p, end := range b.endOffsets() {
				require.Equal(t, end, b.storedOffset(p))
				require.LessOrEqual(t, b.kafka.Committed(group, testkit.TopicOrder, p), end)
			}
		})
	}
}
