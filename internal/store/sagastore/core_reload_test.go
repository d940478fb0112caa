package sagastore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

var succeededWithoutUndo = saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoNone}

// setupDebit returns a bundle that loads histories in part, and has a paid order. A later event debits an account, and a
// return owes a credit for that.
func setupDebit(t *testing.T) *testBundle {
	t.Helper()
	credit := dest("credit", "debit").on("OrderReturned")
	credit.Rules.UndoNone = true
	credit.Rules.ParkRejections = true
	b := setup(t, dest("pay"), dest("debit").on("OrderCharged"), credit)
	b.histories.whole = 0
	b.read("pay", orderEvent(1, "OrderCreated"))
	b.do("pay", succeeded)
	b.read("debit", orderEvent(2, "OrderCharged"))
	return b
}

func TestReload_DebtArrivesAfterItsCancel(t *testing.T) {
	t.Parallel()
	b := setupDebit(t)
	b.do("debit", succeededWithoutUndo)
	b.cancelBelow("o-1", 4)
	b.compensate()
	b.do("pay", succeeded)

	b.read("credit", orderEvent(3, "OrderReturned"))
	b.compensate()
	require.Equal(t, "PARKED", b.saga(3).state("credit", "do"))
}

func TestReload_BasisSucceedsAfterItsDebtWasDropped(t *testing.T) {
	t.Parallel()
	b := setupDebit(t)
	inFlight := b.claim("debit")[0]
	b.read("credit", orderEvent(3, "OrderReturned"))
	b.cancelBelow("o-1", 4)
	b.compensate()
	require.Equal(t, "ABANDONED", b.saga(3).state("credit", "do"))

	require.NoError(t, b.finish(inFlight, succeededWithoutUndo))
	require.Equal(t, "PARKED", b.saga(3).state("credit", "do"))
}

func TestReload_CoveredDebtStaysDropped(t *testing.T) {
	t.Parallel()
	b := setupDebit(t)
	b.do("debit", succeeded)
	b.cancelBelow("o-1", 4)
	b.compensate()
	b.do("debit", succeeded)
	b.do("pay", succeeded)

	b.read("credit", orderEvent(3, "OrderReturned"))
	b.compensate()
	require.Equal(t, "ABANDONED", b.saga(3).state("credit", "do"))
}
