package sagastore

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/saga"
)

// RenderUndo returns an undo that names the key and the response that it was rendered from.
func (sameFile) RenderUndo(_ context.Context, do OpenStep, response Exchange) (saga.UndoMode, []byte, error) {
	return saga.UndoPinned, []byte("refund " + do.Key + " " + string(response.Body)), nil
}

func (b *testBundle) acceptConflict(dir saga.Direction) error {
	return b.AcceptConflict(b.t.Context(), eventID(1), "pay", dir, sameFile{}, operatorKim)
}

// retriedPayment returns the two requests of a payment that was rejected during a hold and retried.
// The second, psp-2, is pending.
func (b *testBundle) retriedPayment() (first, second Claimed) {
	b.t.Helper()
	_, err := b.pool.Exec(b.t.Context(), "INSERT INTO ebb.compensation_holds VALUES ('pay', true, 'too many failures')")
	require.NoError(b.t, err)
	first = b.pendingOrder(1, "psp-1")
	b.requireDelivery(byID("psp-1"), saga.OutcomeRejected, saga.DeliveryApplied)
	require.NoError(b.t, b.Retry(b.t.Context(), eventID(1), "pay", saga.Do, operatorKim))
	return first, b.accept("psp-2")
}

func TestAcceptConflict_UndoesTheRequestThatSucceeded(t *testing.T) {
	t.Parallel()
	for name, reference := range map[string]func(Claimed) Callback{"by key": byKey, "by ID": func(Claimed) Callback { return byID("psp-1") }} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, pay())
			first, _ := b.retriedPayment()
			b.requireDelivery(reference(first), saga.OutcomeSucceeded, saga.DeliveryConflict)
			require.ErrorIs(t, b.acceptConflict(saga.Do), saga.ErrInProgress)

			b.requireDelivery(byID("psp-2"), saga.OutcomeRejected, saga.DeliveryApplied)
			require.NoError(t, b.CompensateSaga(t.Context(), eventID(1), operatorKim))
			b.startCompensation()
			require.NoError(t, b.acceptConflict(saga.Do))
			require.ErrorIs(t, b.acceptConflict(saga.Do), saga.ErrNoConflict)
			undo := b.do("pay", saga.Result{Outcome: saga.OutcomeSucceeded})
			require.Equal(t, "refund "+first.Key+" payload SUCCEEDED", string(undo.Content))
			require.Equal(t, "COMPENSATED", b.saga(1).State)

			b.requireDelivery(reference(first), saga.OutcomeSucceeded, saga.DeliveryDuplicate)
			b.requireDelivery(byID("psp-2"), saga.OutcomeRejected, saga.DeliveryDuplicate)
			b.requireDelivery(byID("psp-2"), saga.OutcomeSucceeded, saga.DeliveryConflict)
			require.ErrorIs(t, b.acceptConflict(saga.Do), saga.ErrOtherSuccess)
		})
	}
}

func TestAcceptConflict_RefusesAfterSuccessUnderAnotherKey(t *testing.T) {
	t.Parallel()
	b := setup(t, pay())
	b.retriedPayment()
	b.requireDelivery(byID("psp-2"), saga.OutcomeSucceeded, saga.DeliveryApplied)
	b.requireDelivery(byID("psp-1"), saga.OutcomeSucceeded, saga.DeliveryConflict)
	require.ErrorIs(t, b.acceptConflict(saga.Do), saga.ErrOtherSuccess)
	require.NoError(t, b.DismissConflict(t.Context(), eventID(1), "pay", saga.Do, operatorKim))

	b.requireDelivery(byID("psp-2"), saga.OutcomeRejected, saga.DeliveryConflict)
	require.ErrorIs(t, b.acceptConflict(saga.Do), saga.ErrOtherSuccess, "psp-1 may still stand")
}

func TestAcceptConflict_DoesNotRepeatManualRefund(t *testing.T) {
	t.Parallel()
	b := setup(t, pay())
	b.requireDelivery(byKey(b.pendingOrder(1, "psp-1")), saga.OutcomeSucceeded, saga.DeliveryApplied)
	require.NoError(t, b.CompensateSaga(t.Context(), eventID(1), operatorKim))
	b.startCompensation()
	refund := b.accept("psp-2")
	require.NoError(t, b.ResolveManually(t.Context(), eventID(1), "pay", saga.Undo, "wire 7", Resolution{}, operatorKim))
	b.requireDelivery(byKey(refund), saga.OutcomeRejected, saga.DeliveryConflict)
	require.ErrorIs(t, b.acceptConflict(saga.Undo), saga.ErrOtherSuccess)
}

func TestAcceptConflict_FailureSurvivesRestore(t *testing.T) {
	t.Parallel()
	b := setup(t, pay())
	c := b.pendingOrder(1, "psp-1")
	b.requireDelivery(byKey(c), saga.OutcomeSucceeded, saga.DeliveryApplied)
	b.requireDelivery(byKey(c), saga.OutcomeRejected, saga.DeliveryConflict)
	require.NoError(t, b.acceptConflict(saga.Do))

	b = b.restored(pay())
	success := LostStep{PublishedStep: saga.PublishedStep{Saga: c.Saga, Dest: "pay", Kind: saga.StepSucceeded, Seq: 1}}
	result, err := b.Restore(t.Context(), Loss{}, []*Lost{{Aggregate: c.Aggregate, Steps: []LostStep{success}}})
	require.NoError(t, err)
	require.Empty(t, result.Unapplied)
	require.Equal(t, "PARKED", b.saga(1).state("pay", "do"))
}
