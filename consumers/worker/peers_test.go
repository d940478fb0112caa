package worker_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
	"github.com/ebbline/ebb/test/testkit/stream"
)

const rareSteps = "SELECT count(*) FROM ebb.steps WHERE destination = 'rare' AND state = 'SUCCEEDED'"

// A destination that subscribes to no event of a busy topic still stores its offsets, and receives its
// own event when one arrives.
func TestConsumer_DeliversRareEventBesideBusyPeer(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	b.addRareDestination()
	defer b.startPeers("a")()

	const orders = 20
	for order := int64(1); order <= orders; order++ {
		b.kafka.Created(order)
		b.awaitCompleted(int(order))
	}
	b.publishUpdate(1)
	b.kafka.Created(orders + 1)
	b.awaitCompleted(orders + 2)
	require.Equal(t, 1, b.count(rareSteps))
	b.until(func() (bool, string) {
		read := b.count("SELECT coalesce(sum(next_offset), 0) FROM ebb.offsets WHERE consumer_group = 'ebb.rare'")
		return read == orders+2, "the offsets lag"
	})
}

// With two replicas, a resting consumer's peer may read other partitions than it does.
func TestConsumer_DeliversRareEventsAcrossRebalances(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	b.addRareDestination()
	var orders int64
	deliverBatch := func() {
		first := orders + 1
		orders += 10
		b.createOrders(first, orders)
		b.awaitCompleted(int(2*orders - 10))
		for order := first; order <= orders; order++ {
			b.publishUpdate(order)
		}
		b.awaitCompleted(int(2 * orders))
	}

	stopFirst := b.startPeers("a")
	defer stopFirst()
	deliverBatch()
	defer b.startPeers("b")()
	deliverBatch()
	b.until(func() (bool, string) { return b.kafka.Members("ebb.rare") == 2, "the second replica has not joined" })
	deliverBatch()
	stopFirst()
	deliverBatch()
	require.EqualValues(t, orders, b.count(rareSteps))
	require.EqualValues(t, 2*orders, b.fakeEndpoint.count())
}

// addRareDestination registers the destination "rare" for status updates, beside one that receives every order.
func (b *fixture) addRareDestination() {
	b.t.Helper()
	rules := saga.Rules{Idempotency: saga.SameResponse, MaxAttempts: 4, MaxElapsed: time.Hour}
	_, err := storetest.Replace(b.t.Context(), b.store, []sagastore.Destination{
		{Name: destination, Hash: "v2", Source: []byte("billing"), Aggregate: "order", EventTypes: []string{"OrderCreated"}, Rules: rules},
		{Name: "rare", Hash: "v1", Source: []byte("rare"), Aggregate: "order", EventTypes: []string{"OrderStatusUpdated"}, Rules: rules},
	})
	require.NoError(b.t, err)
}

// startPeers runs the consumers of both destinations in one process. stop may be called more than once.
func (b *fixture) startPeers(replica string) (stop func()) {
	b.t.Helper()
	set := b.settings()
	set.Worker = replica
	process := worker.NewProcess(set.ProcessConfig)
	ctx, cancel := context.WithCancel(b.t.Context())
	stopProcess := process.Start(ctx)
	var consumers sync.WaitGroup
	for _, name := range []string{destination, "rare"} {
		set.Name = name
		c, err := worker.NewConsumer(worker.ConsumerConfig{Process: process, Destination: set.Destination, Decoder: b.kafka.Codec})
		require.NoError(b.t, err)
		consumers.Go(func() { assert.NoError(b.t, c.Run(ctx)) })
	}
	return sync.OnceFunc(func() {
		cancel()
		consumers.Wait()
		stopProcess()
	})
}

// publishUpdate publishes an OrderStatusUpdated event for an order.
func (b *fixture) publishUpdate(order int64) {
	b.t.Helper()
	b.kafka.Event(stream.EventID(1000+order), 2, stream.OrderStatusUpdated{OrderID: order, At: time.Now()}, order)
}
