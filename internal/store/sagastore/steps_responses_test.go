package sagastore

import (
	"bytes"
	"context"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// authorization claims the authorization of event 1, and returns its success with the given response.
func (b *testBundle) authorization(response string) AttemptResult {
	b.t.Helper()
	claimed := b.claim("authorize")
	require.Len(b.t, claimed, 1)
	x := Exchange{Sent: true, Status: 200, Body: []byte(response)}
	return AttemptResult{Claimed: claimed[0], Result: succeeded, Undo: []byte("void"), Exchange: x}
}

func (b *testBundle) store(result AttemptResult) {
	b.t.Helper()
	errs, err := b.Steps.Record(b.t.Context(), []AttemptResult{result})
	require.NoError(b.t, err)
	require.NoError(b.t, errs[0])
}

// recordWithoutResponse parks the authorization of event 1, and has an operator confirm that it took effect.
func (b *testBundle) recordWithoutResponse() {
	b.t.Helper()
	b.do("authorize", saga.Result{Outcome: saga.OutcomeUnmatched, InDoubt: true, Code: saga.ReasonUnmatched})
	none := Resolution{UndoMode: saga.UndoBroken}
	require.NoError(b.t, b.Operator.ResolveHappened(b.t.Context(), eventID(1), "authorize", saga.Do, none, by))
}

// Each function lets the authorization of event 1 succeed, and leaves it without a response.
var responseLosses = map[string]func(b *testBundle){
	"recorded as happened": (*testBundle).recordWithoutResponse,
	"recorded as manual": func(b *testBundle) {
		none := Resolution{UndoMode: saga.UndoBroken}
		require.NoError(b.t, b.Operator.ResolveManually(b.t.Context(), eventID(1), "authorize", saga.Do, "ticket 7", none, by))
	},
	"empty":      func(b *testBundle) { b.store(b.authorization("")) },
	"null":       func(b *testBundle) { b.store(b.authorization("null\n")) },
	"not stored": func(b *testBundle) { b.store(b.authorization("first").Minimal()) },
	"erased": func(b *testBundle) {
		b.store(b.authorization("first"))
		batch := &pgx.Batch{}
		QueueErase(batch, Erasure{Type: "order", ID: "o-1", Events: []uuid.UUID{uuid.UUID(eventID(1))}, At: time.Now()})
		require.NoError(b.t, b.pool.SendBatch(b.t.Context(), batch).Close())
	},
	"restored from a step event": func(b *testBundle) {
		success := saga.PublishedStep{Saga: eventID(1), Dest: "authorize", Kind: saga.StepSucceeded, Seq: 1, UndoMode: saga.UndoBroken}
		lost := &Lost{Aggregate: Key{"order", "o-1"}, Steps: []LostStep{{PublishedStep: success}}}
		_, err := b.Restorer.Restore(b.t.Context(), Loss{From: time.Now()}, []*Lost{lost})
		require.NoError(b.t, err)
	},
	"too large for a checkpoint": func(b *testBundle) {
		b.store(b.authorization(string(bytes.Repeat([]byte("x"), 2*maxEventBody))))
		_, err := b.pool.Exec(b.t.Context(), `WITH lost AS (DELETE FROM ebb.calls)
			INSERT INTO ebb.calls SELECT c.* FROM ebb.checkpoint($1), jsonb_populate_recordset(NULL::ebb.calls, data::jsonb -> 'calls') c`,
			[16]byte(eventID(1)))
		require.NoError(b.t, err)
	},
}

func TestClaim_SuccessWithoutResponseIsNotAbsent(t *testing.T) {
	t.Parallel()
	for name, lose := range responseLosses {
		for _, eventType := range []string{"OrderCreated", "OrderShipped"} {
			if name == "erased" && eventType == "OrderCreated" {
				continue // an erased event has no steps left to send
			}
			t.Run(name+", read on "+eventType, func(t *testing.T) {
				t.Parallel()
				b := setup(t, dest("authorize").on("OrderCreated"), dest("capture", "authorize").on(eventType))
				b.read("authorize", orderEvent(1, "OrderCreated"))
				b.read("capture", orderEvent(1, "OrderCreated"))
				lose(b)
				b.read("capture", orderEvent(2, "OrderShipped"))

				claimed, read := b.claimCapture()
				require.Contains(t, read["authorize"].Missing, "its call for OrderCreated succeeded")
				forLookup, err := b.Steps.Responses(t.Context(), claimed)
				require.NoError(t, err)
				require.Equal(t, read, forLookup)
			})
		}
	}
}

// A step that is claimed along with the result before it reads that result from memory.
func TestRecordAndClaimNext_SuccessWithoutResponseIsNotAbsent(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("authorize"), dest("capture", "authorize"))
	b.read("authorize", orderEvent(1, "OrderCreated"))
	b.read("capture", orderEvent(1, "OrderCreated"))
	var read map[string]Response
	reserve := func(destination string, n int) ClaimRequest {
		prepare := func(_ context.Context, _ Claimed, responses map[string]Response) Prepared {
			read = responses
			return Prepared{Content: []byte("capture")}
		}
		return ClaimRequest{Destination: destination, Worker: "w1", Limit: n, Lease: time.Minute, Prepare: prepare}
	}
	_, err := b.Steps.RecordAndClaimNext(t.Context(), []AttemptResult{b.authorization("null")}, reserve)
	require.NoError(t, err)
	require.NotEmpty(t, read["authorize"].Missing)
}

func TestClaim_DoesNotReadTheResponseBeforeARedo(t *testing.T) {
	t.Parallel()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.authorize(orderEvent(1, "OrderCreated"), "voided")
		corrected := checkout()
		corrected[0].Hash = "authorize-v2"
		b.redo(1, "authorize", corrected...)
		b.recordWithoutResponse()
		b.outlastRedos()
		b.read("capture", orderEvent(2, "OrderShipped"))

		_, read := b.claimCapture()
		require.NotEmpty(t, read["authorize"].Missing)
		forUndo, err := b.Operator.finalResponse(t.Context(), eventID(1), "authorize")
		require.NoError(t, err)
		require.Empty(t, forUndo.Body)
	})
}

// The saga has its call under the former name, and the replayed step asks for the new one.
func TestClaim_ReadsARenamedCallOfItsOwnEvent(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("authorize").on("OrderCreated"))
	b.authorize(orderEvent(1, "OrderCreated"), "first")
	renamed := dest("reserve").on("OrderCreated")
	renamed.FormerNames = []string{"authorize"}
	b.applyVersions(renamed, dest("capture", "reserve").on("OrderCreated"))
	missed := []SelectedStep{{Saga: eventID(1), Dest: "capture", Dir: saga.Do}}
	err := b.Operator.JoinAll(t.Context(), missed, 1, by, func(_ context.Context, _ pgx.Tx, results []Released) error {
		return results[0].Err
	})
	require.NoError(t, err)

	_, read := b.claimCapture()
	require.Equal(t, "first", string(read["reserve"].Body))
}
