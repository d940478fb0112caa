package saga_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// G10: While the circuit breaker is open, attempts are probes and are not counted, regardless of
// earlier responses to other sagas.
func TestG10_OutageProbesAreNotCounted(t *testing.T) {
	t.Parallel()
	for _, dir := range []saga.Direction{saga.Do, saga.Undo} {
		for _, outcome := range []saga.Outcome{saga.OutcomeRetry, saga.OutcomeUnknown, saga.OutcomeNotSent, saga.OutcomeMisconfigured} {
			t.Run(dir.String()+" "+outcome.String(), func(t *testing.T) {
				t.Parallel()
				state := saga.Running
				if dir == saga.Undo {
					state = saga.Compensating
				}
				rules := &saga.Rules{Idempotency: saga.SameResponse, MaxAttempts: 2}
				a, step := attempt(state, dir, rules, false, 1)
				env := saga.Env{Now: early}
				for n := range 10 {
					require.NoError(t, a.Record(env, a.Sagas[0].ID, step.Dest, dir, step.Epoch, saga.Result{Outcome: outcome, Outage: true}))
					require.Equal(t, saga.Ready, step.State, "probe %d", n)
					require.True(t, step.Outage)
					require.Zero(t, step.Attempt)
					env.Now = step.Due
					_, err := a.Claim(env, a.Sagas[0].ID, step.Dest, dir, "w", env.Now+1)
					require.NoError(t, err)
				}
				require.NoError(t, a.Record(env, a.Sagas[0].ID, step.Dest, dir, step.Epoch, saga.Result{Outcome: saga.OutcomeUnknown, Healthy: true}))
				require.Equal(t, saga.Ready, step.State, "attempts during the outage are not counted")
				require.Equal(t, 1, step.Attempt)
				require.False(t, step.Outage)
			})
		}
	}
}

// G3: A redirect indicates misconfiguration, but many servers redirect after processing the
// request. If the order is canceled in the meantime, the step must stay in doubt rather than be
// abandoned.
func TestG03_MisconfiguredCallStaysInDoubt(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		idempotency saga.Idempotency
		inDoubt     bool
		want        saga.StepState
	}{
		{saga.SameResponse, true, saga.Resolving},
		{saga.NotIdempotent, true, saga.Parked},
		{saga.SameResponse, false, saga.Abandoned},
	} {
		rules := &saga.Rules{Idempotency: c.idempotency, MaxAttempts: 2}
		a, step := attempt(saga.Compensating, saga.Do, rules, false, 1)
		result := saga.Result{Outcome: saga.OutcomeMisconfigured, Reason: "status 303", InDoubt: c.inDoubt}
		require.NoError(t, a.Record(saga.Env{Now: early}, a.Sagas[0].ID, step.Dest, saga.Do, step.Epoch, result))
		require.Equal(t, c.want, step.State, "%+v", c)
		require.Equal(t, c.inDoubt, step.InDoubt())
	}
}
