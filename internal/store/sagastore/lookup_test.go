package sagastore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// An in-doubt step at a non-idempotent destination is looked up. "Not found" is trusted only once
// no request can still take effect (G3).
func TestG03_LooksUpInDoubtStep(t *testing.T) {
	t.Parallel()
	asked := dest("a")
	asked.Rules.Idempotency = saga.NotIdempotent
	asked.Rules.Lookup = true
	b := setup(t, asked)
	b.read("a", event(1, "OrderCreated", "7", 1))
	require.False(t, b.do("a", saga.Result{Outcome: saga.OutcomeUnknown, Reason: "no answer"}).LookingUp)
	require.Equal(t, "RESOLVING", b.saga(1).state("a", "do"))

	look := b.claim("a")
	require.Len(t, look, 1)
	require.True(t, look[0].LookingUp)
	require.Equal(t, 1, look[0].Attempt, "a lookup does not count as an attempt")
	require.Equal(t, "call a", string(look[0].Content))
	nothing := saga.Result{Outcome: saga.OutcomeNotFound, Reason: "status 404"}
	require.NoError(t, b.finish(look[0], nothing))
	require.Equal(t, "RESOLVING", b.saga(1).state("a", "do"), "the request may still take effect")
	require.Empty(t, b.claim("a"), "the lookup is retried after the consistency delay")

	_, err := b.pool.Exec(t.Context(),
		"UPDATE ebb.steps SET sent_until = clock_timestamp() - interval '1s', next_attempt_at = clock_timestamp()")
	require.NoError(t, err)
	require.NoError(t, b.finish(b.claim("a")[0], nothing))
	require.Equal(t, "READY", b.saga(1).state("a", "do"))
	again := b.claim("a")
	require.False(t, again[0].LookingUp)
	require.False(t, again[0].InDoubt)
	require.Equal(t, 2, again[0].Attempt)

	// The request is accepted and completes asynchronously. The lookup supplies the response and
	// the undo request.
	require.NoError(t, b.finish(again[0], saga.Result{Outcome: saga.OutcomePending, Reason: "status 202"}))
	poll := b.claim("a")
	require.True(t, poll[0].LookingUp)
	require.NoError(t, b.finish(poll[0], succeeded))
	require.Equal(t, "COMPLETED", b.saga(1).State)
	var queried []bool
	require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT array_agg(queried ORDER BY epoch) FROM ebb.calls").Scan(&queried))
	require.Equal(t, []bool{false, true, true, false, true}, queried)
	undo, err := b.Steps.OpenStep(t.Context(), eventID(1), "a", saga.Do)
	require.NoError(t, err)
	require.True(t, undo.Sent)
}

// A call that kills its worker each time is made five times, with a delay in between.
func TestG09_ParksStepThatKillsItsWorkers(t *testing.T) {
	t.Parallel()
	d := dest("a")
	d.Rules.BackoffBase = time.Hour
	d.Rules.BackoffMax = time.Hour
	b := setup(t, d)
	b.read("a", event(1, "OrderCreated", "7", 1))
	for range saga.MaxExpiredLeases {
		require.Len(t, b.claim("a"), 1)
		_, err := b.pool.Exec(t.Context(), "UPDATE ebb.steps SET lease_until = clock_timestamp() - interval '1s'")
		require.NoError(t, err)
		expired, err := b.Steps.Expire(t.Context(), "a", saga.Do, 10, time.Minute)
		require.NoError(t, err)
		require.Len(t, expired, 1)
		require.Empty(t, b.claim("a"), "the step backs off")
		_, err = b.pool.Exec(t.Context(), "UPDATE ebb.steps SET next_attempt_at = clock_timestamp() WHERE state = 'READY'")
		require.NoError(t, err)
	}
	require.Empty(t, b.claim("a"))
	require.Contains(t, b.saga(1).Attention, "a do needs action: in doubt, and its worker died or froze 5 times in a row")
}
