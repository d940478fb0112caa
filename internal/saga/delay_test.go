package saga

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording"
)

// sleepingOrder returns an order whose first call is asleep for an hour.
func sleepingOrder(t *testing.T, dests ...string) (*shopOrder, *Saga) {
	o := newShopOrder(t)
	s := o.write(Create, 1, dests...)
	s.Steps[0].NotBefore = o.env.Now.Add(time.Hour)
	_, err := o.Claim(o.env, s.ID, dests[0], Do, "worker", o.env.Now)
	require.ErrorIs(t, err, ErrEarly)
	o.Sleep(o.env, s.ID, dests[0])
	require.Equal(t, wording.Waiting, o.Status(o.env))
	return o, s
}

func TestDelay_RetriesCountFromTheFirstCall(t *testing.T) {
	t.Parallel()
	o, s := sleepingOrder(t, "email")
	o.env.Now = o.env.Now.Add(time.Hour)
	o.answer(s, "email", Do, OutcomeNotSent)
	o.run(wording.Completed, "do email")
}

func TestDelay_RestoreAsksAboutNeitherCallsNorUndos(t *testing.T) {
	t.Parallel()
	o, _ := sleepingOrder(t, "customs", "export")
	o.Restore(o.env, PublishedHistory{Lost: LostPeriod{From: 1, Until: 1}})
	o.env.Now = o.env.Now.Add(time.Hour)
	o.run(wording.Completed, "do customs", "do export")
	o.Cancel(o.env, CancelLimit(2), "canceled")
	o.run(wording.Undone, "undo export", "undo customs")
}

func TestDelay_RestoreLeavesIdleOrderAlone(t *testing.T) {
	t.Parallel()
	lost := LostPeriod{From: 1, Until: 1}
	for name, test := range map[string]struct {
		history     PublishedHistory
		otherCall   bool
		undoInDoubt bool
	}{
		"idle":                  {history: PublishedHistory{Lost: lost}},
		"another call was open": {history: PublishedHistory{Lost: lost}, otherCall: true, undoInDoubt: true},
		"a redo is lost":        {history: PublishedHistory{Lost: lost, HasLostRedo: true}, undoInDoubt: true},
		"Kafka shows a change":  {history: PublishedHistory{Lost: lost, Sagas: []PublishedSaga{{Kind: SagaResumed}}}, undoInDoubt: true},
	} {
		t.Run(name, func(t *testing.T) {
			o, s := sleepingOrder(t, "customs", "export", "card", "points")
			o.answer(s, "card", Do, OutcomeSucceeded)
			if !test.otherCall {
				o.answer(s, "points", Do, OutcomeSucceeded)
			}
			o.Restore(o.env, test.history)
			o.Cancel(o.env, CancelLimit(2), "canceled")
			o.StartCompensation(o.env, s.ID)
			require.Equal(t, test.undoInDoubt, s.Step("card", Undo).InDoubt())
		})
	}
}

func TestDelay_RestoreDoubtsOnlyLaterEventsThatDidNotWait(t *testing.T) {
	t.Parallel()
	o, _ := sleepingOrder(t, "voucher")
	change := o.write(Change, 2, "voucher", "fee")
	o.Restore(o.env, PublishedHistory{Lost: LostPeriod{From: 1, Until: 1}})
	require.False(t, change.Step("voucher", Do).InDoubt())
	require.True(t, change.Step("fee", Do).InDoubt())
}

func TestSendNow_IsPreviewedAndCanBeRejected(t *testing.T) {
	t.Parallel()
	o, s := sleepingOrder(t, "voucher", "charge")
	require.ErrorIs(t, o.SendNow(o.env, s.ID, "charge"), ErrNoDelay)
	require.ErrorIs(t, o.Retry(o.env, s.ID, "voucher", Do), ErrNotParked)
	impact, err := o.ApplyWithImpact(o.env, func() error { return o.SendNow(o.env, s.ID, "voucher") })
	require.NoError(t, err)
	require.Equal(t, []Work{{Saga: s.ID, Dest: "voucher", Dir: Do}}, impact.Work)
	o.answer(s, "voucher", Do, OutcomeRejected)
	o.run(wording.Undone)
}

func TestDelay_CancelAsksAtOnceAboutPivotThatSleepsInDoubt(t *testing.T) {
	t.Parallel()
	o, s := restoredOrder(t, "ticket")
	s.Steps[0].NotBefore = o.env.Now.Add(time.Hour) // learned only after the restore
	o.Sleep(o.env, s.ID, "ticket")
	o.Cancel(o.env, CancelLimit(2), "canceled")
	o.run(wording.NeedsAction)
}

func TestDelay_CancelStopsOverduePivotOfLaterEvent(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	o.write(Create, 1, "charge")
	o.run(wording.Completed, "do charge")
	s := o.write(Change, 2, "ticket")
	s.Steps[0].NotBefore = o.env.Now.Add(time.Hour)
	o.Sleep(o.env, s.ID, "ticket")

	o.env.Now = o.env.Now.Add(2 * time.Hour)
	o.Cancel(o.env, CancelLimit(3), "canceled")
	o.run(wording.Undone, "undo charge")
}

func TestDelay_CancelWaitsForLaterPivotBehindOverdueStep(t *testing.T) {
	t.Parallel()
	o, _ := sleepingOrder(t, "charge")
	o.write(Change, 2, "ticket")
	o.env.Now = o.env.Now.Add(2 * time.Hour)
	o.Cancel(o.env, CancelLimit(3), "canceled")
	require.True(t, o.HasUndecidedCancel())
}

// cancelAt applies a cancel that the service wrote at the given time.
func (o *shopOrder) cancelAt(version int64, writtenAt Instant) {
	o.CompareCancelTime(CancelLimit(version), writtenAt)
	o.Cancel(o.env, CancelLimit(version), "canceled")
}

// overdueTicket returns an order that is kept after its pivot. That pivot is due, and has slept since the returned time.
func overdueTicket(t *testing.T) (o *shopOrder, create *Saga, sleptFrom Instant) {
	o, create = sleepingOrder(t, "ticket")
	o.Policy.KeepAfterPivot = true
	sleptFrom = o.env.Now
	o.env.Now = o.env.Now.Add(2 * time.Hour)
	return o, create, sleptFrom
}

func TestDelay_TimelyCancelAsksOnce(t *testing.T) {
	t.Parallel()
	o, create, sleptFrom := overdueTicket(t)
	o.run(wording.Completed, "do ticket")
	o.cancelAt(2, sleptFrom)
	o.run(wording.NeedsAction)

	require.NoError(t, o.Keep(o.env, create.ID))
	o.cancelAt(2, sleptFrom)
	o.cancelAt(3, sleptFrom)
	require.True(t, create.Kept())
}

func TestDelay_LaterCancelDoesNotHideTimelyOne(t *testing.T) {
	t.Parallel()
	o, create, sleptFrom := overdueTicket(t)
	epoch, err := o.Claim(o.env, create.ID, "ticket", Do, "worker", o.env.Now.Add(time.Minute))
	require.NoError(t, err)
	o.cancelAt(2, sleptFrom)
	o.cancelAt(3, o.env.Now)
	require.NoError(t, o.Record(o.env, create.ID, "ticket", Do, epoch, Result{Outcome: OutcomeSucceeded}))
	o.run(wording.NeedsAction)
}

func TestDelay_CancelIsKeptUnlessItBeatsEveryPivot(t *testing.T) {
	t.Parallel()
	t.Run("its time is unknown", func(t *testing.T) {
		o, create, _ := overdueTicket(t)
		o.run(wording.Completed, "do ticket")
		o.cancelAt(2, 0)
		require.True(t, create.Kept())
	})
	t.Run("it follows a pivot event", func(t *testing.T) {
		o, create, sleptFrom := overdueTicket(t)
		o.write(Change, 2, "capture")
		o.cancelAt(3, sleptFrom)
		require.True(t, create.Kept())
	})
	t.Run("it follows a pivot without a delay", func(t *testing.T) {
		o := newShopOrder(t)
		o.Policy.KeepAfterPivot = true
		create := o.write(Create, 1, "ticket")
		o.run(wording.Completed, "do ticket")
		o.write(Change, 2, "ticket").Steps[0].NotBefore = o.env.Now.Add(time.Hour)
		o.cancelAt(3, o.env.Now)
		require.True(t, create.Kept())
	})
}
