package recovery

import (
	"testing"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// createAgain ingests a create that follows the order's cancel.
func (b *testBundle) createAgain() {
	e := *b.order
	e.ID = saga.ID(uuid.Must(uuid.NewV7()))
	e.Version = 100
	require.NoError(b.t, b.pool.QueryRow(b.t.Context(), "SELECT clock_timestamp()").Scan(&e.CreatedAt))
	b.later = append(b.later, &e)
	b.ingest(sagastore.Poll{})
}

func TestRecovery_KeepsStoppedUndoAndParksLaterAttempt(t *testing.T) {
	t.Parallel()
	const attempts = `SELECT concat_ws(' ', t.direction, t.state, t.effect_remains, nullif(t.reason_code, ''))
		FROM ebb.steps t JOIN ebb.sagas s ON s.id = t.saga_id ORDER BY s.aggregate_version, t.direction`
	for _, lost := range []string{"recreate stop-undo", "stop-undo recreate"} {
		t.Run(lost, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			b.run("billing create call cancel rejected")
			backup := b.snapshot()
			b.run(lost)
			crash := b.snapshot()

			require.Empty(t, b.recover(b.restore(backup, crash)).Losses)
			b.drain()
			require.Equal(t, []string{"do SUCCEEDED f", "undo SKIPPED t", "do PARKED f after_partial_undo"}, b.query(attempts))
			require.Len(t, b.ledger, 1, "the customer is charged once, and not refunded")
		})
	}
}
