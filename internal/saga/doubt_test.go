package saga_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// resolving returns a running saga whose step was sent at early and is in doubt.
func resolving(rules saga.Rules) (*saga.Aggregate, *saga.Step) {
	rules.MaxAttempts = 1
	a, step := attempt(saga.Running, saga.Do, &rules, true, 1)
	step.State = saga.Resolving
	step.SentUntil = early
	return a, step
}

// lookUpAfter claims the step's lookup once elapsed has passed since early, and records its result.
func lookUpAfter(t *testing.T, a *saga.Aggregate, step *saga.Step, elapsed time.Duration, r saga.Result) {
	t.Helper()
	env := saga.Env{Now: early.Add(elapsed)}
	epoch, err := a.Claim(env, eventID(0), step.Dest, step.Dir, "w", env.Now)
	require.NoError(t, err)
	require.True(t, step.LookingUp)
	require.NoError(t, a.Record(env, eventID(0), step.Dest, step.Dir, epoch, r))
}

func TestG03_RejectionWaitsForConsistencyDelay(t *testing.T) {
	t.Parallel()
	a, step := resolving(saga.Rules{Idempotency: saga.SameResponse, Lookup: true, ConsistencyDelay: 2 * time.Hour})
	rejected := saga.Result{Outcome: saga.OutcomeRejected}
	lookUpAfter(t, a, step, 3*time.Second, rejected)
	require.Equal(t, saga.Resolving, step.State)
	_, err := a.Deliver(saga.Env{Now: early.Add(time.Hour)}, eventID(0), step.Dest, step.Dir, rejected)
	require.ErrorIs(t, err, saga.ErrTooEarly)

	lookUpAfter(t, a, step, 2*time.Hour, rejected)
	require.Equal(t, saga.Rejected, step.State)
}

func TestG09_InconclusiveLookups(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		rules saga.Rules
		code  saga.ReasonCode
		want  saga.StepState
	}{
		"lost response":      {saga.Rules{Idempotency: saga.Idempotent}, "", saga.Resolving},
		"unmatched response": {saga.Rules{Idempotency: saga.Idempotent}, saga.ReasonUnmatched, saga.Parked},
		"optional step":      {saga.Rules{UndoNone: true, IgnoreRejections: true}, "", saga.Abandoned},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.rules.Lookup = true
			c.rules.ConsistencyDelay = time.Minute
			a, step := resolving(c.rules)
			step.Code = c.code
			unproven := saga.Result{Outcome: saga.OutcomeNotFound, InDoubt: true}
			lookUpAfter(t, a, step, time.Minute, unproven)
			require.Equal(t, saga.Resolving, step.State, "the request is not resent")
			lookUpAfter(t, a, step, saga.UnprovenFactor*time.Minute, unproven)
			require.Equal(t, c.want, step.State)
			require.True(t, step.InDoubt())
		})
	}
}

func TestG09_FailedLookupDoesNotParkUnmatchedStep(t *testing.T) {
	t.Parallel()
	a, step := resolving(saga.Rules{Lookup: true, ConsistencyDelay: time.Minute})
	step.Code = saga.ReasonUnmatched
	lookUpAfter(t, a, step, saga.UnprovenFactor*time.Minute, saga.Result{Outcome: saga.OutcomeUnknown, InDoubt: true})
	require.Equal(t, saga.Resolving, step.State)
}
