package saga

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording"
)

// refuseSeat returns a canceled order whose seat cannot be given back. Its card waits for the seat,
// and its points wait for nothing.
func refuseSeat(t *testing.T) (*shopOrder, *Saga) {
	o := newShopOrder(t)
	first := o.write(Create, 1, "card", "seat", "points")
	o.answer(first, "points", Do, OutcomeSucceeded)
	o.run(wording.Completed, "do card", "do seat")
	o.write(Canceling, 2, "email")
	o.startNext()
	o.answer(first, "seat", Undo, OutcomeRejected)
	return o, first
}

func TestStopUndo_KeepsOnlyWhatWaits(t *testing.T) {
	t.Parallel()
	o, first := refuseSeat(t)
	require.NoError(t, o.StopUndo(o.env, first.ID, "seat", "used"))
	o.run(wording.PartlyUndone, "undo points", "do email")
	require.ElementsMatch(t, []string{"seat", "card"}, first.RemainingEffects())
}

func TestStopUndo_FollowsDependenciesAcrossEvents(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	first := o.write(Create, 1, "card", "seat")
	second := o.write(Change, 2, "seat")
	o.run(wording.Completed, "do card", "do seat", "do seat")
	o.write(Canceling, 3, "email")
	o.StartCompensation(o.env, second.ID)
	o.answer(second, "seat", Undo, OutcomeRejected)
	require.ErrorIs(t, o.StopUndo(o.env, second.ID, "seat", "used"), ErrUndoStarting)

	o.run(wording.NeedsAction)
	require.NoError(t, o.StopUndo(o.env, second.ID, "seat", "used"))
	o.run(wording.PartlyUndone, "do email")
	require.ElementsMatch(t, []string{"seat", "card"}, first.RemainingEffects())
}

func TestStopUndo_ChangesNothingWhenItCannotKnow(t *testing.T) {
	t.Parallel()
	o, first := refuseSeat(t)
	require.ErrorIs(t, o.StopUndo(o.env, first.ID, "card", "used"), ErrUndoNotRejected)
	require.ErrorIs(t, o.StopUndo(o.env, first.ID, "fee", "used"), ErrNoStep)

	o.Restore(o.env, PublishedHistory{Lost: LostPeriod{From: 1, Until: 1}})
	require.ErrorIs(t, o.StopUndo(o.env, first.ID, "seat", "used"), ErrUndoInDoubt)

	require.NoError(t, o.ResolveRejected(o.env, first.ID, "seat", Undo, "declined"))
	require.ErrorIs(t, o.StopUndo(o.env, first.ID, "seat", "used"), ErrDependentInDoubt, "the refund may have been sent in the lost period")
	require.Empty(t, first.RemainingEffects())
}

// partialUndos holds the ways to leave an effect in the order of refuseSeat, with the undos that follow.
var partialUndos = map[string]struct {
	leaveEffect func(o *shopOrder, first *Saga) error
	undos       []string
}{
	"stop": {
		func(o *shopOrder, first *Saga) error { return o.StopUndo(o.env, first.ID, "seat", "used") },
		[]string{"undo points", "do email"},
	},
	"skip": {
		func(o *shopOrder, first *Saga) error { return o.SkipStep(o.env, first.ID, "seat", Undo, "used") },
		[]string{"undo card", "undo points", "do email"},
	},
}

func TestLaterAttempt_ParksIfItWaits(t *testing.T) {
	t.Parallel()
	for name, c := range partialUndos {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o, first := refuseSeat(t)
			second := o.write(Create, 3, "card", "seat")
			impact, err := o.ApplyWithImpact(o.env, func() error { return c.leaveEffect(o, first) })
			require.NoError(t, err)
			require.Contains(t, impact.Consequences, Consequence{Kind: AttemptParks, Saga: second.ID, Dest: "card"})
			o.run(wording.NeedsAction, c.undos...)

			require.NoError(t, o.Compensate(o.env, second.ID, "already paid"))
			o.run(wording.PartlyUndone)
			o.write(Create, 4, "pay")
			o.run(wording.NeedsAction)
		})
	}
}

func TestLaterAttempt_ParksOnArrivalUntilItIsSent(t *testing.T) {
	t.Parallel()
	for name, c := range partialUndos {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o, first := refuseSeat(t)
			require.NoError(t, c.leaveEffect(o, first))
			o.run(wording.PartlyUndone, c.undos...)

			second := o.write(Create, 3, "card", "seat")
			require.NoError(t, o.Join(o.env, Event{ID: second.ID}, Planned{Dest: "pay", Rules: shopRules["pay"]}))
			o.run(wording.NeedsAction)

			for _, dest := range []string{"card", "seat", "pay"} {
				require.NoError(t, o.RetryAndPark(o.env, second.ID, dest, Do))
			}
			o.run(wording.PartlyUndone, "do card", "do seat", "do pay")
		})
	}
}

func TestLaterAttempt_ParksDespiteEarlierApproval(t *testing.T) {
	t.Parallel()
	o, first := refuseSeat(t)
	event := Event{ID: ID{1}, Kind: Create, Version: 3, Uncompared: "no value"}
	o.Ingest(o.env, event, []Planned{{Dest: "card", Rules: shopRules["card"]}}, "card", 0)
	require.NoError(t, o.RetryAndPark(o.env, event.ID, "card", Do))

	require.NoError(t, o.StopUndo(o.env, first.ID, "seat", "used"))
	o.run(wording.NeedsAction, "undo points", "do email")
}

func TestLaterAttempt_RunsOnceEverythingIsUndone(t *testing.T) {
	t.Parallel()
	o, first := refuseSeat(t)
	o.write(Create, 3, "card")
	require.NoError(t, o.RetryAndPark(o.env, first.ID, "seat", Undo))
	o.run(wording.Completed, "undo seat", "undo card", "undo points", "do email", "do card")
}
