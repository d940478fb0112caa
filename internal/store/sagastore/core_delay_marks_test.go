package sagastore

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// setupReminders returns a store in which "remind" has a delay, and "log" runs after it.
func setupReminders(t *testing.T) *testBundle {
	remind := dest("remind").on("OrderCreated", "OrderUpdated")
	remind.Rules.Delay = saga.Delay{Path: "$.at"}
	return setup(t, remind, dest("log", "remind").on("OrderCreated", "OrderUpdated"))
}

// readReminder ingests an event whose reminder is due after the given time.
func (b *testBundle) readReminder(e *Event, after time.Duration) {
	b.t.Helper()
	e.ID = saga.ID(uuid.New()) // eventID would date the event to 1970
	e.Body = []byte(`{"at":"` + time.Now().Add(after).Format(time.RFC3339) + `"}`)
	b.read("remind", e)
	b.read("log", e)
}

// endDelays moves the times of the sleeping steps into the past.
func (b *testBundle) endDelays() {
	b.t.Helper()
	b.mustExec(`UPDATE ebb.steps SET not_before = now() - interval '1 min', next_attempt_at = now() - interval '1 min'
		WHERE asleep`)
}

func (b *testBundle) claimFirst(dest string, oldestFirst bool) Claimed {
	b.t.Helper()
	got, err := b.Steps.Claim(b.t.Context(), ClaimRequest{
		Destination: dest, Direction: saga.Do, Worker: "w1", Limit: 1, Lease: time.Minute, OldestFirst: oldestFirst,
		Prepare: func(context.Context, Claimed, map[string]Response) Prepared { return Prepared{Content: []byte("call")} },
	})
	require.NoError(b.t, err)
	require.Len(b.t, got.Claimed, 1)
	return got.Claimed[0]
}

func TestClaim_NewOrdersPrecedeABurstAndItsDependents(t *testing.T) {
	t.Parallel()
	b := setupBurst(t)
	b.readReminder(event(9, "OrderCreated", "new", 1), -time.Hour)
	requireOneDue := func(dest string) {
		due, err := b.Workers.CountDue(t.Context(), dest, 9)
		require.NoError(t, err)
		require.Equal(t, 1, due, "only the new order counts toward backpressure at %s", dest)
	}
	requireOneDue("remind")

	woken := b.claimFirst("remind", true)
	require.NotEqual(t, "new", woken.Aggregate.ID, "the burst makes progress")
	result := AttemptResult{Claimed: woken, Worker: "w1", Result: succeeded, Undo: []byte("undo"), Exchange: Exchange{Sent: true, Status: 200}}
	_, err := b.Steps.RecordAndClaimNext(t.Context(), []AttemptResult{result}, func(string, int) ClaimRequest {
		t.Error("the dependent asked for a slot ahead of the queue")
		return ClaimRequest{}
	})
	require.NoError(t, err)

	for _, r := range []saga.Result{{Outcome: saga.OutcomeRetry}, succeeded} {
		b.mustExec("UPDATE ebb.steps SET next_attempt_at = now() WHERE state = 'READY' AND epoch > 0")
		claimed := b.claimFirst("remind", false)
		require.Equal(t, "new", claimed.Aggregate.ID)
		require.NoError(t, b.finish(claimed, r))
	}
	requireOneDue("log")
	require.Equal(t, "new", b.claimFirst("log", false).Aggregate.ID)
	require.Equal(t, woken.Saga, b.claimFirst("log", false).Saga)
	require.Len(t, b.claim("remind"), 2)
}

// setupBurst returns a store in which three sleeping reminders have fallen due.
func setupBurst(t *testing.T) *testBundle {
	b := setupReminders(t)
	for n := 1; n <= 3; n++ {
		b.readReminder(event(n, "OrderCreated", strconv.Itoa(n), 1), time.Hour)
	}
	require.Empty(t, b.claim("remind"))
	b.endDelays()
	return b
}

func TestClaim_FallingAsleepAndSendingNowPrecedeABurst(t *testing.T) {
	t.Parallel()
	b := setupBurst(t)
	e := event(9, "OrderCreated", "new", 1)
	b.readReminder(e, time.Hour)
	worker := &fakeReserver{slots: 1}
	batch, err := b.Steps.Claim(t.Context(), worker.reserve("remind", 1))
	require.NoError(t, err)
	require.Empty(t, batch.Claimed)
	require.Len(t, b.texts("SELECT state FROM ebb.sagas WHERE asleep"), 4)

	b.mustExec("UPDATE ebb.steps SET created_at = created_at - interval '30 days'")
	require.NoError(t, b.Operator.SendNow(t.Context(), e.ID, "remind", Action{Who: "support", Reason: "arrived early"}))
	backlogs, err := b.Views.Backlogs(t.Context(), "remind")
	require.NoError(t, err)
	require.Less(t, backlogs["remind"].Oldest, 24*time.Hour, "the age omits the time asleep")
	require.Equal(t, e.ID, b.claimFirst("remind", false).Saga)
}

func TestDelayMarks_CoverALongQueue(t *testing.T) {
	t.Parallel()
	b := setupReminders(t)
	const events = 2 * longHistory
	b.readReminder(event(1, "OrderCreated", "1", 1), time.Hour)
	for n := 2; n < events; n++ {
		b.readReminder(event(n, "OrderUpdated", "1", int64(n)), -time.Hour)
	}
	require.Empty(t, b.claim("remind"))
	b.readReminder(event(events, "OrderUpdated", "1", events), -time.Hour)
	require.Len(t, b.texts("SELECT state FROM ebb.sagas WHERE asleep"), events)

	b.endDelays()
	for range events {
		b.do("remind", succeeded)
		b.do("log", succeeded)
	}
	require.Len(t, b.texts("SELECT state FROM ebb.sagas WHERE state = 'COMPLETED' AND NOT asleep AND outcome_at IS NULL"), events)
}

func TestRebaseTimers_LeavesSleepingStepsAlone(t *testing.T) {
	t.Parallel()
	b := setupReminders(t)
	b.readReminder(event(1, "OrderCreated", "1", 1), time.Hour)
	require.Empty(t, b.claim("remind"))
	b.mustExec("UPDATE ebb.steps SET updated_at = updated_at + '1h'")
	moved, err := b.Workers.RebaseTimers(t.Context(), "remind", "log")
	require.NoError(t, err)
	require.Zero(t, moved)
}
