package worker_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
	"github.com/ebbline/ebb/test/testkit/stream"
)

func TestConsumer_ProgressesWhenEveryEventExceedsBudget(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	b.createOrders(1, 12)
	var claimed atomic.Int64
	b.fakeEndpoint.on(func(_ context.Context, c sagastore.Claimed, _ int) sagastore.AttemptResult {
		claimed.Add(int64(b.count("SELECT count(*) FROM ebb.steps WHERE state = 'CALLING'")))
		return b.fakeEndpoint.succeed(c)
	})
	run := b.start(func(s *settings) { s.MemoryBudget = 1 })
	b.awaitCompleted(12)
	run.end()
	require.EqualValues(t, 12, claimed.Load(), "each call must be the only claim")
}

type countingDecoder struct {
	inbox.Decoder
	calls atomic.Int64
}

func (d *countingDecoder) Decode(ctx context.Context, payload []byte) (schemas.Decoded, error) {
	d.calls.Add(1)
	return d.Decoder.Decode(ctx, payload)
}

func TestConsumer_DecodesOnlySubscribedEvents(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setupOn(t, 1)
	decoder := &countingDecoder{Decoder: b.kafka.Codec}
	for n := range int64(10) {
		unsubscribed := stream.OrderStatusUpdated{OrderID: 100 + n, At: time.Now()}
		b.kafka.Event(stream.EventID(100+n), 2, unsubscribed, 100+n)
	}
	b.createOrders(1, 1)
	run := b.start(func(s *settings) { s.Decoder = decoder })
	b.awaitCompleted(1)
	require.EqualValues(t, 11, b.storedOffset(0))
	require.EqualValues(t, 1, decoder.calls.Load())

	// Another process subscribes the destination, so the consumer's cached versions are stale.
	other, err := sagastore.Open(sagastore.Config{Env: testkit.Env(b.pool), Encoder: b.kafka.Codec})
	require.NoError(t, err)
	first, err := other.Definitions.VersionOf(t.Context(), destination, 1)
	require.NoError(t, err)
	next := first.Destination
	next.Hash = "v2"
	next.EventTypes = []string{"OrderCreated", "OrderStatusUpdated"}
	_, err = storetest.Replace(t.Context(), other, []sagastore.Destination{next})
	require.NoError(t, err)
	shipped := stream.OrderStatusUpdated{OrderID: 1, OldStatus: "CONFIRMED", NewStatus: "SHIPPED", At: time.Now()}
	b.kafka.Event(stream.EventID(2), 2, shipped, 1)
	b.awaitCompleted(2)
	run.end()
	require.EqualValues(t, 2, decoder.calls.Load())
	require.Zero(t, b.logged("failed to process records"))
}

// largeResponse is a tenth of the budget for claims in withSmallBudget.
const largeResponse = 300 << 10

func withSmallBudget(s *settings) { s.MemoryBudget = 8 << 20 }

func TestConsumer_CountsResponsesInBudget(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	b.fakeEndpoint.on(func(_ context.Context, c sagastore.Claimed, _ int) sagastore.AttemptResult {
		assert.LessOrEqual(t, b.count("SELECT count(*) FROM ebb.steps WHERE state = 'CALLING'"), 10)
		result := b.fakeEndpoint.succeed(c)
		result.Exchange.Body = make([]byte, largeResponse)
		return result
	})
	run := b.start(withSmallBudget, func(s *settings) { s.Concurrency = 40 })
	b.createOrders(1, 1)
	b.awaitCompleted(1)
	b.createOrders(2, 40)
	b.awaitCompleted(40)
	run.end()
}

// Steps that were claimed ahead while responses were small must not all be sent once they have grown.
func TestClaimAhead_ReleasesClaimsWhenResponsesGrow(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	run := b.start(withSmallBudget, func(s *settings) {
		s.Concurrency = 1
		s.ClaimAhead = time.Hour
		s.LeaseMargin = 2 * time.Hour
	})
	b.createOrders(1, 1)
	b.awaitCompleted(1)
	b.fakeEndpoint.on(func(ctx context.Context, c sagastore.Claimed, _ int) sagastore.AttemptResult {
		_ = b.fakeEndpoint.block(ctx)
		result := b.fakeEndpoint.succeed(c)
		result.Exchange.Body = make([]byte, largeResponse)
		return result
	})
	b.createOrders(2, 41)
	b.until(func() (bool, string) {
		claimed := b.count("SELECT count(*) FROM ebb.steps WHERE state = 'CALLING'")
		return claimed == 40, fmt.Sprintf("%d claimed", claimed)
	})

	b.fakeEndpoint.unblock()
	b.awaitCompleted(41)
	run.end()
	require.NotZero(t, b.count("SELECT count(*) FROM ebb.steps WHERE epoch > 1"), "some were released")
	require.Equal(t, 41, b.fakeEndpoint.count(), "each was sent once")
}
