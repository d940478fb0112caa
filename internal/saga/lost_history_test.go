package saga

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording"
)

// restoredOrder returns an order whose calls a restore has put in doubt.
func restoredOrder(t *testing.T, dests ...string) (*shopOrder, *Saga) {
	o := newShopOrder(t)
	s := o.write(Create, 1, dests...)
	o.Restore(o.env, PublishedHistory{Lost: LostPeriod{From: 1, Until: 1}})
	return o, s
}

func TestLostCalls_DeclinedChargeSendsNoTicket(t *testing.T) {
	t.Parallel()
	o, s := restoredOrder(t, "voucher", "charge", "ticket")
	require.NoError(t, o.ResolveHappened(o.env, s.ID, "voucher", Do, UndoPinned))
	o.answer(s, "charge", Do, OutcomeRejected)
	require.NoError(t, o.ResolveRejected(o.env, s.ID, "charge", Do, "declined"))
	o.run(wording.NeedsAction)
	require.NoError(t, o.ResolveNotHappened(o.env, s.ID, "voucher", Undo))
	o.run(wording.Undone, "undo voucher")
}

func TestLostCalls_CanceledOrderIsNotCharged(t *testing.T) {
	t.Parallel()
	for _, plan := range [][]string{{"voucher", "charge"}, {"voucher", "charge", "ticket"}} {
		o, s := restoredOrder(t, plan...)
		o.Cancel(o.env, CancelLimit(2), "canceled")
		require.Equal(t, Waiting, s.Step("charge", Do).State)
		require.NoError(t, o.ResolveHappened(o.env, s.ID, "voucher", Do, UndoNone))
		o.run(wording.NeedsAction)
		require.ErrorIs(t, o.Retry(o.env, s.ID, "charge", Do), ErrUnwanted)
		require.NoError(t, o.ResolveNotHappened(o.env, s.ID, "charge", Do))
		o.run(wording.Undone)
	}
}

func TestLostCalls_OneAnswerEndsAllDoubt(t *testing.T) {
	t.Parallel()
	o, s := restoredOrder(t, "voucher", "charge", "ticket")
	require.NoError(t, o.ResolveNotHappened(o.env, s.ID, "voucher", Do))
	o.answer(s, "voucher", Do, OutcomeSucceeded)
	o.answer(s, "charge", Do, OutcomeRejected)
	o.run(wording.Undone, "undo voucher")
}

func TestLostCalls_ConditionalCall(t *testing.T) {
	t.Parallel()
	t.Run("is skipped", func(t *testing.T) {
		o, s := restoredOrder(t, "customs", "export")
		o.answer(s, "customs", Do, OutcomeSkipped)
		require.Equal(t, Skipped, s.Step("customs", Do).State)
		require.Equal(t, ReasonHistoryLost, s.Step("export", Do).Code)
	})
	t.Run("is sent for the first time", func(t *testing.T) {
		o, s := restoredOrder(t, "customs", "export")
		require.NoError(t, o.ResolveNotHappened(o.env, s.ID, "customs", Do))
		require.True(t, s.Step("export", Do).InDoubt())
		o.run(wording.Completed, "do customs", "do export")
	})
}

func TestLostCalls_KeptOrderSendsItsOtherCalls(t *testing.T) {
	t.Parallel()
	o, s := restoredOrder(t, "charge", "ticket", "points")
	o.Policy.KeepAfterPivot = true
	o.Cancel(o.env, CancelLimit(2), "canceled")
	for _, dest := range []string{"charge", "points"} {
		_, err := o.Claim(o.env, s.ID, dest, Do, "worker", o.env.Now)
		require.ErrorIs(t, err, ErrNotClaimable)
	}
	require.NoError(t, o.ResolveHappened(o.env, s.ID, "charge", Do, UndoPinned))
	require.NoError(t, o.ResolveHappened(o.env, s.ID, "ticket", Do, UndoPinned))
	o.run(wording.Completed, "do points")
}

func TestLostCalls_CallAfterSkippedStepStaysInDoubt(t *testing.T) {
	t.Parallel()
	o, s := restoredOrder(t, "pay", "receipt", "ship")
	s.Step("receipt", Do).finish(Skipped, "skipped")
	require.NoError(t, o.ResolveNotHappened(o.env, s.ID, "pay", Do))
	require.True(t, s.Step("ship", Do).InDoubt())
}

func TestLostCalls_LetCancelsOfTheOutageArrive(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	s := o.write(Create, 1, "charge")
	o.Restore(o.env, PublishedHistory{Lost: LostPeriod{From: 1, Until: o.env.Now.Add(time.Hour)}})
	_, err := o.Claim(o.env, s.ID, "charge", Do, "worker", o.env.Now)
	require.ErrorIs(t, err, ErrNotClaimable)
	o.env.Now = o.env.Now.Add(catchUpTime)
	o.run(wording.Completed, "do charge")
}

// In the lost period, the charge succeeded, a later call was rejected, and the charge was refunded.
// Nothing tells that history from one in which the charge was never sent.
func TestLostUndos_ResentCallMayHaveBeenUndone(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*shopOrder, *Saga){
		"the rejection repeats": func(o *shopOrder, s *Saga) { o.answer(s, "seat", Do, OutcomeRejected) },
		"a cancel follows a week later": func(o *shopOrder, s *Saga) {
			o.run(wording.Completed, "do seat")
			keepsKeys := *s.Step("seat", Do).Rules
			keepsKeys.Window = Forever
			s.Step("seat", Do).Rules = &keepsKeys
			o.env.Now = o.env.Now.Add(7 * 24 * time.Hour)
			o.Cancel(o.env, CancelLimit(2), "canceled")
			o.StartCompensation(o.env, s.ID)
			o.answer(s, "seat", Undo, OutcomeSucceeded)
		},
	} {
		t.Run(name, func(t *testing.T) {
			o, s := restoredOrder(t, "card", "seat")
			o.answer(s, "card", Do, OutcomeSucceeded)
			end(o, s)
			o.run(wording.NeedsAction)
			require.Equal(t, ReasonHistoryLost, s.Step("card", Undo).Code)
		})
	}
}

func TestLostUndos_CallThatWasFoundAbsentIsUndoneUnasked(t *testing.T) {
	t.Parallel()
	// The voucher exists, so the saga keeps its lost period. Only the charge is known to be new.
	restored := func() (*shopOrder, *Saga) {
		o, s := restoredOrder(t, "voucher", "card")
		require.NoError(t, o.ResolveHappened(o.env, s.ID, "voucher", Do, UndoNone))
		require.NoError(t, o.ResolveNotHappened(o.env, s.ID, "card", Do))
		o.run(wording.Completed, "do card")
		return o, s
	}
	o, _ := restored()
	o.Cancel(o.env, CancelLimit(2), "canceled")
	o.run(wording.Undone, "undo card")

	// A second loss counts although it ends no later than the first.
	for _, lose := range []func(*shopOrder){
		func(o *shopOrder) {
			o.Restore(o.env, PublishedHistory{Lost: LostPeriod{From: 1, Until: 1}})
			o.Cancel(o.env, CancelLimit(2), "canceled")
		},
		func(o *shopOrder) { o.CancelInDoubt(o.env, CancelLimit(2), "canceled", LostPeriod{From: 1, Until: 1}) },
	} {
		o, s := restored()
		lose(o)
		o.run(wording.NeedsAction)
		require.Equal(t, ReasonHistoryLost, s.Step("card", Undo).Code)
	}
}

func TestLostUndos_ReplayedCallMayHaveBeenUndone(t *testing.T) {
	t.Parallel()
	o, s := restoredOrder(t, "voucher")
	require.NoError(t, o.ResolveHappened(o.env, s.ID, "voucher", Do, UndoNone))
	require.NoError(t, o.Join(o.env, Event{ID: s.ID}, Planned{Dest: "card", Rules: shopRules["card"]}))
	o.run(wording.Completed, "do card")
	o.Cancel(o.env, CancelLimit(2), "canceled")
	o.run(wording.NeedsAction)
}

func TestLostUndos_MayDateFromTheFirstOfTwoLosses(t *testing.T) {
	t.Parallel()
	o, s := restoredOrder(t, "card")
	o.answer(s, "card", Do, OutcomeSucceeded)
	o.env.Now = 100
	o.Restore(o.env, PublishedHistory{Lost: LostPeriod{From: 90, Until: 100}})
	o.Cancel(o.env, CancelLimit(2), "canceled")
	o.run(wording.NeedsAction)
	require.EqualValues(t, 1, s.Step("card", Undo).FirstSent)
	require.EqualValues(t, 100, s.Step("card", Undo).SentUntil)
}
