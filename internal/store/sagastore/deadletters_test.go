package sagastore

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/saga"
)

// All consumers of a record share one dead letter, and one retry serves them all. Later reads and
// retries have no effect.
func TestRetryDeadLetters_OnceForAllConsumers(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"), dest("b"))
	letter := Record{Position: Position{"orders", 0, 1}, DeadLetter: &DeadLetter{
		Reason: "header id is missing", Key: []byte("1"), Value: []byte("avro"),
		Headers: []kgo.RecordHeader{{Key: "a", Value: []byte("b")}, {Key: "a"}, {Key: "\xff", Value: []byte{}}},
	}}
	records := []Record{letter}
	_, err := b.Inbox.Ingest(t.Context(), Poll{Reader: reader("a"), Records: records}, Poll{Reader: reader("b"), Records: records})
	require.NoError(t, err)
	_, err = b.Inbox.Ingest(t.Context(), Poll{Reader: Reader{Name: "ebb.compensator.order"}, Records: []Record{letter}})
	require.NoError(t, err)
	var id int64
	var column []byte
	require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT id, headers FROM ebb.dead_letters").Scan(&id, &column))
	require.Equal(t, []string{"1"}, b.texts("SELECT count(*)::text FROM ebb.dead_letters"))
	headers, err := DecodeHeaders(column)
	require.NoError(t, err)
	require.Equal(t, letter.DeadLetter.Headers, headers)

	e := event(1, "OrderCreated", "1", 1)
	e.Body = nil // decoded by the consumers
	by := Action{Who: "anna", Reason: "wrong header name"}
	require.ErrorIs(t, b.DeadLetters.Retry(t.Context(), Action{}, RetriedLetter{id, letter.Position, []*Event{e}}), ErrNoReason)
	require.Empty(t, b.texts("SELECT id::text FROM ebb.sagas"), "an error rolls back the change")
	require.NoError(t, b.DeadLetters.Retry(t.Context(), by, RetriedLetter{id, letter.Position, []*Event{e}}))
	require.ErrorIs(t, b.DeadLetters.Retry(t.Context(), by, RetriedLetter{id, letter.Position, []*Event{e}}), ErrDeadLetterClosed)
	require.ErrorIs(t, b.DeadLetters.CloseDeadLetter(t.Context(), id, "dismissed", by), ErrDeadLetterClosed)
	require.Len(t, b.actions(), 1)

	e = event(1, "OrderCreated", "1", 1)
	_, err = b.Inbox.Ingest(t.Context(), Poll{Reader: reader("a"), Records: []Record{{Position: letter.Position, Event: e}}})
	require.NoError(t, err)
	for _, name := range []string{"a", "b"} {
		unread := b.unread(name)
		require.Equal(t, []byte("avro"), unread.Payload)
		unread.Body = e.Body
		require.NoError(t, b.Inbox.StoreDecoded(t.Context(), []UndecodedStep{unread}))
		require.Equal(t, e.Body, b.do(name, succeeded).EventBody)
	}
	require.Equal(t, "COMPLETED", b.saga(1).State)
}

// unread returns the only step of the destination that is due and has no event body.
func (b *testBundle) unread(dest string) UndecodedStep {
	b.t.Helper()
	if _, err := b.pool.Exec(b.t.Context(), "UPDATE ebb.events SET payload = 'avro', body = NULL"); err != nil {
		b.t.Fatal(err)
	}
	got, err := b.Steps.Claim(b.t.Context(), ClaimRequest{Destination: dest, Direction: saga.Do, Worker: "w1", Limit: 9,
		Lease: 1, Prepare: func(context.Context, Claimed, map[string]Response) Prepared {
			b.t.Error("no body to render a request from")
			return Prepared{}
		}})
	require.NoError(b.t, err)
	require.Empty(b.t, got.Claimed)
	require.Len(b.t, got.Unread, 1)
	return got.Unread[0]
}
