package sagastore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func (b *testBundle) sagaStates() []string {
	return b.texts("SELECT state FROM ebb.sagas ORDER BY aggregate_version")
}

// ship authorizes the order as event 1, and captures the payment as event n.
func (b *testBundle) ship(n int) {
	b.t.Helper()
	b.authorize(orderEvent(1, "OrderCreated"), "first")
	b.read("capture", orderEvent(n, "OrderShipped"))
	b.do("capture", succeeded)
}

// A cancel arrives late if it is retried from a dead letter or replayed.
func TestCancel_ArrivesAfterLaterPivot(t *testing.T) {
	t.Parallel()
	eachLoad(t, func(t *testing.T, b *testBundle) {
		b.authorize(orderEvent(1, "OrderCreated"), "first")
		b.read("capture", orderEvent(3, "OrderShipped"))
		capture, _ := b.claimCapture()
		b.read("", orderEvent(2, "OrderCanceled"))
		require.Equal(t, []string{"COMPLETED", "RUNNING"}, b.sagaStates())

		b.recordAndClaim(&fakeReserver{}, success(capture))
		require.Equal(t, []string{"COMPLETED", "COMPLETED"}, b.sagaStates())
		require.Contains(t, b.saga(1).Attention, "after the pivot")

		require.NoError(t, b.Operator.CompensateSaga(t.Context(), eventID(1), by))
		require.Equal(t, []string{"FAILING", "FAILING"}, b.sagaStates())
	})
}

func TestCancelSaga_CoversEventsAfterKeptCancel(t *testing.T) {
	t.Parallel()
	b := setup(t, checkout()...)
	b.ship(2)
	b.read("", orderEvent(3, "OrderCanceled"))
	require.NoError(t, b.Operator.KeepPastPivot(t.Context(), eventID(1), by))
	b.authorize(orderEvent(4, "OrderChanged"), "second")

	require.NoError(t, b.Operator.CancelSaga(t.Context(), eventID(1), by))
	require.NoError(t, b.Operator.KeepPastPivot(t.Context(), eventID(1), by))
	require.Empty(t, b.saga(1).Attention, "the kept cancel is not asked about again")

	require.NoError(t, b.Operator.CancelSaga(t.Context(), eventID(1), by))
	require.NoError(t, b.Operator.CompensateSaga(t.Context(), eventID(1), by))
	require.Equal(t, []string{"FAILING", "FAILING", "FAILING"}, b.sagaStates())
}

func TestClaim_SecondOrderDoesNotUseFirstPayment(t *testing.T) {
	t.Parallel()
	for name, keys := range map[string]string{"kept": "cancel_after_pivot: keep\n", "undecided": ""} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, checkout()...)
			b.addToSource(keys)
			b.ship(2)
			b.read("authorize", orderEvent(3, "OrderCanceled"), orderEvent(4, "OrderCreated"))
			b.read("capture", orderEvent(5, "OrderShipped"))
			require.Empty(t, b.claim("capture"))
			b.read("", orderEvent(6, "OrderCanceled"))
			require.Empty(t, b.claim("capture"))
			require.Contains(t, b.saga(4).Attention, "creates the aggregate again")

			require.NoError(t, b.Retry(t.Context(), eventID(4), "authorize", saga.Do, by))
			require.Len(t, b.claim("authorize"), 1)
		})
	}
}

func TestCancel_OutlastsTimedOutPivot(t *testing.T) {
	t.Parallel()
	capture := with(dest("capture"), isPivot).on("OrderShipped")
	capture.Rules.PendingTimeout = time.Hour
	capture.Rules.CompensateOnTimeout = true
	b := setup(t, dest("authorize").on("OrderCreated", "OrderChanged"), capture)
	b.histories.whole = 0
	b.authorize(orderEvent(1, "OrderChanged"), "first") // unlike a create, a partial load omits it
	b.read("capture", orderEvent(2, "OrderShipped"))
	pending := saga.Result{Outcome: saga.OutcomePending}
	b.do("capture", pending)
	b.passDeadline()
	b.do("capture", pending)
	b.read("", orderEvent(3, "OrderCanceled"))
	b.compensate()
	b.passDeadline()
	b.do("capture", saga.Result{Outcome: saga.OutcomeRejected})
	require.Equal(t, []string{"FAILING", "COMPENSATED"}, b.sagaStates())
}
