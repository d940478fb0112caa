package sagastore

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// expiringPay returns a destination whose second failed saga starts a hold.
func expiringPay() Destination {
	d := pay()
	d.Rules.PendingTimeout = time.Hour
	d.Rules.CompensateOnTimeout = true
	d.Rules.Hold = saga.HoldPolicy{Count: 1}
	return d
}

func (b *testBundle) passDeadline() {
	b.mustExec("UPDATE ebb.steps SET first_attempt_at = now() - interval '61 minutes', next_attempt_at = now() WHERE state = 'RESOLVING'")
}

const timeoutsSQL = "SELECT concat_ws(' ', state, timed_out::text, nullif(cause, '')) FROM ebb.sagas ORDER BY 1"

func TestTimeout_ConfirmedByPollIsNeverHeld(t *testing.T) {
	t.Parallel()
	b := setup(t, expiringPay())
	pending := saga.Result{Outcome: saga.OutcomePending, Abort: saga.AbortDue}
	b.read("pay", event(1, "OrderCreated", "1", 1), event(2, "OrderCreated", "2", 1))
	for _, c := range b.claim("pay") {
		require.NoError(t, b.finish(c, pending))
	}
	b.passDeadline()
	for _, c := range b.claim("pay") {
		require.False(t, c.Aborting)
		require.NoError(t, b.finish(c, pending))
	}
	require.Equal(t, []string{"FAILING true", "FAILING true"}, b.texts(timeoutsSQL))

	aborts := b.claim("pay")
	require.Len(t, aborts, 2)
	require.True(t, aborts[0].Aborting)
	require.NoError(t, b.finish(aborts[0], saga.Result{Outcome: saga.OutcomeAbort}))
	require.False(t, b.do("pay", saga.Result{Outcome: saga.OutcomeRejected}).Aborting)
}

func TestTimeout_MissingCallbacksAreHeld(t *testing.T) {
	t.Parallel()
	b := setup(t, expiringPay())
	for n := 1; n <= 2; n++ {
		b.pendingOrder(n, fmt.Sprint("psp-", n))
	}
	b.passDeadline()
	require.Empty(t, b.claim("pay"))
	require.Equal(t, []string{"FAILING true pay", "RUNNING false"}, b.texts(timeoutsSQL))

	by := Action{Who: "test", Reason: "the webhook works"}
	held := saga.ID{}
	require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT saga_id FROM ("+HeldStepsSQL+") h").Scan((*[16]byte)(&held)))
	require.NoError(t, b.Operator.CompensateSaga(t.Context(), held, by))
	require.Equal(t, []string{"FAILING true pay", "FAILING true pay"}, b.texts(timeoutsSQL))
	require.Equal(t, []string{"RESOLVING", "RESOLVING"}, b.texts("SELECT state FROM ebb.steps"))
}

func TestTimeout_IsNotReportedAsRejection(t *testing.T) {
	t.Parallel()
	b := setup(t, expiringPay(), dest("ship").on("OrderStatusUpdated"))
	for n := 1; n <= 2; n++ { // the second timeout is held
		b.pendingOrder(n, fmt.Sprint("psp-", n))
		b.read("ship", event(10+n, "OrderStatusUpdated", fmt.Sprint(n), 2))
	}
	b.passDeadline()
	require.Empty(t, b.claim("pay"))
	held := saga.ID{}
	require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT saga_id FROM ("+HeldStepsSQL+") h").Scan((*[16]byte)(&held)))
	require.NoError(t, b.Operator.CompensateSaga(t.Context(), held, Action{Who: "test", Reason: "the webhook works"}))

	for n := 1; n <= 2; n++ {
		b.read("ship", event(20+n, "OrderStatusUpdated", fmt.Sprint(n), 3))
		sagas, err := b.Views.SagasOf(t.Context(), Key{"order", fmt.Sprint(n)})
		require.NoError(t, err)
		require.Len(t, sagas, 3)
		require.True(t, sagas[0].TimedOut)
		require.Empty(t, sagas[0].RejectedBy())
		for _, later := range sagas[1:] {
			require.Empty(t, later.RejectedBy())
			require.Equal(t, "undone along with the aggregate's create event", later.Reason)
			require.True(t, later.FailedWithCreate)
		}
	}
}

func TestTimeout_UndoesLateSuccess(t *testing.T) {
	t.Parallel()
	b := setup(t, expiringPay())
	b.read("pay", event(1, "OrderCreated", "1", 1))
	c := b.do("pay", saga.Result{Outcome: saga.OutcomePending, Callback: true, Abort: saga.AbortUndoLater})
	b.passDeadline()
	require.Empty(t, b.claim("pay"))
	b.beginAll(1)
	require.Equal(t, []string{"COMPENSATING true pay"}, b.texts(timeoutsSQL))

	b.requireDelivery(byKey(c), saga.OutcomeSucceeded, saga.DeliveryApplied)
	require.Equal(t, "refund", string(b.do("pay", saga.Result{Outcome: saga.OutcomeSucceeded}).Content))
	require.Equal(t, []string{"COMPENSATED true pay"}, b.texts(timeoutsSQL))
}

// Steps that are undone later stay at the head of their destination's queue, and must not hide the next one from a
// partial load.
func TestCancel_StepsThatAreUndoneLaterBlockNothing(t *testing.T) {
	t.Parallel()
	b := setup(t, expiringPay().on("OrderCreated", "OrderChanged"))
	b.histories.whole = 0
	b.read("pay", orderEvent(1, "OrderCreated"))
	b.do("pay", succeeded)
	for n := 2; n <= 5; n++ {
		b.read("pay", orderEvent(n, "OrderChanged"))
		b.do("pay", saga.Result{Outcome: saga.OutcomePending, Callback: true, Abort: saga.AbortUndoLater})
		require.NoError(t, b.Operator.CompensateSaga(t.Context(), eventID(n), by))
		b.compensate()
	}
	b.read("pay", orderEvent(6, "OrderChanged"), orderEvent(7, "OrderChanged"))
	require.Equal(t, eventID(6), b.do("pay", succeeded).Saga)
	require.Equal(t, eventID(7), b.do("pay", succeeded).Saga)
}
