package bulk

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// shopResolver moves the source of orders to the topic shop, and stores a dead letter for each pair of a type and a key.
func (b *bundle) shopResolver(at time.Time, events ...[2]string) DeadLetterResolver {
	b.Helper()
	spec, err := sources.Parse("shop.yaml", []byte(`{aggregate: order, topic: shop, created_by: OrderCreated, canceled_by: Gone,
fields: {id: $.id, type: $.type}}`))
	require.NoError(b, err)
	_, err = b.store.Definitions.RegisterSource(b.Context(), spec)
	require.NoError(b, err)
	for i, e := range events {
		value := fmt.Appendf(nil, `{"id":%d,"type":%q}`, i+1, e[0])
		r := &kgo.Record{Topic: "shop", Offset: int64(i), Key: []byte(e[1]), Value: value, Timestamp: at}
		storetest.SaveDeadLetter(b, b.store, inbox.PositionOf(r), inbox.DeadLetter(r, "header id is missing"))
	}
	return DeadLetterResolver{Env: testkit.Env(b.pool), Store: b.store, Decoder: stream.New(b, 1).Codec}
}

func TestRetryDeadLetters_SendsNoCreateThatTheSameRetryCancels(t *testing.T) {
	t.Parallel()
	b := setup(t)
	_, err := storetest.Replace(t.Context(), b.store, []sagastore.Destination{
		{Name: "billing", Hash: "2", Source: []byte("2"), Aggregate: "order", EventTypes: []string{"OrderCreated"},
			Rules: saga.Rules{Idempotency: saga.Idempotent, MaxAttempts: 4}},
		{Name: "capture", Hash: "2", Source: []byte("2"), Aggregate: "order", EventTypes: []string{"Shipped"},
			Rules: saga.Rules{Idempotency: saga.Idempotent, MaxAttempts: 4, Pivot: true, PivotEvent: true}},
	})
	require.NoError(t, err)
	r := b.shopResolver(time.Now().Add(time.Minute), [][2]string{
		{"OrderCreated", "gone"}, {"OrderCreated", "shipped"}, {"OrderCreated", "kept"}, {"Shipped", "shipped"},
		{"Gone", "gone"}, {"Gone", "shipped"},
	}...)
	plan, err := r.Preview(t.Context(), RetryDeadLetters, inspect.DeadLetterFilter{})
	require.NoError(t, err)

	var charged []string
	work := func(int, int) { // a worker claims whatever is ready between two records
		for _, c := range b.claim("billing", saga.Do, sagastore.Prepared{Content: []byte("charge")}).Claimed {
			charged = append(charged, c.Aggregate.ID)
		}
	}
	r.Progress = work
	results, err := r.Execute(t.Context(), RetryDeadLetters, plan.ID, by)
	require.NoError(t, err)
	require.Zero(t, CountSkipped(CountResults(results)))
	work(0, 0)
	require.ElementsMatch(t, []string{"shipped", "kept"}, charged)
}

func TestRetryDeadLetters_SendsNoAuthorizationAfterItsCapture(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	b := setup(t)
	_, err := storetest.Replace(ctx, b.store, []sagastore.Destination{
		{Name: "billing", Hash: "2", Source: []byte("2"), Aggregate: "order", EventTypes: []string{"OrderCreated"},
			Rules: saga.Rules{MaxAttempts: 4}},
		{Name: "capture", Hash: "2", Source: []byte("2"), Aggregate: "order", EventTypes: []string{"Shipped"},
			Rules: saga.Rules{MaxAttempts: 4, After: []string{"billing"}}},
	})
	require.NoError(t, err)
	r := b.shopResolver(time.Now().Add(time.Minute), [][2]string{{"OrderCreated", "shipped"}, {"Shipped", "shipped"}}...)
	shipment, err := r.Preview(ctx, RetryDeadLetters, inspect.DeadLetterFilter{IDs: []int64{2}})
	require.NoError(t, err)
	_, err = r.Execute(ctx, RetryDeadLetters, shipment.ID, by)
	require.NoError(t, err)

	create, err := r.Preview(ctx, RetryDeadLetters, inspect.DeadLetterFilter{})
	require.NoError(t, err)
	require.Len(t, b.claim("capture", saga.Do, sagastore.Prepared{Content: []byte("capture")}).Claimed, 1)
	results, err := r.Execute(ctx, RetryDeadLetters, create.ID, by)
	require.NoError(t, err)
	require.Contains(t, results[0].Result, "capture runs after it, and has been sent for a later event")
	require.Empty(t, b.claim("billing", saga.Do, sagastore.Prepared{Content: []byte("charge")}).Claimed)
}

func TestRetryDeadLetters_SendsNoAuthorizationWhoseCaptureWasSkipped(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	b := setup(t)
	_, err := storetest.Replace(ctx, b.store, []sagastore.Destination{
		{Name: "billing", Hash: "2", Source: []byte("2"), Aggregate: "order", EventTypes: []string{"OrderCreated"},
			Rules: saga.Rules{MaxAttempts: 4}},
		{Name: "capture", Hash: "2", Source: []byte("2"), Aggregate: "order", EventTypes: []string{"Shipped"},
			Rules: saga.Rules{MaxAttempts: 4, After: []string{"billing"}, Conditional: true, ConditionsRead: []string{"billing"}}},
	})
	require.NoError(t, err)
	r := b.shopResolver(time.Now().Add(time.Minute), [][2]string{
		{"OrderCreated", "shipped"}, {"OrderCreated", "placed"}, {"Shipped", "shipped"},
	}...)
	shipment, err := r.Preview(ctx, RetryDeadLetters, inspect.DeadLetterFilter{IDs: []int64{3}})
	require.NoError(t, err)
	_, err = r.Execute(ctx, RetryDeadLetters, shipment.ID, by)
	require.NoError(t, err)

	// The plan predates the skip, so its execution has to notice that.
	creates, err := r.Preview(ctx, RetryDeadLetters, inspect.DeadLetterFilter{})
	require.NoError(t, err)
	require.Equal(t, 2, creates.Items)
	b.claim("capture", saga.Do, sagastore.Prepared{Outcome: saga.OutcomeSkipped})
	results, err := r.Execute(ctx, RetryDeadLetters, creates.ID, by)
	require.NoError(t, err)
	require.Contains(t, results[0].Result, "the condition of capture reads it")
	require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.dead_letters WHERE resolution = ''"))

	charged := b.claim("billing", saga.Do, sagastore.Prepared{Content: []byte("charge")}).Claimed
	require.Len(t, charged, 1)
	require.Equal(t, "placed", charged[0].Aggregate.ID)
}

func TestRetryDeadLetters_LeavesEventPastRetentionOpenUntilItIsDismissed(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	b := setup(t)
	r := b.shopResolver(time.Now().Add(-2*sagastore.MinRetention), [2]string{"OrderCreated", "old"})
	purger := sagastore.Purger{Pool: b.pool}
	_, err := purger.AdvanceHorizon(ctx, sagastore.MinRetention)
	require.NoError(t, err)
	countAfterPurge := func() int {
		purger.DeleteExpired(ctx, time.Now().Add(time.Hour), func(table string, _ int64, err error) { require.NoError(t, err, table) })
		return b.count("SELECT count(*) FROM ebb.dead_letters")
	}
	require.Equal(t, 1, countAfterPurge())

	plan, err := r.Preview(ctx, RetryDeadLetters, inspect.DeadLetterFilter{})
	require.NoError(t, err)
	require.Equal(t, []DeadLetterResult{{Topic: "shop", Action: "skip", Result: sagastore.ErrPastRetention.Error(), Records: 1}}, plan.Results)

	require.NoError(t, b.store.DeadLetters.CloseDeadLetter(ctx, 1, "dismissed", by))
	require.Zero(t, countAfterPurge())
}
