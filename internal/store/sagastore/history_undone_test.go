package sagastore

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// These tests undo the create of an order that is too long to be loaded in full.

// manyNotes is a number of events that makes a history long.
const manyNotes = longHistory + 2

// completeNotes runs manyNotes events at the destination notify, beginning with event first.
func (b *testBundle) completeNotes(first int) {
	b.t.Helper()
	for n := first; n < first+manyNotes; n++ {
		b.read("notify", orderEvent(n, "OrderNoted"))
		b.do("notify", succeeded)
	}
}

// undoNotes sends the undos of the events of completeNotes.
func (b *testBundle) undoNotes() {
	b.t.Helper()
	b.compensate()
	for range manyNotes {
		require.Equal(b.t, saga.Undo, b.do("notify", saga.Result{Outcome: saga.OutcomeSucceeded}).Dir)
	}
}

func TestLongHistory_RejectedCreateUndoesEveryEvent(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("pay"), dest("notify").on("OrderNoted"))
	b.read("pay", orderEvent(1, "OrderCreated"))
	b.completeNotes(2)
	b.do("pay", declined)
	b.undoNotes()
	require.Equal(t, slices.Repeat([]string{"COMPENSATED"}, 1+manyNotes), b.sagaStates())
}

func TestLongHistory_TimedOutCreateUndoesEveryEvent(t *testing.T) {
	t.Parallel()
	b := setup(t, expiringPay(), dest("notify").on("OrderNoted"))
	b.read("pay", orderEvent(1, "OrderCreated"))
	b.completeNotes(2)
	b.do("pay", accepted)
	b.passDeadline()
	b.do("pay", accepted)
	require.Equal(t, slices.Repeat([]string{"FAILING"}, 1+manyNotes), b.sagaStates())
}

func TestLongHistory_EventAfterUndoneCreateCausesNoCall(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("pay"), dest("notify").on("OrderNoted"))
	b.read("pay", orderEvent(1, "OrderCreated"))
	b.do("pay", declined)
	b.compensate()
	for n := 2; n < 2+manyNotes; n++ {
		b.read("notify", orderEvent(n, "OrderNoted"))
		require.Empty(t, b.claim("notify"), "event %d", n)
		b.compensate()
	}
	require.Equal(t, slices.Repeat([]string{"COMPENSATED"}, 1+manyNotes), b.sagaStates())
}

// Without the second create, the events would seem to belong to the first one, and be dropped.
func TestLongHistory_EventsOfSecondCreateRun(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("pay"), dest("notify").on("OrderNoted"))
	b.read("pay", orderEvent(1, "OrderCreated"))
	b.do("pay", declined)
	b.compensate()
	b.read("pay", orderEvent(2, "OrderCreated"))
	b.do("pay", succeeded)
	b.completeNotes(3)
	require.Equal(t, slices.Repeat([]string{"COMPLETED"}, 1+manyNotes), b.sagaStates()[1:])
}

// Without the shipment, the events that build on it would be dropped with the create.
func TestLongHistory_EventsAfterCapturedShipmentRun(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("pay"), with(dest("capture"), isPivotEvent).on("OrderShipped"), dest("notify").on("OrderNoted"))
	b.read("pay", orderEvent(1, "OrderCreated"))
	b.do("pay", declined)
	b.compensate()
	b.read("capture", orderEvent(2, "OrderShipped"))
	require.NoError(t, b.Retry(t.Context(), eventID(2), "capture", saga.Do, by))
	b.do("capture", succeeded)
	b.completeNotes(3)
	require.Equal(t, slices.Repeat([]string{"COMPLETED"}, 1+manyNotes), b.sagaStates()[1:])
}
