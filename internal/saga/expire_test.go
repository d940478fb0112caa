package saga_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// A step that kills its worker each time is retried less and less often, and then parked.
func TestG09_ExpiredLeasesBackOffAndPark(t *testing.T) {
	t.Parallel()
	resent := saga.Rules{Idempotency: saga.SameResponse}
	lookedUp := saga.Rules{Lookup: true, UndoLookup: true}
	for name, c := range map[string]struct {
		state      saga.State
		dir        saga.Direction
		rules      saga.Rules
		lookupEnds bool // the lookups find nothing instead of killing the worker too
	}{
		"do":                     {saga.Running, saga.Do, resent, false},
		"undo":                   {saga.Compensating, saga.Undo, resent, false},
		"lookup":                 {saga.Running, saga.Do, lookedUp, false},
		"lookups in between":     {saga.Running, saga.Do, lookedUp, true},
		"do during compensation": {saga.Compensating, saga.Do, resent, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.rules.MaxAttempts = 2
			c.rules.BackoffBase = time.Second
			a, step := attempt(c.state, c.dir, &c.rules, false, 1)
			id := a.Sagas[0].ID
			env := saga.Env{Now: early, Jitter: func(atMost time.Duration) time.Duration { return atMost }}
			claimWhenDue := func() {
				env.Now = step.Due
				_, err := a.Claim(env, id, step.Dest, c.dir, "w", env.Now)
				require.NoError(t, err)
			}
			var delay time.Duration
			for range saga.MaxExpiredLeases - 1 {
				require.NoError(t, a.Expire(env, id, step.Dest, c.dir))
				require.Greater(t, step.Due.Sub(env.Now), delay)
				delay = step.Due.Sub(env.Now)
				claimWhenDue()
				if c.lookupEnds {
					require.NoError(t, a.Record(env, id, step.Dest, c.dir, step.Epoch, saga.Result{Outcome: saga.OutcomeNotFound}))
					claimWhenDue()
				}
			}
			require.NoError(t, a.Expire(env, id, step.Dest, c.dir))
			require.Equal(t, saga.Parked, step.State)
			require.True(t, step.InDoubt())
			require.Contains(t, a.Sagas[0].Attention, "5 times in a row")

			require.NoError(t, a.Retry(env, id, step.Dest, c.dir))
			require.Zero(t, step.ExpiredLeases)
		})
	}
}

func TestG09_ResponseResetsExpiredLeases(t *testing.T) {
	t.Parallel()
	a, step := attempt(saga.Running, saga.Do, &saga.Rules{Idempotency: saga.Idempotent, MaxAttempts: 9}, true, 1)
	step.ExpiredLeases = saga.MaxExpiredLeases - 1
	require.NoError(t, a.Record(saga.Env{Now: early}, a.Sagas[0].ID, step.Dest, saga.Do, step.Epoch, saga.Result{Outcome: saga.OutcomeRetry}))
	require.Zero(t, step.ExpiredLeases)
}

// An in-doubt step that is retried while its destination is paused parks again when the new timeout
// expires.
func TestG09_RetryWhilePausedTimesOut(t *testing.T) {
	t.Parallel()
	for _, dir := range []saga.Direction{saga.Do, saga.Undo} {
		t.Run(dir.String(), func(t *testing.T) {
			t.Parallel()
			state := saga.Running
			if dir == saga.Undo {
				state = saga.Compensating
			}
			a, step := parked(state, dir, func(step *saga.Step) {
				step.Doubt = saga.AttemptInDoubt
				step.Rules = &saga.Rules{Idempotency: saga.SameResponse, MaxElapsed: time.Minute}
			})
			env := saga.Env{Now: overdue, Paused: func(string) bool { return true }}
			require.NoError(t, a.Retry(env, a.Sagas[0].ID, step.Dest, dir))
			env.Now = overdue.Add(time.Minute)
			a.Advance(env)
			require.Equal(t, saga.Ready, step.State, "within max_elapsed")
			env.Now++
			a.Advance(env)
			require.Equal(t, saga.Parked, step.State)
			require.NotEmpty(t, a.Sagas[0].Attention)
		})
	}
}
