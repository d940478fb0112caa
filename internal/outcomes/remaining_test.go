package outcomes_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

func TestOf_ReportsSkippedUndoUntilItIsDoneManually(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.source("booking", nil)
	b.destination("pay", "booking", "")
	id := b.place("booking", "1")
	b.respond("pay", saga.Do, saga.OutcomeSucceeded, 201, `{"id":"pay-1"}`)
	require.NoError(t, b.store.Operator.CompensateSaga(t.Context(), id, by))
	b.compensate()
	b.respond("pay", saga.Undo, saga.OutcomeRejected, 422, "account closed")

	require.NoError(t, b.store.Operator.Skip(t.Context(), id, "pay", saga.Undo, by))
	require.Regexp(t, `"state":"PARTIALLY_COMPENSATED","revision":4,.*"remainingEffects":\["pay"\].*"pay":{"state":"SUCCEEDED"`,
		b.current("booking", "1"))

	require.NoError(t, b.store.Operator.ResolveManually(t.Context(), id, "pay", saga.Undo, "transfer 7", sagastore.Resolution{}, by))
	require.Regexp(t, `"state":"COMPENSATED","revision":5,.*"remainingEffects":\[\].*"pay":{"state":"UNDONE"`, b.current("booking", "1"))
}

func TestOf_ReportsSkippedCallInDoubtUntilItIsVerified(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.source("booking", nil)
	b.destination("pay", "booking", "")
	id := b.place("booking", "1")
	b.respond("pay", saga.Do, saga.OutcomeUnknown, 500, "")

	require.NoError(t, b.store.Operator.Skip(t.Context(), id, "pay", saga.Do, by))
	require.Regexp(t, `"state":"PARTIALLY_COMPLETED".*"givenUp":\["pay"\],"remainingEffects":\["pay"\]`, b.current("booking", "1"))
	require.NoError(t, b.store.Operator.CompensateSaga(t.Context(), id, by))
	b.compensate()
	require.Regexp(t, `"state":"PARTIALLY_COMPENSATED".*"givenUp":\[\],"remainingEffects":\["pay"\]`, b.current("booking", "1"))

	require.NoError(t, b.store.Operator.ResolveNotHappened(t.Context(), id, "pay", saga.Do, by))
	require.Regexp(t, `"state":"COMPENSATED".*"remainingEffects":\[\]`, b.current("booking", "1"))
}
