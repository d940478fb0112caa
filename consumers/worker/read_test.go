package worker_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

func TestConsumer_ReadsFactsFromAvro(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	b.start()
	b.kafka.Created(1)
	b.awaitCompleted(1)

	var facts string
	require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT concat_ws(' ', amount, currency, customer) FROM ebb.events").Scan(&facts))
	require.Equal(t, "10.50 USD customer-1", facts)
}

// G2: the group's committed offset never exceeds the stored offset, and every record below it is in
// the saga store, regardless of its call's outcome.
func TestG02_CommitsOffsetAfterStore(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	const orders = 40
	b.fakeEndpoint.on(func(ctx context.Context, c sagastore.Claimed, _ int) sagastore.AttemptResult {
		if c.Aggregate.ID == "5" && b.fakeEndpoint.block(ctx) != nil {
			return sagastore.AttemptResult{Result: saga.Result{Outcome: saga.OutcomeUnknown, Reason: "interrupted"}}
		}
		return b.fakeEndpoint.succeed(c)
	})
	run := b.start(func(c *settings) {
		c.Kafka.Options = append(c.Kafka.Options, kgo.AutoCommitInterval(100_000_000))
	})
	b.createOrders(1, orders)
	ends := b.endOffsets()
	b.until(func() (bool, string) {
		all := true
		for p, end := range ends {
			committed := b.kafka.Committed(group, testkit.TopicOrder, p)
			next := b.storedOffset(p)
			require.LessOrEqual(t, committed, next)
			all = all && committed == end
		}
		return all, "not committed"
	})
	// All offsets are committed. Order 5 has not completed, but it is in the saga store.
	b.awaitCompleted(orders - 1)
	require.Equal(t, "CALLING", b.step(5).State)
	require.Equal(t, orders, b.count("SELECT count(*) FROM ebb.events"))
	b.fakeEndpoint.unblock()
	b.awaitCompleted(orders)
	run.end()
	require.Equal(t, orders, b.fakeEndpoint.count())
}

// G2, G11: resetting, deleting or advancing the group's offsets neither repeats a call nor skips a
// record.
func TestG11_IgnoresGroupOffsetChanges(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	move := func(b *fixture, at int64) {
		var o kadm.Offsets
		for p := range b.endOffsets() {
			o.Add(kadm.Offset{Topic: testkit.TopicOrder, Partition: p, At: at, LeaderEpoch: -1})
		}
		require.NoError(b.t, b.kafka.Admin.CommitAllOffsets(b.t.Context(), group, o))
	}
	for name, change := range map[string]func(b *fixture){
		"reset": func(b *fixture) { move(b, 0) },
		"ahead": func(b *fixture) { move(b, 1_000) },
		"deleted": func(b *fixture) {
			got, err := b.kafka.Admin.DeleteGroups(b.t.Context(), group)
			require.NoError(b.t, err)
			require.NoError(b.t, got.Error())
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			run := b.start()
			b.createOrders(1, 10)
			b.awaitCompleted(10)
			run.end()
			change(b)
			run = b.start()
			b.createOrders(11, 13)
			b.awaitCompleted(13)
			run.end()
			require.Equal(t, 13, b.fakeEndpoint.count())
			require.Equal(t, 13, b.count("SELECT count(*) FROM ebb.outbox WHERE type = 'SagaCompleted'"))
		})
	}
}

func TestG02_ExitsOnRecreatedOrTruncatedTopic(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	t.Run("recreated", func(t *testing.T) {
		t.Parallel()
		b := setup(t)
		run := b.start()
		b.createOrders(1, 3)
		b.awaitCompleted(3)
		run.end()
		_, err := b.kafka.Admin.DeleteTopics(t.Context(), testkit.TopicOrder)
		require.NoError(t, err)
		b.kafka.Client.PurgeTopicsFromClient(testkit.TopicOrder)
		_, err = b.kafka.Admin.CreateTopic(t.Context(), 2, 1, nil, testkit.TopicOrder)
		require.NoError(t, err)
		err = testkit.Receive(t, b.start().done, "the consumer to exit")
		require.ErrorIs(t, err, groupconsumer.ErrTopicRecreated)
		require.ErrorContains(t, err, "ebb recover")
	})
	t.Run("shorter", func(t *testing.T) {
		t.Parallel()
		b := setup(t)
		run := b.start()
		b.createOrders(1, 3)
		b.awaitCompleted(3)
		run.end()
		_, err := b.pool.Exec(t.Context(), "UPDATE ebb.offsets SET next_offset = 500")
		require.NoError(t, err)
		require.ErrorIs(t, testkit.Receive(t, b.start().done, "the consumer to exit"), groupconsumer.ErrBeyondEnd)
	})
}

// Consumption pauses while too many steps are due, so that lag stays visible in Kafka.
func TestConsumer_AppliesBackpressure(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setupOn(t, 1)
	b.fakeEndpoint.on(func(ctx context.Context, c sagastore.Claimed, _ int) sagastore.AttemptResult {
		_ = b.fakeEndpoint.block(ctx)
		return b.fakeEndpoint.succeed(c)
	})
	run := b.start(func(c *settings) {
		c.Concurrency = 4
		c.MaxDue = 3
	})
	orders := int64(0)
	b.until(func() (bool, string) {
		orders++
		b.createOrders(orders, orders)
		lag := orders - max(b.storedOffset(0), 0)
		return lag >= 50, fmt.Sprintf("%d orders, lag %d", orders, lag)
	})
	require.Equal(t, 1, b.kafka.Members(group), "a paused consumer stays in the group")
	b.until(func() (bool, string) {
		return b.count("SELECT count(*) FROM ebb.backpressure WHERE until > now()") == 1, "backpressure is not reported"
	})
	require.Zero(t, b.sagas(saga.Completed))
	b.fakeEndpoint.unblock()
	b.awaitCompleted(int(orders))
	run.end()
	require.Equal(t, int(orders), b.fakeEndpoint.count())
}

// An aggregate with a long queue delays only itself.
func TestConsumer_ReadsPastQueuedAggregate(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const queued, others = 300, 20
	b := setupOn(t, 1, func(d *sagastore.Destination) { d.EventTypes = append(d.EventTypes, "OrderStatusUpdated") })
	b.fakeEndpoint.on(func(ctx context.Context, c sagastore.Claimed, _ int) sagastore.AttemptResult {
		if c.Aggregate.ID == "1" {
			_ = b.fakeEndpoint.block(ctx)
		}
		return b.fakeEndpoint.succeed(c)
	})
	run := b.start()
	for n := range int64(queued) {
		event := stream.OrderStatusUpdated{OrderID: 1, OldStatus: "A", NewStatus: "B", At: time.Now()}
		b.kafka.Event(stream.EventID(1000+n), n+1, event, 1)
	}
	b.createOrders(2, others+1)
	b.awaitCompleted(others)
	b.fakeEndpoint.unblock()
	b.awaitCompleted(queued + others)
	run.end()
}
