package saga_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// A code is cleared with the reason it classifies. In particular, a terminal step must not keep a
// result's code, because recovery could not restore it from the step's event.
func TestRecord_CodeFollowsReason(t *testing.T) {
	t.Parallel()
	for outcome, kept := range map[saga.Outcome]bool{
		saga.OutcomeRetry: true, saga.OutcomeNotSent: true, saga.OutcomeUnknown: true, saga.OutcomeMisconfigured: true, saga.OutcomeParked: true,
		saga.OutcomeSucceeded: false, saga.OutcomeSkipped: false, saga.OutcomeRejected: false, saga.OutcomePending: true,
	} {
		a, s, env := done(t, saga.Rules{Idempotency: saga.SameResponse, IgnoreRejections: true})
		require.NoError(t, a.Resend(env, s.ID, "A", saga.Do))
		epoch, err := a.Claim(env, s.ID, "A", saga.Do, "w", env.Now)
		require.NoError(t, err)
		step := s.Step("A", saga.Do)
		step.Code = saga.ReasonHTTPStatus
		step.CodeArg = "stale"
		result := saga.Result{Outcome: outcome, Reason: "any text", Code: saga.ReasonInvalidEnv, CodeArg: "URL"}
		require.NoError(t, a.Record(env, s.ID, "A", saga.Do, epoch, result))
		if !kept {
			result = saga.Result{}
		}
		switch outcome {
		case saga.OutcomePending: // not a failure
			result.CodeArg = ""
		case saga.OutcomeSkipped:
			result.Code = saga.ReasonSkippedByCondition
		case saga.OutcomeRejected:
			require.Equal(t, saga.Parked, step.State)
			result = saga.Result{Code: saga.ReasonRejectedResend, CodeArg: "URL"}
		}
		require.Equal(t, result.Code, step.Code, outcome)
		require.Equal(t, result.CodeArg, step.Failure.Name, outcome)
		require.Empty(t, step.CodeArg, outcome)
	}
}

func TestRestore_RemembersThatAConditionSkippedACall(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		conditional bool
		givenUp     []string
		want        saga.ReasonCode
	}{
		"a condition":  {conditional: true, want: saga.ReasonSkippedByCondition},
		"no condition": {},
		"given up":     {conditional: true, givenUp: []string{"A"}},
	} {
		a, s, env := done(t, saga.Rules{Conditional: c.conditional})
		step := s.Step("A", saga.Do)
		s.State = saga.Running
		*step = saga.Step{Dest: "A", Dir: saga.Do, State: saga.Ready, Rules: step.Rules}
		completed := saga.PublishedSaga{ID: s.ID, Kind: saga.SagaCompleted, GivenUp: c.givenUp}
		a.Restore(env, saga.PublishedHistory{Sagas: []saga.PublishedSaga{completed}})
		require.Equal(t, saga.Skipped, step.State, name)
		require.Equal(t, c.want, step.Code, name)
	}
}

// The step may have been retried in the lost period, so its earlier reason no longer applies.
func TestRestore_ReplacesReasonOfParkedStep(t *testing.T) {
	t.Parallel()
	a, s, env := done(t, saga.Rules{Idempotency: saga.NotIdempotent})
	step := s.Step("A", saga.Do)
	s.State = saga.Running
	step.State = saga.Parked
	step.Seq = 0
	step.Response.Kind = saga.Provisional
	step.Reason = "status 400"
	a.Restore(env, saga.PublishedHistory{Lost: saga.LostPeriod{From: env.Now, Until: env.Now}})
	require.Equal(t, saga.Parked, step.State)
	require.Contains(t, step.Reason, "in doubt")
	require.Contains(t, s.Attention, "in doubt")
	require.Equal(t, saga.ProvisionalRepeat, step.Response.Kind, "reclassifying it as a rejection must not clear the doubt")
}

// The Reason of a parked step decorates the destination's, which must come back unchanged.
func TestCompensate_KeepsReasonOfParkedRejection(t *testing.T) {
	t.Parallel()
	a, s, env := done(t, saga.Rules{})
	step := s.Step("A", saga.Do)
	s.State = saga.Running
	*step = saga.Step{Dest: "A", Dir: saga.Do, State: saga.Ready, Rules: step.Rules, SentByOperator: true}
	epoch, err := a.Claim(env, s.ID, "A", saga.Do, "w", env.Now)
	require.NoError(t, err)
	const reason = "too late (saga is past its pivot)"
	require.NoError(t, a.Record(env, s.ID, "A", saga.Do, epoch, saga.Result{Outcome: saga.OutcomeRejected, Reason: reason}))
	require.Equal(t, "A do needs action: rejected: "+reason, s.Attention)

	require.NoError(t, a.Compensate(env, s.ID, "the rejection is valid"))
	require.Equal(t, "A: "+reason, s.Reason)
}
