package saga

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording"
)

// payReturnAt returns an order that was paid by card, and whose return has been paid at dest.
func payReturnAt(t *testing.T, dest string) (o *shopOrder, placed *Saga) {
	o = newShopOrder(t)
	placed = o.write(Create, 1, "card", "seat")
	o.succeedAll()
	o.write(Change, 2, dest)
	o.run(wording.Completed, "do "+dest)
	return o, placed
}

func TestRepaidUndo_AsksOnce(t *testing.T) {
	t.Parallel()
	o, placed := payReturnAt(t, "coupon")
	impact, err := o.ApplyWithImpact(o.env, func() error { return o.CancelByOperator(o.env, placed.ID, "asked") })
	require.NoError(t, err)
	require.Len(t, impact.Work, 2)
	require.Empty(t, impact.Work[0].Manual)
	require.Contains(t, impact.Work[1].Manual, "coupon", "the preview says that the undo of the card will ask")

	o.run(wording.NeedsAction, "undo seat")
	refund := placed.Step("card", Undo)
	require.Equal(t, ReasonMayBeRepaid, refund.Code)

	require.NoError(t, o.RetryAndPark(o.env, placed.ID, "card", Undo))
	o.answer(placed, "card", Undo, OutcomeRejected)
	require.NoError(t, o.RetryAndPark(o.env, placed.ID, "card", Undo))
	o.run(wording.Undone, "undo card")
}

func TestRepaidUndo_DoesNotAskIfTheOwedCallReadsTheUndoneOne(t *testing.T) {
	t.Parallel()
	o, placed := payReturnAt(t, "payback")
	cancelByService(o, placed)
	o.run(wording.Undone, "undo seat", "undo card")
}

func TestRepaidUndo_DoesNotAskIfTheOwedCallWasNotMade(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	placed := o.write(Create, 1, "card")
	o.succeedAll()
	o.answer(o.write(Change, 2, "coupon"), "coupon", Do, OutcomeSkipped)
	cancelByService(o, placed)
	o.run(wording.Undone, "undo card")
}

func TestRepaidUndo_DoesNotAskInALaterLifecycle(t *testing.T) {
	t.Parallel()
	o, placed := payReturnAt(t, "coupon")
	cancelByService(o, placed)
	o.succeedAll()
	require.NoError(t, o.ResolveManually(o.env, placed.ID, "card", Undo, UndoBroken, "refunded the rest"))
	o.write(Create, 4, "card")
	o.run(wording.Completed, "do card")
	o.Cancel(o.env, CancelLimit(5), "canceled again")
	o.run(wording.Undone, "undo card")
}

func TestRepaidUndo_OwedCallAsksIfTheUndoComesFirst(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	o.write(Create, 1, "pay")
	shipped := o.write(Change, 2, "card")
	o.succeedAll()
	returned := o.write(Change, 3, "coupon")
	returned.Step("coupon", Do).moveTo(Expected) // its consumer is behind
	require.NoError(t, o.Compensate(o.env, shipped.ID, "never shipped"))
	o.run(wording.InProgress, "undo card")

	o.Ingest(o.env, Event{ID: returned.ID}, nil, "coupon", 0)
	o.run(wording.NeedsAction)
	require.Equal(t, []string{"card"}, o.UndosBeside(returned.Step("coupon", Do)))
	require.NoError(t, o.RetryAndPark(o.env, returned.ID, "coupon", Do))
	o.run(wording.ChangeUndone, "do coupon")
}

func TestRepaidUndo_CancelsOwnCallFollowsTheUndo(t *testing.T) {
	t.Parallel()
	o := newShopOrder(t)
	o.write(Create, 1, "card")
	o.succeedAll()
	o.write(Canceling, 2, "coupon")
	o.run(wording.Undone, "undo card", "do coupon")
}
