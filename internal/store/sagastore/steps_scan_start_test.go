package sagastore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func TestClaim_SkipsOldIndexEntriesUntilPollFindsStep(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	wakeups, unsubscribe := b.Workers.Subscribe("a", saga.Do)
	defer unsubscribe()
	due := func() int {
		n, err := b.Workers.CountDue(t.Context(), "a", 9)
		require.NoError(t, err)
		return n
	}
	require.NoError(t, b.Workers.WakeDue(t.Context(), 0))
	b.read("a", event(1, "OrderCreated", "late", 1))
	<-wakeups
	b.mustExec("UPDATE ebb.steps SET next_attempt_at = next_attempt_at - interval '1 hour'") // as if it took that long to commit
	require.Empty(t, b.claim("a"))
	require.Zero(t, due())

	require.NoError(t, b.Workers.WakeDue(t.Context(), 0))
	require.Len(t, wakeups, 1)
	require.Equal(t, 1, due())
	require.Len(t, b.claim("a"), 1)

	b.read("a", event(2, "OrderCreated", "next", 1))
	require.Len(t, b.claim("a"), 1)
	require.WithinDuration(t, time.Now(), b.starts.get(queue{"a", saga.Do}), 30*time.Minute, "a claim advances the start")
}

func TestClaim_FindsStepsAfterPause(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	_, unsubscribe := b.Workers.Subscribe("a", saga.Do)
	defer unsubscribe()
	by := Action{Who: "ops", Reason: "maintenance"}
	require.NoError(t, b.Operator.Pause(t.Context(), "a", 0, by))
	b.read("a", event(1, "OrderCreated", "o-1", 1))
	b.mustExec("UPDATE ebb.steps SET next_attempt_at = next_attempt_at - interval '1 hour'")
	require.NoError(t, b.Workers.WakeDue(t.Context(), 0))
	require.Empty(t, b.claim("a"))
	require.NoError(t, b.Operator.Resume(t.Context(), "a", by))
	require.Len(t, b.claim("a"), 1)
}

// Otherwise continuous claims could starve the step that a poll has found.
func TestScanStarts_RunningClaimDoesNotOverridePoll(t *testing.T) {
	t.Parallel()
	var s scanStarts
	q := queue{"a", saga.Do}
	now := time.Now()
	s.reset(map[queue]time.Time{q: now})
	start := s.get(q)
	s.reset(map[queue]time.Time{q: now.Add(-time.Hour)})
	s.advance(q, start, now.Add(time.Second))
	require.Equal(t, now.Add(-time.Hour), s.get(q))
}
