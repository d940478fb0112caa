package saga_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/saga"
)

// Rules.MaxElapsed also applies to expired leases, so that a step that always crashes its worker is
// not resent forever.
func TestG09_ExpireParksAfterTimeout(t *testing.T) {
	t.Parallel()
	for _, dir := range []saga.Direction{saga.Do, saga.Undo} {
		for name, c := range map[string]struct {
			now  saga.Instant
			want saga.StepState
		}{
			"within max_elapsed":   {early + 10, saga.Ready},
			"max_elapsed exceeded": {early.Add(time.Hour), saga.Parked},
		} {
			t.Run(dir.String()+" "+name, func(t *testing.T) {
				t.Parallel()
				state := saga.Running
				if dir == saga.Undo {
					state = saga.Compensating
				}
				a, step := attempt(state, dir, &saga.Rules{Idempotency: saga.SameResponse, MaxAttempts: 3, MaxElapsed: time.Minute}, false, 1)
				step.FirstAttempt, step.Lease = early, early+1
				require.NoError(t, a.Expire(saga.Env{Now: c.now}, a.Sagas[0].ID, step.Dest, dir))
				require.Equal(t, c.want, step.State)
				require.True(t, step.InDoubt)
			})
		}
	}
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
				step.InDoubt, step.Rules = true, &saga.Rules{Idempotency: saga.SameResponse, MaxElapsed: time.Minute}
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
