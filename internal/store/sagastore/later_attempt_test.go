package sagastore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// Only the edit's saga shows the remaining effect, and it has long finished when the order is created again.
func TestIngest_ParksCreateAfterEffectOfEarlierChange(t *testing.T) {
	t.Parallel()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.authorize(orderEvent(1, "OrderCreated"), "created")
		b.authorize(orderEvent(2, "OrderChanged"), "edited")
		require.NoError(t, b.Operator.CompensateSaga(t.Context(), eventID(1), by))
		b.compensate()
		b.do("authorize", saga.Result{Outcome: saga.OutcomeRejected, Reason: "declined"})
		require.NoError(t, b.Operator.Skip(t.Context(), eventID(2), "authorize", saga.Undo, by))
		b.do("authorize", succeeded)

		b.read("authorize", orderEvent(3, "OrderCreated"))
		require.Empty(t, b.claim("authorize"))
		require.Equal(t, saga.ReasonAfterPartialUndo, b.view(3).FindStep("authorize", saga.Do).Code)
	})
}
