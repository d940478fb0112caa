package saga

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording"
)

// dropPayback returns an order whose return has restocked its item, and whose payback was rejected and then dropped by
// cancel. The restocking has yet to be undone.
func dropPayback(t *testing.T, cancel func(o *shopOrder, first *Saga)) (o *shopOrder, returned *Saga) {
	o = newShopOrder(t)
	first := o.write(Create, 1, "card")
	returned = o.write(Change, 2, "points", "payback")
	o.answer(first, "card", Do, OutcomeSucceeded)
	o.answer(returned, "payback", Do, OutcomeRejected)
	o.run(wording.NeedsAction, "do points")
	cancel(o, first)
	return o, returned
}

func cancelByService(o *shopOrder, _ *Saga) { o.Cancel(o.env, CancelLimit(3), "canceled") }

func TestDroppedCall_ParksAndOutlastsFurtherCancels(t *testing.T) {
	t.Parallel()
	for by, cancel := range map[string]func(*shopOrder, *Saga){
		"service": cancelByService,
		"operator, then service": func(o *shopOrder, first *Saga) {
			require.NoError(o.t, o.CancelByOperator(o.env, first.ID, "asked"))
			cancelByService(o, first)
		},
	} {
		t.Run(by, func(t *testing.T) {
			t.Parallel()
			o, returned := dropPayback(t, cancel)
			o.run(wording.NeedsAction, "undo points", "undo card")
			payback := returned.Step("payback", Do)
			require.NotZero(t, payback.Since, "the rejected key is not used again")
			require.Equal(t, []string{"card", "points"}, o.UndosBeside(payback))

			o.Cancel(o.env, CancelLimit(4), "canceled again")
			require.True(t, payback.isParkedWithoutCreate())
			require.NoError(t, o.RetryAndPark(o.env, returned.ID, "payback", Do))
			o.run(wording.Undone, "do payback")
			require.Equal(t, Compensated, returned.State, "its points have been undone")
		})
	}
}

// The refund of the card pays what is left, so it has to know whether the payback has succeeded.
func TestDroppedCall_PendingDebtDelaysTheUndoOfItsBasis(t *testing.T) {
	t.Parallel()
	for _, outcome := range []Outcome{OutcomeSucceeded, OutcomeRejected} {
		t.Run(outcome.String(), func(t *testing.T) {
			t.Parallel()
			o := newShopOrder(t)
			first := o.write(Create, 1, "card")
			o.run(wording.Completed, "do card")
			returned := o.write(Change, 2, "payback")
			epoch, err := o.Claim(o.env, returned.ID, "payback", Do, "worker", o.env.Now)
			require.NoError(t, err)
			pending := Result{Outcome: OutcomePending, Callback: true, Abort: AbortUndoLater}
			require.NoError(t, o.Record(o.env, returned.ID, "payback", Do, epoch, pending))

			cancelByService(o, first)
			o.run(wording.Waiting)
			_, err = o.Deliver(o.env, returned.ID, "payback", Do, Result{Outcome: outcome, UndoMode: UndoNone})
			require.NoError(t, err)
			want := map[Outcome]wording.Status{OutcomeSucceeded: wording.Undone, OutcomeRejected: wording.NeedsAction}
			o.run(want[outcome], "undo card")
		})
	}
}

func TestDroppedCall_ParksWhateverItRunsAfter(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		placed, returned []string // the last call of the return is the owed one
	}{
		"a call that is undone":       {[]string{"card"}, []string{"payback"}},
		"a call without an undo":      {[]string{"debit"}, []string{"credit"}},
		"nothing":                     {[]string{"card"}, []string{"void"}},
		"a call of its own event":     {[]string{"debit"}, []string{"parcel", "repay"}},
		"a call that the order lacks": {[]string{"debit"}, []string{"payback"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := newShopOrder(t)
			first := o.write(Create, 1, c.placed...)
			o.succeedAll()
			returned := o.write(Change, 3, c.returned...)
			owed := c.returned[len(c.returned)-1]

			impact, err := o.ApplyWithImpact(o.env, func() error { return o.CancelByOperator(o.env, first.ID, "asked") })
			require.NoError(t, err)
			require.Contains(t, impact.Consequences, Consequence{Kind: CallMayBeOwed, Saga: returned.ID, Dest: owed})
			o.succeedAll()
			require.True(t, returned.Step(owed, Do).isParkedWithoutCreate())
		})
	}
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
	o, returned := dropPayback(t, cancelByService)
	o.succeedAll()
	require.NoError(t, o.Compensate(o.env, returned.ID, "not owed"))
	o.run(wording.Undone)
}

func TestDroppedCall_SurvivesRestore(t *testing.T) {
	t.Parallel()
	o, returned := dropPayback(t, cancelByService)
	o.succeedAll()
	o.Restore(o.env, PublishedHistory{
		Steps: []PublishedStep{
			{Saga: returned.ID, Dest: "points", Kind: StepUndone},
			{Saga: returned.ID, Dest: "payback", Kind: StepFailed},
		},
		Sagas: []PublishedSaga{
			{ID: returned.ID, Kind: CompensationRequested},
			{ID: returned.ID, Kind: SagaCompensated, Revision: returned.Revision - 1},
		},
		Cancels: []PublishedCancel{{Limit: CancelLimit(3)}},
	})
	o.run(wording.NeedsAction)
	require.Equal(t, Parked, returned.Step("payback", Do).State)
}

// dropFeeOfCreate returns an order whose create has charged a card, and whose fee was rejected and then dropped by a cancel.
func dropFeeOfCreate(t *testing.T) (o *shopOrder, placed *Saga) {
	o = newShopOrder(t)
	placed = o.write(Create, 1, "card", "payback")
	o.answer(placed, "card", Do, OutcomeSucceeded)
	o.answer(placed, "payback", Do, OutcomeRejected)

	impact, err := o.ApplyWithImpact(o.env, func() error { return o.CancelByOperator(o.env, placed.ID, "asked") })
	require.NoError(t, err)
	require.Equal(t, []Consequence{{Kind: CallMayBeOwed, Saga: placed.ID, Dest: "payback"}}, impact.Consequences)
	o.run(wording.NeedsAction, "undo card")
	return o, placed
}

func TestDroppedCall_OfCreateWaitsForAnAnswer(t *testing.T) {
	t.Parallel()
	for name, answer := range map[string]func(*shopOrder, ID) error{
		"skip": func(o *shopOrder, id ID) error { return o.SkipStep(o.env, id, "payback", Do, "waived") },
		"manual": func(o *shopOrder, id ID) error {
			return o.ResolveManually(o.env, id, "payback", Do, UndoNone, "invoice 7")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o, placed := dropFeeOfCreate(t)
			require.Equal(t, []string{"card"}, o.UndosBeside(placed.Step("payback", Do)))
			require.ErrorIs(t, o.RetryAndPark(o.env, placed.ID, "payback", Do), ErrAlreadyCompensated)

			cancelByService(o, placed)
			o.run(wording.NeedsAction)
			require.NoError(t, answer(o, placed.ID))
			o.run(wording.Undone)
		})
	}
}

func TestDroppedCall_OfCreateDelaysNothing(t *testing.T) {
	t.Parallel()
	o, placed := dropFeeOfCreate(t)
	o.OpenConflict(o.env, placed.ID, "card", Undo)
	require.NoError(t, o.AcceptFailure(o.env, placed.ID, "card", Undo, "failed"))
	o.run(wording.NeedsAction, "undo card")

	o.write(Create, 2, "card")
	o.run(wording.NeedsAction, "do card")
}

func TestDroppedCall_OfCreateIsOwedFromItsTurn(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		before func(o *shopOrder, placed *Saga)
		want   wording.Status
	}{
		"nothing was sent":     {func(*shopOrder, *Saga) {}, wording.Undone},
		"the card is declined": {func(o *shopOrder, s *Saga) { o.answer(s, "card", Do, OutcomeRejected) }, wording.Undone},
		"the card is charged":  {func(o *shopOrder, s *Saga) { o.answer(s, "card", Do, OutcomeSucceeded) }, wording.NeedsAction},
		"its delay has not ended": {func(o *shopOrder, s *Saga) {
			o.answer(s, "card", Do, OutcomeSucceeded)
			s.Step("payback", Do).NotBefore = o.env.Now + 1
		}, wording.Undone},
		"an operator undoes the order because of it": {func(o *shopOrder, s *Saga) {
			o.answer(s, "card", Do, OutcomeSucceeded)
			o.answer(s, "payback", Do, OutcomeRejected)
			require.NoError(o.t, o.Compensate(o.env, s.ID, "cannot be paid"))
		}, wording.Undone},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := newShopOrder(t)
			placed := o.write(Create, 1, "card", "payback")
			c.before(o, placed)
			cancelByService(o, placed)
			o.succeedAll()
			require.Equal(t, c.want, o.Status(o.env))
		})
	}
}
