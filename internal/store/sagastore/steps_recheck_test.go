package sagastore

import (
	"context"
	"crypto/rand"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// polledFiles says whether all files have a poll.
type polledFiles bool

func (polledFiles) HasCallback(*Version) bool { return true }

func (f polledFiles) CanPoll(*Version, saga.Direction) bool { return bool(f) }

// answer records a result with a vendor ID for the one due step of pay.
func (b *testBundle) answer(r saga.Result, vendorID string) {
	b.t.Helper()
	claims := b.claim("pay")
	require.Len(b.t, claims, 1)
	require.Nil(b.t, claims[0].Recheck)
	errs, err := b.Steps.Record(b.t.Context(), []AttemptResult{{
		Claimed: claims[0], Result: r, VendorID: vendorID, Undo: []byte("refund"),
		Exchange: Exchange{Sent: true, Status: 200, Body: []byte("response " + vendorID)},
	}})
	require.NoError(b.t, err)
	require.NoError(b.t, errs[0])
}

// paidOrder returns a store in which saga 1 has completed with the payment pay-1.
func paidOrder(t *testing.T) *testBundle {
	b := setup(t, pay())
	b.read("pay", event(1, "OrderCreated", "1", 1))
	b.answer(succeeded, "pay-1")
	return b
}

// webhook delivers a vendor ID, and returns the number of steps that are polled.
func (b *testBundle) webhook(vendorID string) int {
	b.t.Helper()
	polled, err := b.Steps.PollNow(b.t.Context(), byID(vendorID), polledFiles(true))
	require.NoError(b.t, err)
	return polled.Steps
}

func (b *testBundle) claimRecheck() Claimed {
	b.t.Helper()
	claims := b.claim("pay")
	require.Len(b.t, claims, 1)
	require.NotNil(b.t, claims[0].Recheck)
	require.True(b.t, claims[0].Polling(), "the request must not be sent again")
	return claims[0]
}

// recordRecheck records a poll whose body differs from that of all others.
func (b *testBundle) recordRecheck(c Claimed, outcome saga.Outcome) error {
	x := Exchange{Status: 200, Body: []byte(rand.Text())}
	return b.Steps.RecordRecheck(b.t.Context(), AttemptResult{Claimed: c, Result: saga.Result{Outcome: outcome}, Exchange: x})
}

// recheck delivers a webhook, and answers its poll.
func (b *testBundle) recheck(vendorID string, outcome saga.Outcome) {
	b.t.Helper()
	require.Equal(b.t, 1, b.webhook(vendorID))
	c := b.claimRecheck()
	require.Equal(b.t, "response "+vendorID, string(c.Recheck.Accepted.Body))
	require.NoError(b.t, b.recordRecheck(c, outcome))
}

// skipRecheckTimers ends the leases and backoffs of all rechecks.
func (b *testBundle) skipRecheckTimers() {
	require.NotEmpty(b.t, b.texts("UPDATE ebb.rechecks SET due_at = now() RETURNING vendor_id"))
}

func (b *testBundle) undoOrder(refundID string) {
	b.t.Helper()
	require.NoError(b.t, b.Operator.CompensateSaga(b.t.Context(), eventID(1), byTester))
	b.startCompensation()
	b.answer(saga.Result{Outcome: saga.OutcomeSucceeded}, refundID)
}

var byTester = Action{Who: "tester", Reason: "checked at the vendor"}

const reportedAsFailed = "recorded as succeeded, now reported as failed"

func TestRecheck_OpensConflictOnlyForNews(t *testing.T) {
	t.Parallel()
	b := paidOrder(t)
	b.recheck("pay-1", saga.OutcomeSucceeded)
	require.Empty(t, b.view(1).Attention)
	require.Empty(t, b.texts("SELECT vendor_id FROM ebb.rechecks"))

	b.recheck("pay-1", saga.OutcomeRejected)
	require.Contains(t, b.view(1).Attention, reportedAsFailed)

	require.NoError(t, b.Operator.DismissConflict(t.Context(), eventID(1), "pay", saga.Do, byTester))
	b.recheck("pay-1", saga.OutcomeRejected)
	require.Empty(t, b.view(1).Attention, "a repeated webhook does not reopen the conflict")
}

func TestRecheck_FollowsPendingStateWithoutAnotherWebhook(t *testing.T) {
	t.Parallel()
	b := paidOrder(t)
	b.recheck("pay-1", saga.OutcomePending)
	require.Empty(t, b.view(1).Attention)

	b.skipRecheckTimers()
	require.NoError(t, b.recordRecheck(b.claimRecheck(), saga.OutcomeRejected))
	require.Contains(t, b.view(1).Attention, reportedAsFailed)
}

func TestRecheck_SurvivesFailedPollsAndCrashes(t *testing.T) {
	t.Parallel()
	b := paidOrder(t)
	b.webhook("pay-1")
	crashed := b.claimRecheck()
	require.Empty(t, b.claim("pay"), "it is leased")
	for range 2 {
		b.skipRecheckTimers()
		require.NoError(t, b.recordRecheck(b.claimRecheck(), saga.OutcomeUnknown))
	}
	require.Empty(t, b.view(1).Attention)
	failing, err := FindFailingRechecks(t.Context(), b.pool)
	require.NoError(t, err)
	require.Len(t, failing, 1)
	require.ErrorIs(t, b.recordRecheck(crashed, saga.OutcomeSucceeded), saga.ErrFenced)

	b.skipRecheckTimers()
	require.NoError(t, b.recordRecheck(b.claimRecheck(), saga.OutcomeRejected))
	require.Contains(t, b.view(1).Attention, reportedAsFailed)
}

func TestRecheck_WebhookDuringPollCausesAnother(t *testing.T) {
	t.Parallel()
	b := paidOrder(t)
	b.webhook("pay-1")
	early := b.claimRecheck()
	b.webhook("pay-1")
	require.ErrorIs(t, b.recordRecheck(early, saga.OutcomeSucceeded), saga.ErrFenced)
	require.NoError(t, b.recordRecheck(b.claimRecheck(), saga.OutcomeRejected))
	require.Contains(t, b.view(1).Attention, reportedAsFailed)
}

func TestRecheck_ChecksUndoButNotItsCall(t *testing.T) {
	t.Parallel()
	b := paidOrder(t)
	b.undoOrder("refund-1")
	require.Zero(t, b.webhook("pay-1"))

	b.recheck("refund-1", saga.OutcomeRejected)
	require.Contains(t, b.view(1).Attention, "pay undo")
}

func TestRecheck_UndoWaitsForTheAnswer(t *testing.T) {
	t.Parallel()
	answers := func(outcome saga.Outcome) func(*testBundle, Claimed) error {
		return func(b *testBundle, poll Claimed) error { return b.recordRecheck(poll, outcome) }
	}
	dismisses := func(b *testBundle, _ Claimed) error {
		return b.Operator.DismissWebhook(b.t.Context(), "pay", "pay-1", byTester)
	}
	for name, c := range map[string]struct {
		answer func(*testBundle, Claimed) error
		want   string
	}{
		"succeeded": {answers(saga.OutcomeSucceeded), "READY"},
		"failed":    {answers(saga.OutcomeRejected), "WAITING"},
		"pending":   {answers(saga.OutcomePending), "WAITING"},
		"no answer": {answers(saga.OutcomeUnknown), "WAITING"},
		"dismissed": {dismisses, "READY"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := paidOrder(t)
			b.webhook("pay-1")
			poll := b.claimRecheck()
			require.NoError(t, b.Operator.CompensateSaga(t.Context(), eventID(1), byTester))
			b.startCompensation()
			require.Equal(t, "WAITING", b.saga(1).state("pay", "undo"))

			require.NoError(t, c.answer(b, poll))
			require.Equal(t, c.want, b.saga(1).state("pay", "undo"))
		})
	}
}

func TestRecheck_NeedsActionOnceAnUndoHasWaitedForLong(t *testing.T) {
	t.Parallel()
	b := paidOrder(t)
	b.webhook("pay-1")
	b.texts("UPDATE ebb.rechecks SET reported_at = now() - interval '1h' RETURNING vendor_id")
	require.NoError(t, b.recordRecheck(b.claimRecheck(), saga.OutcomeUnknown))
	require.Empty(t, b.view(1).Attention, "nothing waits for it")

	require.NoError(t, b.Operator.CompensateSaga(t.Context(), eventID(1), byTester))
	b.startCompensation()
	require.Contains(t, b.view(1).Attention, "cannot check")
	failing, err := FindFailingRechecks(t.Context(), b.pool)
	require.NoError(t, err)
	require.True(t, failing[0].NeedsAction)

	b.skipRecheckTimers()
	require.NoError(t, b.recordRecheck(b.claimRecheck(), saga.OutcomeSucceeded))
	require.Empty(t, b.view(1).Attention)
}

func TestRecheck_StopsAnUndoThatIsAlreadyDue(t *testing.T) {
	t.Parallel()
	b := paidOrder(t)
	require.NoError(t, b.Operator.CompensateSaga(t.Context(), eventID(1), byTester))
	b.startCompensation()
	b.webhook("pay-1")

	b.claimRecheck() // and nothing else
	require.Equal(t, "WAITING", b.saga(1).state("pay", "undo"))
}

func TestRecheck_ReportsSecondFailureAfterRecovery(t *testing.T) {
	t.Parallel()
	b := paidOrder(t)
	b.recheck("pay-1", saga.OutcomeRejected)
	require.NoError(t, b.Operator.DismissConflict(t.Context(), eventID(1), "pay", saga.Do, byTester))
	b.recheck("pay-1", saga.OutcomeSucceeded)
	require.Empty(t, b.view(1).Attention)

	b.recheck("pay-1", saga.OutcomeRejected)
	require.Contains(t, b.view(1).Attention, reportedAsFailed)
}

func TestRecheck_ReportsFailureOfCaptureToo(t *testing.T) {
	t.Parallel()
	b := setup(t, pay(), dest("capture", "pay").on("OrderShipped"))
	b.read("pay", event(1, "OrderCreated", "1", 1))
	b.answer(succeeded, "pay-1")
	b.read("capture", event(2, "OrderShipped", "1", 2))
	b.do("capture", succeeded)

	b.webhook("pay-1")
	failed := AttemptResult{Claimed: b.claimRecheck(), Result: saga.Result{Outcome: saga.OutcomeRejected}}
	failed.Mentions = []saga.Mention{{Saga: eventID(2), Dest: "capture", Dir: saga.Do, Succeeded: true, ReturnsRecord: true}}
	require.NoError(t, b.Steps.RecordRecheck(t.Context(), failed))
	require.Contains(t, b.view(2).Attention, reportedAsFailed)

	require.NoError(t, b.Operator.AcceptConflict(t.Context(), eventID(1), "pay", saga.Do, nil, byTester))
	require.NoError(t, b.Operator.AcceptConflict(t.Context(), eventID(2), "capture", saga.Do, nil, byTester))
	require.NoError(t, b.Retry(t.Context(), eventID(1), "pay", saga.Do, byTester))
	b.answer(succeeded, "pay-2")
	require.Equal(t, "PARKED", b.saga(2).state("capture", "do"), "the new payment has yet to be captured")
}

func TestConflict_HoldsBackCallsOfALongHistory(t *testing.T) {
	t.Parallel()
	b := setup(t, pay().on("OrderCreated", "OrderChanged"), dest("ledger").on("OrderChanged"))
	b.histories.whole = 0
	b.read("pay", event(1, "OrderCreated", "1", 1))
	b.answer(succeeded, "pay-1")
	for n := 2; n <= 5; n++ { // the ledger reads none of them, so they stay RUNNING
		b.read("pay", event(n, "OrderChanged", "1", int64(n)))
		b.answer(succeeded, fmt.Sprint("pay-", n))
	}
	b.recheck("pay-5", saga.OutcomeRejected)

	b.read("pay", event(6, "OrderChanged", "1", 6))
	require.Empty(t, b.claim("pay"))
	require.NoError(t, b.Operator.DismissConflict(t.Context(), eventID(5), "pay", saga.Do, byTester))
	require.Len(t, b.claim("pay"), 1)
}

func TestRecheck_TellsRequestsApart(t *testing.T) {
	t.Parallel()
	b := paidOrder(t)
	b.recheck("pay-1", saga.OutcomeRejected)
	require.NoError(t, b.Operator.AcceptConflict(t.Context(), eventID(1), "pay", saga.Do, nil, byTester))
	b.recheck("pay-1", saga.OutcomeRejected)
	require.NoError(t, b.Retry(t.Context(), eventID(1), "pay", saga.Do, byTester))
	b.answer(succeeded, "pay-2")

	b.recheck("pay-1", saga.OutcomeRejected)
	b.recheck("pay-2", saga.OutcomeSucceeded)
	require.Empty(t, b.view(1).Attention)
	b.recheck("pay-1", saga.OutcomeSucceeded)
	require.Contains(t, b.view(1).Attention, "a second request is now also reported as succeeded")
}

func TestRecheck_FindsLateSuccess(t *testing.T) {
	t.Parallel()
	b := setup(t, pay())
	b.read("pay", event(1, "OrderCreated", "1", 1))
	b.answer(saga.Result{Outcome: saga.OutcomeRejected}, "pay-1")
	b.recheck("pay-1", saga.OutcomeRejected)
	require.Empty(t, b.view(1).Attention)
	b.recheck("pay-1", saga.OutcomeSucceeded)
	require.Contains(t, b.view(1).Attention, "recorded as failed, now reported as succeeded")
}

func TestRecheck_RefusesWebhookWithoutPoll(t *testing.T) {
	t.Parallel()
	b := paidOrder(t)
	_, err := b.Steps.PollNow(t.Context(), byID("pay-1"), polledFiles(false))
	require.ErrorIs(t, err, saga.ErrNoPoll)
}

func TestRecheck_UnclaimedIsReportedAndKeptUntilDismissed(t *testing.T) {
	t.Parallel()
	b := paidOrder(t)
	b.webhook("pay-1")
	failing, err := FindFailingRechecks(t.Context(), b.pool)
	require.NoError(t, err)
	require.Empty(t, failing)

	b.texts("UPDATE ebb.rechecks SET reported_at = now() - interval '1h' RETURNING vendor_id")
	failing, err = FindFailingRechecks(t.Context(), b.pool)
	require.NoError(t, err)
	require.Len(t, failing, 1)
	require.Equal(t, "pay-1", failing[0].VendorID)
	require.Equal(t, "no process has polled it", failing[0].Reason)

	purge := func() int64 {
		deleted, err := Purger{Pool: b.pool}.DeleteSagas(t.Context(), time.Now().Add(time.Hour))
		require.NoError(t, err)
		return deleted
	}
	require.Zero(t, purge())
	require.ErrorIs(t, b.Operator.DismissWebhook(t.Context(), "pay", "pay-2", byTester), ErrNoRecheck)
	require.NoError(t, b.Operator.DismissWebhook(t.Context(), "pay", "pay-1", byTester))
	require.Contains(t, b.texts("SELECT action FROM ebb.operator_actions"), "dismiss webhook of pay")
	require.EqualValues(t, 1, purge())
}

func TestRecheck_YieldsToStepsWithoutStarving(t *testing.T) {
	t.Parallel()
	b := paidOrder(t)
	b.read("pay", event(2, "OrderCreated", "2", 1), event(3, "OrderCreated", "3", 1))
	areRechecks := func(limit int, oldestFirst bool) (out []bool) {
		b.webhook("pay-1")
		batch, err := b.Steps.Claim(t.Context(), ClaimRequest{
			Destination: "pay", Direction: saga.Do, Worker: "w", Limit: limit, Lease: time.Minute, OldestFirst: oldestFirst,
			Prepare: func(context.Context, Claimed, map[string]Response) Prepared {
				return Prepared{Content: []byte("charge")}
			},
		})
		require.NoError(t, err)
		require.True(t, batch.More)
		for _, c := range batch.Claimed {
			out = append(out, c.Recheck != nil)
		}
		return out
	}
	require.Equal(t, []bool{false}, areRechecks(1, false))
	require.Equal(t, []bool{true}, areRechecks(1, true))
	require.Equal(t, []bool{false, true}, areRechecks(2, false))
}
