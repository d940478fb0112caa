package sagastore

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// RenderUndo returns an undo that names the key and the response that it was rendered from.
func (sameFile) RenderUndo(_ context.Context, do OpenStep, response Exchange) (saga.UndoMode, []byte, error) {
	return saga.UndoPinned, []byte("refund " + do.Key + " " + string(response.Body)), nil
}

func (b *testBundle) acceptConflict(dir saga.Direction) error {
	return b.Operator.AcceptConflict(b.t.Context(), eventID(1), "pay", dir, sameFile{}, operatorKim)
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
			require.NoError(t, b.Operator.CompensateSaga(t.Context(), eventID(1), operatorKim))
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
	require.NoError(t, b.Operator.DismissConflict(t.Context(), eventID(1), "pay", saga.Do, operatorKim))

	b.requireDelivery(byID("psp-2"), saga.OutcomeRejected, saga.DeliveryConflict)
	require.ErrorIs(t, b.acceptConflict(saga.Do), saga.ErrOtherSuccess, "psp-1 may still stand")
}

func TestAcceptConflict_DoesNotRepeatManualRefund(t *testing.T) {
	t.Parallel()
	b := setup(t, pay())
	b.requireDelivery(byKey(b.pendingOrder(1, "psp-1")), saga.OutcomeSucceeded, saga.DeliveryApplied)
	require.NoError(t, b.Operator.CompensateSaga(t.Context(), eventID(1), operatorKim))
	b.startCompensation()
	refund := b.accept("psp-2")
	require.NoError(t, b.Operator.ResolveManually(t.Context(), eventID(1), "pay", saga.Undo, "wire 7", Resolution{}, operatorKim))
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
	result, err := b.Restorer.Restore(t.Context(), Loss{}, []*Lost{{Aggregate: c.Aggregate, Steps: []LostStep{success}}})
	require.NoError(t, err)
	require.Empty(t, result.Unapplied)
	require.Equal(t, "PARKED", b.saga(1).state("pay", "do"))
	require.Equal(t, "RUNNING", b.saga(1).State)
	require.ErrorIs(t, b.acceptConflict(saga.Do), saga.ErrNoConflict)
}

// reportFailure delivers a failure with the given payload.
func (b *testBundle) reportFailure(c Callback, payload string) saga.Delivery {
	b.t.Helper()
	got, err := b.Steps.Deliver(b.t.Context(), c, func(context.Context, OpenStep) (*AttemptResult, error) {
		return &AttemptResult{Result: saga.Result{Outcome: saga.OutcomeRejected}, Exchange: Exchange{Status: 200, Body: []byte(payload)}}, nil
	})
	require.NoError(b.t, err)
	return got.Effect
}

// reportSuccess delivers a success with the given payload, which has the vendor ID unless that is "".
func (b *testBundle) reportSuccess(c Callback, vendorID, payload string) saga.Delivery {
	b.t.Helper()
	got, err := b.Steps.Deliver(b.t.Context(), c, func(context.Context, OpenStep) (*AttemptResult, error) {
		return &AttemptResult{
			Result: succeeded, Undo: []byte("refund"), VendorID: vendorID, Exchange: Exchange{Status: 200, Body: []byte(payload)},
		}, nil
	})
	require.NoError(b.t, err)
	return got.Effect
}

// paidOrder starts saga 1, whose payment psp-1 succeeds without a callback.
func (b *testBundle) paidOrder() Claimed {
	b.t.Helper()
	b.read("pay", event(1, "OrderCreated", "1", 1))
	c := b.claim("pay")[0]
	errs, err := b.Steps.Record(b.t.Context(), []AttemptResult{{
		Claimed: c, Result: saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned}, Undo: []byte("refund"), VendorID: "psp-1",
		Exchange: Exchange{Sent: true, Status: 200, Body: []byte("paid")},
	}})
	require.NoError(b.t, err)
	require.NoError(b.t, errs[0])
	return c
}

func TestDeliver_SuccessAfterAcceptedFailureIsConflict(t *testing.T) {
	t.Parallel()
	for name, reference := range map[string]func(Claimed) Callback{"by key": byKey, "by ID": func(Claimed) Callback { return byID("psp-1") }} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, pay())
			first := reference(b.paidOrder())
			b.requireDelivery(first, saga.OutcomeRejected, saga.DeliveryConflict)
			require.NoError(t, b.acceptConflict(saga.Do))
			require.NoError(t, b.Retry(t.Context(), eventID(1), "pay", saga.Do, operatorKim))
			b.accept("psp-2")
			require.Equal(t, "RUNNING", b.saga(1).State)
			b.requireDelivery(byID("psp-2"), saga.OutcomeSucceeded, saga.DeliveryApplied)
			require.Equal(t, "COMPLETED", b.saga(1).State)

			require.Equal(t, saga.DeliveryDuplicate, b.reportFailure(first, "another failure"))
			b.requireDelivery(first, saga.OutcomeSucceeded, saga.DeliveryConflict)
			require.Contains(t, b.saga(1).Attention, "contradicts")
			require.ErrorIs(t, b.acceptConflict(saga.Do), saga.ErrOtherSuccess)
		})
	}
}

// The vendor reports a payment as paid, as failed, and as paid after all. By then, the customer has
// paid again.
func TestDeliver_SecondSuccessAfterAcceptedFailureIsConflict(t *testing.T) {
	t.Parallel()
	byFirstID := func(Claimed) Callback { return byID("psp-1") }
	for name, tc := range map[string]struct {
		vendorID      string
		earlier, last func(Claimed) Callback
	}{
		"by key, without an ID": {"", byKey, byKey},
		"by ID":                 {"psp-1", byFirstID, byFirstID},
		"by ID and then by key": {"psp-1", byFirstID, byKey},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, pay())
			first := b.pendingOrder(1, tc.vendorID)
			require.Equal(t, saga.DeliveryApplied, b.reportSuccess(tc.earlier(first), tc.vendorID, "paid"))
			require.Equal(t, saga.DeliveryConflict, b.reportFailure(tc.earlier(first), "failed"))
			require.NoError(t, b.acceptConflict(saga.Do))
			require.NoError(t, b.Retry(t.Context(), eventID(1), "pay", saga.Do, operatorKim))
			b.accept("psp-2")
			b.requireDelivery(byID("psp-2"), saga.OutcomeSucceeded, saga.DeliveryApplied)

			require.Equal(t, saga.DeliveryConflict, b.reportSuccess(tc.last(first), tc.vendorID, "paid after all"))
			require.Contains(t, b.saga(1).Attention, "contradicts")
		})
	}
}

// Only a failure that is the latest accepted result of a request takes back its success. Here, the
// success stood until a redo refunded it, so another report of it is no news.
func TestDeliver_SuccessAfterOverruledFailureIsDuplicate(t *testing.T) {
	t.Parallel()
	for name, overrule := range map[string]func(b *testBundle){
		"the failure is dismissed": func(b *testBundle) {
			require.NoError(b.t, b.Operator.DismissConflict(b.t.Context(), eventID(1), "pay", saga.Do, operatorKim))
		},
		"a later success is accepted": func(b *testBundle) {
			require.NoError(b.t, b.acceptConflict(saga.Do))
			require.Equal(b.t, saga.DeliveryConflict, b.reportSuccess(byID("psp-1"), "psp-1", "paid after all"))
			require.NoError(b.t, b.acceptConflict(saga.Do))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, pay())
			b.paidOrder()
			require.Equal(t, saga.DeliveryConflict, b.reportFailure(byID("psp-1"), "failed"))
			overrule(b)
			b.redo(1, "pay", pay())
			b.accept("psp-2")
			b.requireDelivery(byID("psp-2"), saga.OutcomeSucceeded, saga.DeliveryApplied)

			require.Equal(t, saga.DeliveryDuplicate, b.reportSuccess(byID("psp-1"), "psp-1", "settled"))
			require.Empty(t, b.saga(1).Attention)
		})
	}
}

func TestDeliver_SuccessAfterManualResolutionIsConflict(t *testing.T) {
	t.Parallel()
	b := setup(t, pay())
	b.pendingOrder(1, "psp-1")
	charged := Resolution{UndoMode: saga.UndoPinned, Undo: []byte("refund")}
	require.NoError(t, b.Operator.ResolveManually(t.Context(), eventID(1), "pay", saga.Do, "invoice 7", charged, operatorKim))
	b.requireDelivery(byID("psp-1"), saga.OutcomeSucceeded, saga.DeliveryConflict)
	require.ErrorIs(t, b.acceptConflict(saga.Do), saga.ErrOtherSuccess)
	require.NoError(t, b.Operator.DismissConflict(t.Context(), eventID(1), "pay", saga.Do, operatorKim))

	require.NoError(t, b.Operator.CompensateSaga(t.Context(), eventID(1), operatorKim))
	b.startCompensation()
	refund := byKey(b.accept("psp-2"))
	b.requireDelivery(refund, saga.OutcomeRejected, saga.DeliveryApplied)
	require.NoError(t, b.Operator.ResolveManually(t.Context(), eventID(1), "pay", saga.Undo, "wire 7", Resolution{}, operatorKim))
	b.requireDelivery(refund, saga.OutcomeRejected, saga.DeliveryDuplicate)
	require.Empty(t, b.saga(1).Attention)
	b.requireDelivery(refund, saga.OutcomeSucceeded, saga.DeliveryConflict)
	require.Contains(t, b.saga(1).Attention, "pay undo: a delivered result contradicts")
	require.ErrorIs(t, b.acceptConflict(saga.Undo), saga.ErrOtherSuccess)
}

// The accepted failure is settled. If it still described the conflict, an operator could dismiss that, and miss a second charge.
func TestResolveManually_WarnsOfAPendingRetryAfterAnAcceptedFailure(t *testing.T) {
	t.Parallel()
	b := setup(t, pay())
	b.paidOrder()
	b.requireDelivery(byID("psp-1"), saga.OutcomeRejected, saga.DeliveryConflict)
	require.NoError(t, b.acceptConflict(saga.Do))
	require.NoError(t, b.Retry(t.Context(), eventID(1), "pay", saga.Do, operatorKim))
	b.accept("psp-2")

	charged := Resolution{UndoMode: saga.UndoPinned, Undo: []byte("refund")}
	require.NoError(t, b.Operator.ResolveManually(t.Context(), eventID(1), "pay", saga.Do, "invoice 7", charged, operatorKim))
	require.Contains(t, b.saga(1).Attention, saga.ReasonOwnRequest)
}

func TestDismissConflict_MutesOnlyItsPayload(t *testing.T) {
	t.Parallel()
	b := setup(t, pay())
	b.paidOrder()
	for _, payload := range []string{"failed", "reversed"} {
		b.reportFailure(byID("psp-1"), payload)
		require.Contains(t, b.saga(1).Attention, "contradicts")
		require.NoError(t, b.Operator.DismissConflict(t.Context(), eventID(1), "pay", saga.Do, operatorKim))
		b.reportFailure(byID("psp-1"), payload)
		require.Empty(t, b.saga(1).Attention)
	}
	require.NoError(t, b.acceptConflict(saga.Do), "the dismissal was a mistake")
	require.Equal(t, "PARKED", b.saga(1).state("pay", "do"))
	require.ErrorIs(t, b.acceptConflict(saga.Do), saga.ErrNoConflict)
}
