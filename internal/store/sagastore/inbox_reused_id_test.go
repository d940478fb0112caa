package sagastore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// due returns an event with ID 1 and a plain JSON payload.
func due(order, payload string) *Event {
	e := event(1, "OrderChanged", order, 1)
	e.Payload = []byte(payload)
	e.Body = []byte(payload)
	return e
}

func undecoded(e *Event) *Event { e.Body = nil; return e }

// recordAt returns a record that can become a dead letter.
func recordAt(p Position, e *Event) Record {
	return Record{Position: p, Event: e, Reject: func(reason string) *DeadLetter { return &DeadLetter{Reason: reason, Value: e.Payload} }}
}

// offer ingests events at destination a, and returns the number of dead letters among them.
func (b *testBundle) offer(events ...*Event) int {
	b.t.Helper()
	p := Poll{Reader: reader("a")}
	for _, e := range events {
		p.Records = append(p.Records, recordAt(Position{"orders", 0, b.offset.Add(1)}, e))
	}
	got, err := b.Inbox.Ingest(b.t.Context(), p)
	require.NoError(b.t, err)
	return got[0].DeadLetters
}

// retryOldest retries the oldest open dead letter as e.
func (b *testBundle) retryOldest(e *Event) error {
	b.t.Helper()
	var id int64
	var p Position
	require.NoError(b.t, b.pool.QueryRow(b.t.Context(),
		"SELECT id, topic, partition, record_offset FROM ebb.dead_letters WHERE resolution = '' ORDER BY id LIMIT 1").
		Scan(&id, &p.Topic, &p.Partition, &p.Offset))
	return b.DeadLetters.Retry(b.t.Context(), Action{Who: "anna", Reason: "test"}, RetriedLetter{id, p, []*Event{e}})
}

func TestIngest_ComparesEventsWithKnownID(t *testing.T) {
	t.Parallel()
	const payload = `{"id":9007199254740993,"sum":10.50,"tags":["a","b"],"note":null}`
	otherType := due("1", payload)
	otherType.Type = "OrderUpdated"
	b := setup(t, dest("a").on("OrderCreated", "OrderChanged", "OrderUpdated"))
	require.Equal(t, 1, b.offer(due("1", payload), due("1", payload), due("1", `{}`)), "within one poll")
	require.JSONEq(t, payload, string(b.do("a", succeeded).EventBody))
	for name, tc := range map[string]struct {
		event   *Event
		letters int
	}{
		"same bytes":             {due("1", payload), 0},
		"same bytes, undecoded":  {undecoded(due("1", payload)), 0},
		"re-encoded":             {due("1", `{"tags": ["\u0061", "b"], "sum": 1.05e1, "id": 9007199254740993}`), 0},
		"other key":              {due("2", payload), 1},
		"other type":             {otherType, 1},
		"other last digit":       {due("1", `{"id":9007199254740992,"sum":10.50,"tags":["a","b"]}`), 1},
		"other element order":    {due("1", `{"id":9007199254740993,"sum":10.50,"tags":["b","a"]}`), 1},
		"additional member":      {due("1", `{"id":9007199254740993,"sum":10.50,"tags":["a","b"],"note":""}`), 1},
		"other bytes, undecoded": {undecoded(due("1", "avro")), 1},
	} {
		require.Equal(t, tc.letters, b.offer(tc.event), name)
		require.Empty(t, b.claim("a"), name)
	}
	require.Equal(t, []string{"", string(DeadLetterReusedID)}, b.texts("SELECT DISTINCT code FROM ebb.dead_letters ORDER BY 1"),
		"only the event that could not be compared is safe to retry")
}

func TestRetryDeadLetters_AdmitsReusedIDOnce(t *testing.T) {
	t.Parallel()
	for _, order := range []string{"1", "2"} {
		b := setup(t, dest("a").on("OrderCreated", "OrderChanged"))
		b.offer(due("1", `{"sum":1}`))
		first := b.do("a", succeeded)
		second := due(order, `{"sum":2}`)
		reencoded := due(order, `{"sum": 2.0}`)
		second.Version = 2
		reencoded.Version = 3
		require.Equal(t, 2, b.offer(second, reencoded))

		require.NoError(t, b.retryOldest(second))
		require.NoError(t, b.retryOldest(reencoded))
		got := b.do("a", succeeded)
		require.NotEqual(t, first.Saga, got.Saga)
		require.Equal(t, second.Body, got.EventBody)
		require.Zero(t, b.offer(second, reencoded, due("1", `{"sum":1}`)))
		require.Empty(t, b.claim("a"))

		b.forget(first.Saga)
		require.Zero(t, b.offer(second))
		require.Empty(t, b.claim("a"), "after the first event was purged")
	}
}

// forget deletes a saga and its event, as retention and erasure do.
func (b *testBundle) forget(id saga.ID) {
	b.t.Helper()
	_, err := b.pool.Exec(b.t.Context(), `WITH s AS (DELETE FROM ebb.sagas WHERE id = $1), t AS (DELETE FROM ebb.steps WHERE saga_id = $1)
		DELETE FROM ebb.events WHERE id = $1`, [16]byte(id))
	require.NoError(b.t, err)
}

func TestRetryDeadLetters_WaitsUntilPayloadsAreComparable(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a").on("OrderCreated", "OrderChanged"))
	b.offer(due("1", `{"sum":1}`))
	b.do("a", succeeded)
	e := undecoded(due("1", "avro"))
	require.Equal(t, 1, b.offer(e))
	require.ErrorIs(t, b.retryOldest(e), ErrNotComparable)
	e.Body = []byte(`{"sum":1}`)
	require.NoError(t, b.retryOldest(e))
	require.Empty(t, b.claim("a"))
}

func TestIngest_IgnoresPurgedEventWhoseIDWasReused(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a").on("OrderCreated", "OrderChanged"))
	_, err := b.pool.Exec(t.Context(), "UPDATE ebb.retention SET horizon = now() - interval '7 days'")
	require.NoError(t, err)
	purged := due("purged", `{"name":"Ann"}`)
	purged.CreatedAt = time.Now().AddDate(0, 0, -20)
	require.Zero(t, b.offer(purged, due("2", `{}`), purged))
	require.Equal(t, "2", b.do("a", succeeded).Aggregate.ID)
}
