package bulk

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

func TestProgress_Err(t *testing.T) {
	t.Parallel()
	for want, p := range map[string]Progress{
		"1 of 4 items failed":            {Operation: Operation{State: Finished, Items: 4, Failed: 1}},
		"continue only after you act":    {Operation: Operation{Action: "cancel", State: Finished, Items: 4, Failed: 1}},
		"it is paused":                   {Operation: Operation{State: Paused}},
		"it is stopped":                  {Operation: Operation{State: Stopped}},
		"changed after the preview":      {Operation: Operation{State: Finished, Items: 1, Skipped: 1}, Changed: 1},
		"1 of 2 items were not canceled": {Operation: Operation{Action: "cancel", State: Finished, Items: 2, Skipped: 1}},
	} {
		require.ErrorContains(t, p.Err(), want)
	}
	require.NoError(t, Progress{Operation: Operation{Action: "retry", State: Finished, Items: 2, Succeeded: 1, Skipped: 1}}.Err())
}

func TestTrackSagas_FailsIfSagaRequiresOperatorAgain(t *testing.T) {
	t.Parallel()
	b := setupInDoubt(t, 2)
	decide := func(n int, action explain.Action) Tracker {
		d := Decision{Saga: eventID(n), Request: resolve.Request{Action: action, Destination: "billing"}}
		plan, err := d.Preview(t.Context(), b.config())
		require.NoError(t, err)
		require.NoError(t, d.Apply(t.Context(), b.config(), plan.ID, by))
		track, err := TrackSagas(t.Context(), b.pool, b.store, plan.ID)
		require.NoError(t, err)
		return track
	}

	skipped, err := decide(1, explain.Skip).Wait(testkit.Context(t), time.Millisecond, func(Progress) {})
	require.NoError(t, err)
	require.Equal(t, 1, skipped.Succeeded)
	require.NoError(t, skipped.Err())

	resent, err := decide(2, explain.NotHappened).Wait(testkit.Context(t), time.Millisecond, func(Progress) {
		b.answerDue(saga.Result{Outcome: saga.OutcomeUnknown, Reason: "connection reset"})
	})
	require.NoError(t, err)
	require.EqualError(t, resent.Err(), "1 of 1 items failed")
	require.Contains(t, resent.Examples[0].Reason, "connection reset")
}
