package saga_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// parkedUndo returns an aggregate whose undo is parked after an attempt with the outcome.
func parkedUndo(t *testing.T, outcome saga.Outcome) (*saga.Aggregate, *saga.Saga, saga.Env) {
	t.Helper()
	a, s, env := done(t, saga.Rules{})
	require.NoError(t, a.Compensate(env, s.ID, "test"))
	a.StartCompensation(env, s.ID)
	claimAndRecord(t, a, env, saga.Undo, outcome)
	require.Equal(t, saga.Parked, s.Step("A", saga.Undo).State)
	return a, s, env
}

func TestDeliver_SuccessResolvesUnmatchedResponse(t *testing.T) {
	t.Parallel()
	a, s, env := parkedUndo(t, saga.OutcomeUnmatched)
	got, err := a.Deliver(env, s.ID, "A", saga.Undo, saga.Result{Outcome: saga.OutcomeSucceeded})
	require.NoError(t, err)
	require.Equal(t, saga.DeliveryApplied, got)
	require.Equal(t, saga.Compensated, s.State)
}

func TestDeliver_ConflictBlocksRetry(t *testing.T) {
	t.Parallel()
	a, s, env := parkedUndo(t, saga.OutcomeRejected)
	got, err := a.Deliver(env, s.ID, "A", saga.Undo, saga.Result{Outcome: saga.OutcomeSucceeded})
	require.NoError(t, err)
	require.Equal(t, saga.DeliveryConflict, got)
	require.ErrorIs(t, a.Retry(env, s.ID, "A", saga.Undo), saga.ErrOpenConflict)
	require.NoError(t, a.DismissConflict(env, s.ID, "A", saga.Undo))
	require.NoError(t, a.Retry(env, s.ID, "A", saga.Undo))
}
