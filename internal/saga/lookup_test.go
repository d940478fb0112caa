package saga_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func TestLookup_NamesMissingValueUntilRetry(t *testing.T) {
	t.Parallel()
	c := startCharge(t, saga.Rules{Lookup: true}, saga.OutcomeUnknown)
	missing := saga.Result{Outcome: saga.OutcomeParked, Code: saga.ReasonMissingValue, CodeArg: "response.id in lookup.url"}
	require.True(t, c.attempt(saga.Do, firstConnection, missing))
	require.Equal(t, saga.ReasonUnresolved, c.step(saga.Do).Code)
	require.Equal(t, saga.Failure{Code: missing.Code, Name: missing.CodeArg}, c.step(saga.Do).Failure)

	require.NoError(t, c.agg.RetryAndPark(c.env, eventID(0), "charge", saga.Do))
	require.True(t, c.attempt(saga.Do, firstConnection, saga.Result{Outcome: saga.OutcomeUnknown}))
	require.Zero(t, c.step(saga.Do).Failure, "the corrected lookup fails for another reason")
}

func TestG10_CallThatIsNeverFoundParksUnlessItsFileGivesUp(t *testing.T) {
	t.Parallel()
	for _, idempotency := range []saga.Idempotency{saga.NotIdempotent, saga.Idempotent, saga.SameResponse} {
		for givesUp, want := range map[bool]saga.StepState{false: saga.Parked, true: saga.Rejected} {
			rules := &saga.Rules{Idempotency: idempotency, Lookup: true, MaxAttempts: 1, GivesUp: givesUp}
			a, step := attempt(saga.Running, saga.Do, rules, false, 1)
			env := saga.Env{Now: early}
			unavailable := saga.Result{Outcome: saga.OutcomeUnknown, Status: http.StatusServiceUnavailable, Healthy: true}
			require.NoError(t, a.Record(env, eventID(0), "A", saga.Do, step.Epoch, unavailable))
			env.Now = step.Due
			epoch, err := a.Claim(env, eventID(0), "A", saga.Do, "w", env.Now)
			require.NoError(t, err)
			require.NoError(t, a.Record(env, eventID(0), "A", saga.Do, epoch, saga.Result{Outcome: saga.OutcomeNotFound}))

			require.Equal(t, want, step.State)
			require.False(t, step.InDoubt())
			require.Equal(t, givesUp, a.Sagas[0].State.BeingCompensated())
			if !givesUp {
				require.Equal(t, saga.ReasonRetriesExhausted, step.Code)
				require.Equal(t, idempotency != saga.NotIdempotent, step.NeedsNewKey(), "an API that keeps keys may replay the error")
			}
		}
	}
}
