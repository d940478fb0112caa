package sagastore

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// silentKafka never answers an announcement of undos. A store that uses it must not ingest.
type silentKafka struct{ Announcer }

func (silentKafka) AnnounceUndos(ctx context.Context, _ []UndoNotice) error {
	<-ctx.Done()
	return ctx.Err()
}

// sweepWithoutKafka returns the event types of the sagas that still wait after a sweep.
func (b *testBundle) sweepWithoutKafka() []string {
	b.t.Helper()
	b.Inbox.SetAnnouncer(silentKafka{})
	_, err := b.Compensations.Sweep(b.t.Context(), 0, 10)
	require.ErrorIs(b.t, err, context.DeadlineExceeded)
	return b.texts("SELECT event_type FROM ebb.sagas WHERE state = 'FAILING'")
}

func TestSweep_CancelBesideARejectionWaitsForKafka(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("book").on("OrderCreated"), dest("ship").on("OrderStatusUpdated"))
	b.read("book", event(1, "OrderCreated", "1", 1))
	b.do("book", saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoNone})
	b.read("ship", event(2, "OrderStatusUpdated", "1", 2))
	b.do("ship", saga.Result{Outcome: saga.OutcomeRejected})
	require.NoError(t, b.Operator.CancelSaga(t.Context(), eventID(1), Action{Who: "test", Reason: "fraud"}))

	require.Equal(t, []string{"OrderCreated"}, b.sweepWithoutKafka())
}

func TestSweep_TimeoutAndItsLaterEventsDoNotWaitForKafka(t *testing.T) {
	t.Parallel()
	b := setup(t, expiringPay(), dest("ship").on("OrderStatusUpdated"))
	b.pendingOrder(1, "psp-1")
	b.read("ship", event(2, "OrderStatusUpdated", "1", 2))
	b.passDeadline()
	require.Empty(t, b.claim("pay"))
	require.Equal(t, []string{"FAILING false", "FAILING true pay"}, b.texts(timeoutsSQL))

	require.Empty(t, b.sweepWithoutKafka())
}
