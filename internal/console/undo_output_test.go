package console_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// succeedInHandler lets the next call or undo at pay succeed with an output.
func (b fixture) succeedInHandler(dir saga.Direction, output string) {
	b.Helper()
	const do = `["Do","","/pay",null,{},{"cents":12000}]`
	const undo = `["Undo","","/pay",null,{},{"input":{"cents":12000},"output":{"id":"ch_1","cents":12000}}]`
	got, err := b.sagas.Steps.Claim(b.Context(), sagastore.ClaimRequest{
		Destination: "pay", Direction: dir, Worker: "w", Limit: 1, Lease: time.Minute,
		Prepare: func(context.Context, sagastore.Claimed, map[string]sagastore.Response) sagastore.Prepared {
			return sagastore.Prepared{Content: []byte(do)}
		},
	})
	require.NoError(b, err)
	require.Len(b, got.Claimed, 1)
	errs, err := b.sagas.Steps.Record(b.Context(), []sagastore.AttemptResult{{
		Claimed: got.Claimed[0], Worker: "w", Result: saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned},
		Exchange: sagastore.Exchange{Sent: true, Status: 200, Body: []byte(output)}, Undo: []byte(undo),
	}})
	require.NoError(b, errors.Join(append(errs, err)...))
}

func TestAggregatePage_ShowsWhatAnUndoHasMoved(t *testing.T) {
	t.Parallel()
	for name, output := range map[string]string{"with an output": `{"id":"re_1","cents":8000}`, "without one": ""} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			b.registerFile("{ destination: pay, aggregate: booking, on: placed, handler: go, labels: { undo: refund, effect: charged } }")
			e := b.ingestBooking("pay", `{"price":"120.00"}`)
			b.succeedInHandler(saga.Do, `{"id":"ch_1","cents":12000}`)
			require.NoError(t, b.sagas.Operator.CompensateSaga(t.Context(), e.ID, sagastore.Action{Who: "ada", Reason: "guest called"}))
			_, err := b.sagas.Compensations.Sweep(t.Context(), 0, 10)
			require.NoError(t, err)
			b.succeedInHandler(saga.Undo, output)

			page := b.get("/aggregates/booking/" + e.Aggregate.ID).text
			summary := between(t, page, `id="why"`, "</section>")
			effects := between(t, page, `id="effects"`, "</section>")
			step := between(t, page, `<ol class="undo">`, "</ol>")
			require.Contains(t, step, "ch_1")
			require.NotRegexp(t, `12000|120\.00`, summary+effects+step)
			if output != "" {
				require.Contains(t, summary, "The refund at pay returned "+output)
				require.Contains(t, effects, "refund re_1")
				require.Contains(t, step, "8000")
			}
		})
	}
}
