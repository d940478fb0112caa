package sagastore

import (
	"context"
	"io/fs"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/saga"
)

var succeededWithoutUndo = saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoNone}

// owedCredit returns a destination that owes a credit for each return, after the payment.
func owedCredit(unread ...string) Destination {
	credit := dest("credit", "pay").on("OrderReturned")
	credit.Rules.UndoNone = true
	credit.Rules.ParkRejections = true
	credit.Rules.AfterUnread = unread
	return credit
}

// setupPaidOrder returns a bundle that loads histories in part, and has an order whose second event has paid for it.
func setupPaidOrder(t *testing.T, credit Destination) *testBundle {
	t.Helper()
	b := setup(t, dest("stock"), dest("pay").on("OrderCharged"), credit)
	b.histories.whole = 0
	b.read("stock", orderEvent(1, "OrderCreated"))
	b.do("stock", succeeded)
	b.read("pay", orderEvent(2, "OrderCharged"))
	b.do("pay", succeeded)
	return b
}

// cancelAndUndo cancels the order of setupPaidOrder, and sends its undos.
func (b *testBundle) cancelAndUndo() {
	b.t.Helper()
	b.cancelBelow("o-1", 4)
	b.compensate()
	b.do("pay", succeeded)
	b.do("stock", succeeded)
}

func TestOwedCall_ParksIfItArrivesAfterItsCancel(t *testing.T) {
	t.Parallel()
	b := setupPaidOrder(t, owedCredit())
	b.cancelAndUndo()

	b.read("credit", orderEvent(3, "OrderReturned"))
	b.compensate()
	require.Equal(t, "PARKED", b.saga(3).state("credit", "do"))
}

func TestOwedCall_StaysDroppedInAnOrderThatWasUndoneBeforeTheUpgrade(t *testing.T) {
	t.Parallel()
	migration, err := fs.ReadFile(Schema(names.Default).Files, "migrations/0019_undone_orders_stay.sql")
	require.NoError(t, err)
	for want, placed := range map[string]string{"ABANDONED": "COMPENSATED", "PARKED": "COMPENSATING"} {
		b := setupPaidOrder(t, owedCredit())
		b.cancelAndUndo()
		b.read("credit", orderEvent(3, "OrderReturned"))

		// Release 0.3 took the undo of the payment to cover the credit.
		b.mustExec(`UPDATE ebb.sagas SET state = 'COMPENSATED', cancel_limit = 4, outlives_create = false, attention = ''
			WHERE event_type = 'OrderReturned';
			UPDATE ebb.steps SET state = 'ABANDONED', reason = '', reason_code = '' WHERE destination = 'credit';
			UPDATE ebb.sagas SET state = '` + placed + `' WHERE kind = 'create'`)
		b.mustExec(string(migration))

		b.cancelBelow("o-1", 5)
		require.Equal(t, want, b.saga(3).state("credit", "do"), "the create was %s", placed)
	}
}

func TestRepaidUndo_AsksAboutACreditThatIsNotLoaded(t *testing.T) {
	t.Parallel()
	for name, made := range map[string]Destination{"by this release": owedCredit("pay"), "by release 0.3": owedCredit()} {
		b := setupPaidOrder(t, made)
		b.read("credit", orderEvent(3, "OrderReturned"))
		b.do("credit", succeededWithoutUndo)
		b.applyVersions(dest("stock"), dest("pay").on("OrderCharged")) // the credit's destination is removed

		b.cancelBelow("o-1", 4)
		b.compensate()
		require.Empty(t, b.claim("pay"), name)
		require.Equal(t, saga.ReasonMayBeRepaid, b.view(2).FindStep("pay", saga.Undo).Code, name)
	}
}

func TestFalseCondition_ParksBehindARemovedDestinationThatIsNotLoaded(t *testing.T) {
	t.Parallel()
	successor := dest("collect").on("OrderCharged")
	for want, replacement := range map[string]Destination{"PARKED": successor, "SKIPPED": successor.renamedFrom("pay")} {
		b := setupPaidOrder(t, owedCredit())
		credit := owedCredit()
		credit.Rules.After = []string{"stock"}
		b.applyVersions(dest("stock"), replacement, credit)

		b.read("credit", orderEvent(3, "OrderReturned"))
		_, err := b.Steps.Claim(t.Context(), ClaimRequest{
			Destination: "credit", Direction: saga.Do, Worker: "w1", Limit: 1, Lease: time.Minute,
			Prepare: func(context.Context, Claimed, map[string]Response) Prepared {
				return Prepared{Outcome: saga.OutcomeSkipped}
			},
		})
		require.NoError(t, err)
		require.Equal(t, want, b.saga(3).state("credit", "do"))
	}
}

func TestPolicy_ListsAProviderWhoseRefundWasRemoved(t *testing.T) {
	t.Parallel()
	refundOf := func(name, provider string) Destination {
		refund := dest(name, provider).on("OrderReturned")
		refund.Rules.ParkRejections = true
		refund.Rules.ConditionsRead = []string{provider}
		return refund
	}
	b := setup(t, dest("old"), dest("new"), refundOf("old-refund", "old"), refundOf("new-refund", "new"))
	b.applyVersions(dest("old"), dest("new"), refundOf("new-refund", "new"))
	require.ElementsMatch(t, []string{"old-refund", "old"}, b.catalog.policyOf("order").RemovedDestinations)

	b.applyVersions(dest("old"), dest("new"), refundOf("new-refund", "new"), refundOf("any-refund", "old"))
	require.Equal(t, []string{"old-refund"}, b.catalog.policyOf("order").RemovedDestinations)
}
