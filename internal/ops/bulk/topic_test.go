package bulk

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// topic returns the order topic after writing create events for orders 1 to n and update events for
// orders 1 to updated.
func (b *bundle) topic(n, updated int) inbox.Topic {
	b.Helper()
	kafka := stream.New(b, 1)
	var records []*kgo.Record
	write := func(id saga.ID, eventType string, version, order int) {
		records = append(records, &kgo.Record{
			Topic: testkit.TopicOrder, Key: []byte(strconv.Itoa(order)), Value: []byte("{}"),
			Headers: append(stream.Headers(id.String(), eventType, int64(version)),
				kgo.RecordHeader{Key: schemas.HeaderRowTime, Value: []byte(time.Now().Format(time.RFC3339Nano))}),
		})
	}
	for i := 1; i <= n; i++ {
		write(eventID(i), "OrderCreated", 1, i)
	}
	for i := 1; i <= updated; i++ {
		write(eventID(1_000_000+i), "OrderStatusUpdated", 2, i)
	}
	kafka.Write(records...)
	client, err := kgo.NewClient(kgo.SeedBrokers(kafka.Brokers...), kgo.KeepControlRecords())
	require.NoError(b, err)
	b.Cleanup(client.Close)
	return inbox.Topic{Env: testkit.Env(b.pool), Client: client, Decoder: kafka.Codec, Store: b.store}
}

// A newly added destination is backfilled from the topic with events that had no subscriber.
// Completed calls are not repeated.
func TestReplay_ReadsUnsubscribedEventsFromTopic(t *testing.T) {
	t.Parallel()
	b := setup(t)
	const n, updated = 30, 10
	p := b.charged(n)
	topic := b.topic(n, updated)
	b.events = []string{"OrderCreated", "OrderStatusUpdated"}
	b.apply("billing", "shipping")
	shipping, err := b.store.Inbox.Latest(t.Context(), "shipping")
	require.NoError(t, err)
	from := time.Now().Add(-time.Hour)
	for _, want := range []int{updated, 0} {
		got, err := topic.Backfill(t.Context(), shipping, from, time.Time{})
		require.NoError(t, err)
		require.Equal(t, want, got, "an event is stored once")
	}
	require.Len(t, p.effects(), n, "nothing is called before the replay")

	s := Selection{Action: Replay, Filter: inspect.Filter{Destination: "shipping", Since: from}}
	require.Equal(t, []PlannedSteps{{Destination: "shipping", Effect: Call, Steps: n + updated}}, b.plan(s).Steps)
	id, err := b.start(s, 0)
	require.NoError(t, err)
	b.run()
	require.Equal(t, n+updated, b.await(id, finished).Succeeded)
	effects := p.effects()
	require.Len(t, effects, n+n+updated)
	for i := 1; i <= updated; i++ {
		require.Equal(t, 1, effects[b.key(eventID(1_000_000+i), "shipping", saga.Do, 1)])
	}
}

// BenchmarkReplay replays a topic of 10,000 completed orders to a destination that already received
// them.
func BenchmarkReplay(t *testing.B) {
	b := setup(t)
	const n = 10_000
	p := &fakeVendor{responses: map[string]string{}}
	b.respond(p.respond)
	for first := 1; first <= n; first += 500 {
		b.read("billing", first, first+500)
	}
	testkit.Eventually(t, func() (bool, string) {
		done := b.count("SELECT count(*) FROM ebb.sagas WHERE state = 'COMPLETED'")
		return done == n, fmt.Sprintf("%d are completed", done)
	})
	topic := b.topic(n, 0)
	billing, err := b.store.Inbox.Latest(t.Context(), "billing")
	require.NoError(t, err)
	t.ResetTimer()
	stored, err := topic.Backfill(t.Context(), billing, time.Time{}, time.Time{})
	require.NoError(t, err)
	_, err = b.start(Selection{Action: Replay, Filter: inspect.Filter{Destination: "billing"}}, 0)
	require.ErrorIs(t, err, ErrEmptyPlan)
	t.Logf("%d orders after %s, %d learned, %d calls", n, t.Elapsed(), stored, len(p.effects())-n)
}

// The history of an existing topic is stored only by a backfill, without the events of other sources
// and those that were canceled. A cancel that was a dead letter can be retried.
func TestBackfill_ReadsHistoryOfExistingTopic(t *testing.T) {
	t.Parallel()
	b := setup(t)
	kafka := stream.New(b, 1)
	_, err := kafka.Admin.CreateTopic(t.Context(), 1, 1, nil, "shop")
	require.NoError(t, err)
	record := func(id int, aggregate, eventType, key string) *kgo.Record {
		value := fmt.Appendf(nil, `{"id":%d,"of":%q,"type":%q}`, id, aggregate, eventType)
		return &kgo.Record{Topic: "shop", Key: []byte(key), Value: value, Timestamp: time.Now().Add(-time.Minute)}
	}
	kafka.Write(record(1, "order", "OrderCreated", "kept"), record(2, "order", "OrderCreated", "gone"), record(3, "order", "Gone", "gone"),
		record(4, "invoice", "OrderCreated", "other"))
	spec, err := sources.Parse("shop.yaml", []byte(`{aggregate: order, topic: shop, created_by: OrderCreated, canceled_by: Gone,
fields: {id: $.id, type: $.type, aggregate: $.of}}`))
	require.NoError(t, err)
	_, err = b.store.Definitions.RegisterSource(t.Context(), spec)
	require.NoError(t, err)
	client, err := kgo.NewClient(kgo.SeedBrokers(kafka.Brokers...), kgo.KeepControlRecords())
	require.NoError(t, err)
	defer client.Close()
	billing, err := b.store.Inbox.Latest(t.Context(), "billing")
	require.NoError(t, err)
	n, err := inbox.Topic{Env: testkit.Env(b.pool), Client: client, Decoder: kafka.Codec, Store: b.store}.
		Backfill(t.Context(), billing, time.Time{}, time.Time{})
	require.NoError(t, err)
	require.Equal(t, 1, n)
	require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.events WHERE aggregate_id = 'kept'"))

	old := record(3, "order", "Gone", "gone")
	fresh := record(5, "order", "Gone", "kept")
	fresh.Offset = 4
	fresh.Timestamp = time.Now().Add(time.Minute)
	for _, r := range []*kgo.Record{old, fresh} {
		storetest.SaveDeadLetter(t, b.store, inbox.PositionOf(r), inbox.DeadLetter(r, "header id is missing"))
	}
	r := DeadLetterResolver{Env: testkit.Env(b.pool), Store: b.store, Decoder: kafka.Codec}
	plan, err := r.Preview(t.Context(), RetryDeadLetters, inspect.DeadLetterFilter{})
	require.NoError(t, err)
	require.Contains(t, plan.Results[0].Result, "run `ebb saga cancel order/gone --reason TEXT`")
	require.Equal(t, "cancels its order", plan.Results[1].Result)
	_, err = r.Execute(t.Context(), RetryDeadLetters, plan.ID, by)
	require.NoError(t, err)
	require.Equal(t, 6, b.count("SELECT sum(version) FROM ebb.cancel_markers"))
}
