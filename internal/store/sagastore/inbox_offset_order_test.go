package sagastore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// located describes an unversioned event of order 1. n is its ID and its time in seconds.
type located struct {
	n         int
	topic     byte
	partition int32
	offset    int64
}

func (l located) event(start time.Time) *Event {
	e := event(l.n, "OrderChanged", "1", l.offset+1)
	e.Unversioned = true
	e.CreatedAt = start.Add(time.Duration(l.n) * time.Second)
	e.Origin = Origin{Position: Position{"orders", l.partition, l.offset}, Timestamp: e.CreatedAt, TopicID: [16]byte{1, l.topic}}
	return e
}

// poll ingests the events at destination a, and returns the number of dead letters among them.
func (b *testBundle) poll(list ...located) int {
	b.t.Helper()
	p := Poll{Reader: reader("a")}
	for _, l := range list {
		e := l.event(b.versionOf("a", 1).AppliedAt)
		p.Reader.TopicIDs = map[string][16]byte{"orders": e.Origin.TopicID}
		p.Records = append(p.Records, recordAt(e.Origin.Position, e))
	}
	got, err := b.Inbox.Ingest(b.t.Context(), p)
	require.NoError(b.t, err)
	return got[0].DeadLetters
}

// requireSent completes exactly the given events at destination a, in order.
func (b *testBundle) requireSent(events ...int) {
	b.t.Helper()
	for _, n := range events {
		require.Equal(b.t, eventID(n), b.do("a", succeeded).Saga)
	}
	require.Empty(b.t, b.claim("a"))
}

func TestIngest_NeverComparesOffsetsAcrossPartitions(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a").on("OrderCreated", "OrderChanged"))
	for _, l := range []located{
		{n: 1, offset: 70},
		{n: 2, partition: 3},
		{n: 4, partition: 3, offset: 900},
		{n: 3, partition: 3, offset: 901}, // within a partition, times do not matter
		{n: 5, offset: 71},                // back in the first partition
		{n: 6, topic: 1},                  // recreated topic
		{n: 7, topic: 1, offset: 1},
		{n: 8, topic: 1, partition: 1}, // in a long history
	} {
		require.Zero(t, b.poll(l))
		b.requireSent(l.n)
	}
	require.Zero(t, b.poll(located{n: 1, topic: 1, partition: 1, offset: 1}), "republished")
	b.requireSent()
}

func TestIngest_OrdersBacklogAcrossPartitions(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a").on("OrderCreated", "OrderChanged"))
	require.Zero(t, b.poll(located{n: 3, partition: 1}, located{n: 1, offset: 70}))
	require.Zero(t, b.poll(located{n: 2, offset: 71}), "late record from the old partition")
	b.requireSent(1, 2, 3)
}

func TestIngest_DeadLettersEventOfUnknownOrder(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a").on("OrderCreated", "OrderChanged"))
	b.poll(located{n: 3, partition: 1})
	b.requireSent(3)
	first := located{n: 1, offset: 70}
	second := located{n: 2, offset: 71}
	require.Equal(t, 2, b.poll(first, second))
	b.requireSent()

	e := first.event(b.versionOf("a", 1).AppliedAt)
	preview, err := b.DeadLetters.PreviewRetry(t.Context(), e)
	require.NoError(t, err)
	require.True(t, preview.Reordered)
	require.NoError(t, b.retryOldest(e))
	require.Equal(t, 1, b.poll(first, second), "a slower consumer leaves the second to the operator")
	require.Zero(t, b.poll(located{n: 4, partition: 1, offset: 1}))
	b.requireSent(1, 4)
}

func TestStoreEvents_OrdersEventsAcrossPartitions(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a").on("OrderCreated", "OrderChanged"))
	start := b.versionOf("a", 1).AppliedAt
	backfilled := []*Event{located{n: 2, partition: 1}.event(start), located{n: 1, offset: 70}.event(start)}
	require.NoError(t, b.Inbox.StoreEvents(t.Context(), backfilled))
	b.poll(located{n: 3, partition: 1, offset: 1})
	require.Equal(t, []string{eventID(1).String(), eventID(2).String(), eventID(3).String()},
		b.texts("SELECT id::text FROM ebb.events ORDER BY aggregate_version"))
}
