package sagastore

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func TestOutcomeTime_IgnoresCancelsAndReplays(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	by := Action{Who: "kim", Reason: "test"}
	outcomes := func() []string { return b.texts("SELECT coalesce(outcome_at::text, '') FROM ebb.sagas ORDER BY id") }
	sweep := func() {
		_, err := b.Compensations.Sweep(t.Context(), 0, 100)
		require.NoError(t, err)
	}
	replay := func(n int) {
		require.NoError(t, b.Operator.JoinAll(t.Context(), []SelectedStep{{Saga: eventID(n), Dest: "b", Dir: saga.Do}}, 1, by,
			func(_ context.Context, _ pgx.Tx, released []Released) error { return released[0].Err }))
		b.do("b", saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoNone})
	}

	b.read("a", event(1, "OrderCreated", "completed", 1))
	require.Equal(t, []string{""}, outcomes())
	b.do("a", succeeded)
	b.read("a", event(2, "OrderCreated", "rejected", 1))
	b.do("a", saga.Result{Outcome: saga.OutcomeRejected})
	sweep()
	first := outcomes()
	require.NotContains(t, first, "")

	b.read("a", event(3, "OrderCreated", "canceled while running", 1))
	require.NoError(t, b.Operator.CompensateSaga(t.Context(), eventID(3), by))
	sweep()
	_, err := b.replace(t.Context(), []Destination{dest("a"), dest("b")})
	require.NoError(t, err)
	replay(1)
	require.NoError(t, b.Operator.CompensateSaga(t.Context(), eventID(1), by))
	sweep()
	b.do("a", succeeded)
	missed := event(4, "OrderCreated", "backfilled", 1)
	missed.CreatedAt = time.Now().Add(-time.Hour)
	require.NoError(t, b.Inbox.StoreEvents(t.Context(), []*Event{missed}))
	replay(4)

	require.Equal(t, []string{"COMPENSATED", "COMPENSATED", "COMPENSATED", "COMPLETED"}, b.texts("SELECT state FROM ebb.sagas ORDER BY id"))
	require.Equal(t, append(first, "", ""), outcomes())
}

func TestOutcomeTime_IsUnknownAfterRestore(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	e := event(1, "OrderCreated", "1", 1)
	b.read("a", e)
	completed := LostSaga{PublishedSaga: saga.PublishedSaga{ID: eventID(1), Kind: saga.SagaCompleted, Revision: 1}}
	_, err := b.Restorer.Restore(t.Context(), Loss{From: time.Now().Add(-time.Hour), Until: time.Now()},
		[]*Lost{{Aggregate: e.Aggregate, Sagas: []LostSaga{completed}}})
	require.NoError(t, err)
	require.Equal(t, []string{"COMPLETED"}, b.texts("SELECT state FROM ebb.sagas WHERE outcome_at IS NULL"))
}
