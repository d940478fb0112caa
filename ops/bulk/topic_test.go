package bulk

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// topic returns the order topic after writing create events for orders 1 to n and update events for
// orders 1 to updated.
func (b *bundle) topic(n, updated int) Topic {
	b.Helper()
	kafka := stream.New(b, 1)
	var records []*kgo.Record
	write := func(id saga.ID, eventType string, version, order int) {
		records = append(records, &kgo.Record{
			Topic: schemas.TopicOrder, Key: []byte(strconv.Itoa(order)), Value: []byte("{}"),
			Headers: append(stream.Headers(id.String(), eventType, int64(version)),
				kgo.RecordHeader{Key: schemas.HeaderRowTime, Value: []byte(time.Now().Format(time.RFC3339Nano))}),
		})
	}
	for i := 1; i <= n; i++ {
		write(eventID(i), schemas.EventOrderCreated, 1, i)
	}
	for i := 1; i <= updated; i++ {
		write(eventID(1_000_000+i), schemas.EventOrderStatusUpdated, 2, i)
	}
	kafka.Write(records...)
	client, err := kgo.NewClient(kgo.SeedBrokers(kafka.Brokers...), kgo.KeepControlRecords())
	require.NoError(b, err)
	b.Cleanup(client.Close)
	return Topic{Client: client, Decoder: kafka.Codec, Store: b.store}
}

// A newly added destination is backfilled from the topic with events that had no subscriber.
// Completed calls are not repeated.
func TestReplay_ReadsUnsubscribedEventsFromTopic(t *testing.T) {
	t.Parallel()
	b := setup(t)
	const n, updated = 30, 10
	p := b.charged(n)
	topic := b.topic(n, updated)
	b.events = []string{schemas.EventOrderCreated, schemas.EventOrderStatusUpdated}
	b.apply("billing", "shipping")
	shipping, err := b.store.Latest(t.Context(), "shipping")
	require.NoError(t, err)
	from := time.Now().Add(-time.Hour)
	for _, want := range []int{updated, 0} {
		got, err := topic.Backfill(t.Context(), shipping, from, time.Time{})
		require.NoError(t, err)
		require.Equal(t, want, got, "an event is stored once")
	}
	require.Len(t, p.effects(), n, "nothing is called before the replay")

	s := Selection{Action: Replay, Destination: "shipping", From: from}
	require.Equal(t, []PlannedSteps{{Destination: "shipping", Effect: Call, Steps: n + updated}}, b.plan(s).Steps)
	id, err := b.start(s, 0)
	require.NoError(t, err)
	b.run()
	require.Equal(t, n+updated, b.await(id, finished).Succeeded)
	effects := p.effects()
	require.Len(t, effects, n+n+updated)
	for i := 1; i <= updated; i++ {
		require.Equal(t, 1, effects[saga.Key(eventID(1_000_000+i), "shipping", saga.Do, 1)])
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
	billing, err := b.store.Latest(t.Context(), "billing")
	require.NoError(t, err)
	t.ResetTimer()
	stored, err := topic.Backfill(t.Context(), billing, time.Time{}, time.Time{})
	require.NoError(t, err)
	_, err = b.start(Selection{Action: Replay, Destination: "billing"}, 0)
	require.ErrorIs(t, err, ErrEmptyPlan)
	t.Logf("%d orders after %s, %d learned, %d calls", n, t.Elapsed(), stored, len(p.effects())-n)
}
