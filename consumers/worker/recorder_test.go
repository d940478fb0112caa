package worker_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// A result is stored regardless of the response's content. Bytes are kept verbatim, and text fields
// are sanitized.
func TestRecorder_StoresArbitraryResponses(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	bodies := []string{
		"", "\x00", `{"note":"\u0000"}`, "\xff\xfe", "<html>", `{"b":1,"a":1,"b":2}`, strings.Repeat("x", 1<<20), `{"id":1e999999999}`, "null",
	}
	texts := []string{"", "a\x00b", "\xff", strings.Repeat("ä", 5000), "\U0001F600", "line\nbreak"}
	b.fakeEndpoint.on(func(_ context.Context, c sagastore.Claimed, _ int) sagastore.AttemptResult {
		var n int
		_, _ = fmt.Sscan(c.Aggregate.ID, &n)
		if c.Attempt == 1 {
			reason := texts[n%len(texts)]
			return sagastore.AttemptResult{
				Result:   saga.Result{Outcome: saga.OutcomeUnknown, Reason: reason},
				Exchange: sagastore.Exchange{Sent: true, Status: 500, Err: reason, Body: []byte(bodies[n])},
			}
		}
		end := b.fakeEndpoint.succeed(c)
		end.Exchange.Body = []byte(bodies[n])
		end.Exchange.Header = []byte("\x00\xff")
		return end
	})
	run := b.start()
	b.createOrders(0, int64(len(bodies)-1))
	b.awaitCompleted(len(bodies))
	run.end()
	for n, body := range bodies {
		var requireStored []byte
		require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT response_body FROM ebb.calls WHERE saga_id = $1 AND settled",
			stream.EventID(int64(n))).Scan(&requireStored))
		require.Equal(t, body, string(requireStored), "body %d", n)
	}
	require.NotContains(t, b.logs.String(), "failed to store full result")
	require.Equal(t, 2*len(bodies), b.count("SELECT count(*) FROM ebb.calls"))
}

// A call has still succeeded if the database rejects its full result. It is recorded without the
// response, parks if it must be undone, and does not affect other results.
func TestRecorder_FallsBackToMinimalSuccess(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	const orders, odd = 12, 5
	_, err := b.pool.Exec(t.Context(), `ALTER TABLE ebb.calls ADD CHECK (position('ch-5"' IN encode(response_body, 'escape')) = 0)`)
	require.NoError(t, err)
	run := b.start()
	b.createOrders(1, orders)
	b.awaitCompleted(orders)
	require.Equal(t, orders, b.fakeEndpoint.count(), "the request must not be resent")
	require.Equal(t, step{State: "SUCCEEDED", Attempt: 1, Epoch: 1}, b.step(odd))
	note := ""
	require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT error FROM ebb.calls WHERE saga_id = $1", stream.EventID(odd)).Scan(&note))
	require.Contains(t, note, "response not stored: status 200")
	require.Equal(t, orders-1, b.count("SELECT count(*) FROM ebb.requests WHERE direction = 'undo'"), "other results keep their responses")

	_, err = b.store.Inbox.Ingest(t.Context(), sagastore.Poll{
		Reader: sagastore.Reader{Name: "ebb.compensator.order"},
		Records: []sagastore.Record{{
			Position: sagastore.Position{Topic: "t"},
			Event: &sagastore.Event{
				ID: saga.ID{15: 9}, Type: "OrderCanceled", Aggregate: sagastore.Key{Type: "order", ID: "5"}, Version: 2,
				Body: []byte(`{"reason":"customer"}`),
			},
		}},
	})
	require.NoError(t, err)
	_, err = b.store.Compensations.Sweep(t.Context(), 0, 10)
	require.NoError(t, err)
	b.until(func() (bool, string) {
		return b.count("SELECT count(*) FROM ebb.sagas WHERE id = $1 AND state = 'COMPENSATING' AND attention <> ''",
			stream.EventID(odd)) == 1, "no attention"
	})
	run.end()
	require.Equal(t, orders, b.fakeEndpoint.count(), "an undo without its request must not run")
}
