package saga

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording"
)

// dropPayback returns an order whose return has restocked its item, and whose payback was rejected and then dropped by
// cancel. The undo of the seat is rejected, and that of the card waits for it.
func dropPayback(t *testing.T, cancel func(o *shopOrder, first *Saga)) (o *shopOrder, first, returned *Saga) {
	o = newShopOrder(t)
	first = o.write(Create, 1, "card", "seat")
	returned = o.write(Change, 2, "points", "payback")
	o.answer(first, "card", Do, OutcomeSucceeded)
	o.answer(first, "seat", Do, OutcomeSucceeded)
	o.answer(returned, "payback", Do, OutcomeRejected)
	o.run(wording.NeedsAction, "do points")
	cancel(o, first)
	o.startNext()
	o.answer(returned, "points", Undo, OutcomeSucceeded)
	o.answer(first, "seat", Undo, OutcomeRejected)
	require.Equal(t, Compensated, returned.State)
	return o, first, returned
}

func cancelByService(o *shopOrder, _ *Saga) { o.Cancel(o.env, CancelLimit(3), "canceled") }

func TestDroppedCall_ParksIfItsBasisRemains(t *testing.T) {
	t.Parallel()
	cancels := map[string]func(*shopOrder, *Saga){
		"service": cancelByService,
		"operator, then service": func(o *shopOrder, first *Saga) {
			require.NoError(o.t, o.CancelByOperator(o.env, first.ID, "asked"))
			cancelByService(o, first)
		},
	}
	keeps := map[string]func(*shopOrder, *Saga) error{
		"stop": func(o *shopOrder, first *Saga) error { return o.StopUndo(o.env, first.ID, "seat", "used") },
		"skip": func(o *shopOrder, first *Saga) error {
			require.NoError(o.t, o.SkipStep(o.env, first.ID, "seat", Undo, "used"))
			return o.SkipStep(o.env, first.ID, "card", Undo, "used")
		},
	}
	for by, cancel := range cancels {
		for name, keep := range keeps {
			t.Run(by+", "+name, func(t *testing.T) {
				t.Parallel()
				o, first, returned := dropPayback(t, cancel)
				impact, err := o.ApplyWithImpact(o.env, func() error { return keep(o, first) })
				require.NoError(t, err)
				require.Contains(t, impact.Consequences, Consequence{Kind: CallMayBeOwed, Saga: returned.ID, Dest: "payback"})
				o.run(wording.NeedsAction)
				require.NotZero(t, returned.Step("payback", Do).Since, "the rejected key is not used again")

				o.Cancel(o.env, CancelLimit(4), "canceled again")
				require.True(t, returned.Step("payback", Do).isParkedWithoutCreate())
				require.NoError(t, o.RetryAndPark(o.env, returned.ID, "payback", Do))
				o.run(wording.PartlyUndone, "do payback")
			})
		}
	}
}

func TestDroppedCall_StaysDroppedIfAnUndoCoversIt(t *testing.T) {
	t.Parallel()
	o, first, _ := dropPayback(t, cancelByService)
	require.NoError(t, o.SkipStep(o.env, first.ID, "seat", Undo, "used"))
	o.run(wording.PartlyUndone, "undo card")
}

// A payback that cannot be aborted delays no undo. Its result still decides whether the customer is owed money.
func TestDroppedCall_WasPendingAtTheCancel(t *testing.T) {
	t.Parallel()
	for outcome, want := range map[Outcome]wording.Status{
		OutcomeSucceeded: wording.PartlyUndone,
		OutcomeRejected:  wording.NeedsAction,
	} {
		t.Run(outcome.String(), func(t *testing.T) {
			t.Parallel()
			o := newShopOrder(t)
			first := o.write(Create, 1, "card", "seat")
			o.run(wording.Completed, "do card", "do seat")
			returned := o.write(Change, 2, "payback")
			epoch, err := o.Claim(o.env, returned.ID, "payback", Do, "worker", o.env.Now)
			require.NoError(t, err)
			pending := Result{Outcome: OutcomePending, Callback: true, Abort: AbortUndoLater}
			require.NoError(t, o.Record(o.env, returned.ID, "payback", Do, epoch, pending))

			cancelByService(o, first)
			o.startNext()
			o.answer(first, "seat", Undo, OutcomeRejected)
			require.NoError(t, o.StopUndo(o.env, first.ID, "seat", "used"))
			require.True(t, returned.Step("payback", Do).Pending())

			delivery, err := o.Deliver(o.env, returned.ID, "payback", Do, Result{Outcome: outcome, UndoMode: UndoNone})
			require.NoError(t, err)
			require.Equal(t, DeliveryApplied, delivery)
			o.run(want)
		})
	}
}

func TestDroppedCall_ParksOnlyIfItNamesACallWithoutUndo(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	first := o.write(Create, 1, "card", "debit")
	o.run(wording.Completed, "do card", "do debit")
	covered := o.write(Change, 2, "payback")
	uncovered := o.write(Change, 3, "credit")

	o.Cancel(o.env, CancelLimit(4), "canceled")
	o.run(wording.NeedsAction, "undo card")
	require.Equal(t, Compensated, first.State)
	require.Equal(t, Compensated, covered.State)
	require.NoError(t, o.RetryAndPark(o.env, uncovered.ID, "credit", Do))
	o.run(wording.Undone, "do credit")
}

func TestDroppedCall_AsksAgainAboutACallInDoubt(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	o.write(Create, 1, "debit")
	o.run(wording.Completed, "do debit")
	returned := o.write(Change, 2, "restock", "credit")
	o.answer(returned, "restock", Do, OutcomeUnknown)

	o.Cancel(o.env, CancelLimit(3), "canceled")
	o.run(wording.NeedsAction)
	require.NoError(t, o.RetryAndPark(o.env, returned.ID, "credit", Do))
	o.run(wording.NeedsAction, "do credit")
	require.True(t, returned.Step("restock", Do).InDoubt())

	require.NoError(t, o.ResolveHappened(o.env, returned.ID, "restock", Do, UndoNone))
	o.run(wording.Undone)
}

func TestDroppedCall_OperatorHasTheLastWord(t *testing.T) {
	t.Parallel()
	o, first, returned := dropPayback(t, cancelByService)
	require.NoError(t, o.StopUndo(o.env, first.ID, "seat", "used"))
	require.NoError(t, o.Compensate(o.env, returned.ID, "not owed"))
	o.run(wording.PartlyUndone)
}

func TestDroppedCall_SurvivesRestore(t *testing.T) {
	t.Parallel()
	o, first, returned := dropPayback(t, cancelByService)
	history := PublishedHistory{
		Steps: []PublishedStep{
			{Saga: returned.ID, Dest: "points", Kind: StepUndone},
			{Saga: returned.ID, Dest: "payback", Kind: StepFailed},
		},
		Sagas: []PublishedSaga{
			{ID: returned.ID, Kind: CompensationRequested},
			{ID: returned.ID, Kind: SagaCompensated, Revision: returned.Revision},
		},
		Cancels: []PublishedCancel{{Limit: CancelLimit(3)}},
	}
	require.NoError(t, o.StopUndo(o.env, first.ID, "seat", "used"))
	o.Restore(o.env, history)
	o.run(wording.NeedsAction)
	require.Equal(t, Parked, returned.Step("payback", Do).State)
}

func TestDroppedCall_ParksBehindAnAttemptThatMadeNoCall(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	first := o.write(Create, 1, "card", "seat")
	o.run(wording.Completed, "do card", "do seat")
	o.Cancel(o.env, CancelLimit(2), "canceled")
	o.startNext()
	o.answer(first, "seat", Undo, OutcomeRejected)
	require.NoError(t, o.StopUndo(o.env, first.ID, "seat", "used"))
	o.write(Create, 3, "card", "seat")
	returned := o.write(Change, 4, "points", "payback")

	o.Cancel(o.env, CancelLimit(5), "canceled again")
	o.run(wording.NeedsAction)
	payback := returned.Step("payback", Do)
	require.True(t, payback.isParkedWithoutCreate())
	require.Empty(t, o.CoveringUndos(returned, payback))
}

func TestCoveringUndos_NameARefundThatFollowsTheStop(t *testing.T) {
	t.Parallel()
	o, first, returned := dropPayback(t, cancelByService)
	require.NoError(t, o.StopUndo(o.env, first.ID, "seat", "used"))
	payback := returned.Step("payback", Do)
	require.Empty(t, o.CoveringUndos(returned, payback))

	require.NoError(t, o.ResolveManually(o.env, first.ID, "card", Undo, UndoBroken, "ticket 1"))
	require.Equal(t, []string{"card"}, o.CoveringUndos(returned, payback))
}
