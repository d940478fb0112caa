package saga

import (
	"slices"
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
			o.run(wording.Undone, "undo card")
		})
	}
}

func TestDroppedCall_ParksUnlessItsWholeBasisIsUndone(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		earlier  [][]string
		returned []string // the last call is the debt
		parks    bool
	}{
		"its basis is undone":              {[][]string{{"card", "debit"}}, []string{"payback"}, false},
		"its basis has no undo":            {[][]string{{"debit"}}, []string{"credit"}, true},
		"it has no basis":                  {[][]string{{"card"}}, []string{"void"}, true},
		"through a call of its event":      {[][]string{{"debit"}}, []string{"parcel", "repay"}, true},
		"through a call of the create":     {[][]string{{"debit", "parcel"}}, []string{"repay"}, true},
		"through an event between them":    {[][]string{{"debit"}, {"parcel"}}, []string{"repay"}, true},
		"its basis is not in the order":    {[][]string{{"debit"}}, []string{"payback"}, true},
		"the call between is missing":      {[][]string{{"debit"}}, []string{"repay"}, true},
		"a notice precedes its basis":      {[][]string{{"pay", "receipt", "ship"}}, []string{"rebate"}, false},
		"a dependency is not in the order": {[][]string{{"parcel"}}, []string{"repay"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := newShopOrder(t)
			first := o.write(Create, 1, c.earlier[0]...)
			for _, dests := range c.earlier[1:] {
				o.write(Change, 2, dests...)
			}
			o.succeedAll()
			returned := o.write(Change, 3, c.returned...)
			debt := c.returned[len(c.returned)-1]

			impact, err := o.ApplyWithImpact(o.env, func() error { return o.CancelByOperator(o.env, first.ID, "asked") })
			require.NoError(t, err)
			o.succeedAll()
			isAnnounced := slices.Contains(impact.Consequences, Consequence{Kind: CallMayBeOwed, Saga: returned.ID, Dest: debt})
			require.Equal(t, c.parks, isAnnounced)
			require.Equal(t, c.parks, returned.Step(debt, Do).isParkedWithoutCreate())
		})
	}
}

func TestDroppedCall_ParksIfItsBasisWasSkipped(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	first := o.write(Create, 1, "card", "debit")
	o.answer(first, "card", Do, OutcomeSkipped)
	o.run(wording.Completed, "do debit")
	o.write(Change, 2, "payback")
	cancelByService(o, first)
	o.run(wording.NeedsAction)
}

func TestDroppedCall_ParksIfItNamesNoEarlierCallAndAnyUndoIsSkipped(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	first := o.write(Create, 1, "card", "pay")
	o.run(wording.Completed, "do card", "do pay")
	returned := o.write(Change, 2, "receipt", "ship", "rebate")
	cancelByService(o, first)
	o.startNext()
	o.answer(first, "pay", Undo, OutcomeSucceeded)
	require.Equal(t, Compensated, returned.State)

	require.NoError(t, o.SkipStep(o.env, first.ID, "card", Undo, "used"))
	require.True(t, returned.Step("rebate", Do).isParkedWithoutCreate())
}

func TestDroppedCall_ParksIfItsBasisOutlivesTheCreate(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	first := o.write(Create, 1, "card")
	o.run(wording.Completed, "do card")
	o.write(Change, 2, "debit", "void")
	returned := o.write(Change, 3, "credit")
	o.Cancel(o.env, CancelLimit(4), "canceled")
	o.run(wording.NeedsAction, "undo card")
	require.Equal(t, Compensated, first.State)
	require.True(t, returned.Step("credit", Do).isParkedWithoutCreate())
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
