package saga_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func (p *payment) pollNow() (bool, error) {
	return p.agg.PollNow(p.env, p.saga().ID, p.step.Dest, saga.Do)
}

// requirePollNow checks that a webhook makes the step due at once.
func (p *payment) requirePollNow() {
	p.t.Helper()
	polled, err := p.pollNow()
	require.NoError(p.t, err)
	require.True(p.t, polled)
	require.Equal(p.t, p.env.Now, p.step.Due)
}

var stillPolled = saga.Result{Outcome: saga.OutcomePending}

func TestPollNow_SkipsTheBackoff(t *testing.T) {
	t.Parallel()
	p := acceptPayment(t, stillPolled)
	p.requirePollNow()
	p.requirePollNow()
	require.NoError(t, p.claimWhenDue())
	require.True(t, p.step.LookingUp, "the request must not be sent again")

	_, err := p.pollNow()
	require.ErrorIs(t, err, saga.ErrTooEarly, "the poll in flight may have read the old state")

	p.record(saga.Result{Outcome: saga.OutcomeSucceeded})
	before := *p.step
	polled, err := p.pollNow()
	require.NoError(t, err)
	require.False(t, polled)
	require.Equal(t, before, *p.step)
}

func TestPollNow_UndoesLateSuccessWithUndoLater(t *testing.T) {
	t.Parallel()
	undoLater := saga.Result{Outcome: saga.OutcomePending, Abort: saga.AbortUndoLater}
	p := acceptPayment(t, undoLater)
	require.NoError(t, p.agg.Compensate(p.env, p.saga().ID, "test"))
	p.agg.StartCompensation(p.env, p.saga().ID)
	require.NoError(t, p.claimWhenDue())
	p.record(undoLater)
	require.Equal(t, saga.Compensating, p.saga().State)

	p.requirePollNow()
	require.NoError(t, p.claimWhenDue())
	p.record(saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned})
	require.Equal(t, saga.Ready, p.saga().Step(p.step.Dest, saga.Undo).State)
}

func TestPollNow_PollsParkedStepOnce(t *testing.T) {
	t.Parallel()
	p := acceptPayment(t, stillPolled)
	p.step.Rules.CompensateOnTimeout = false
	p.step.Due = p.accepted.Add(time.Hour)
	require.NoError(t, p.claimWhenDue())
	p.record(stillPolled)
	require.Equal(t, saga.Parked, p.step.State)

	p.env.Paused = func(string) bool { return true }
	_, err := p.pollNow()
	require.ErrorIs(t, err, saga.ErrTooEarly, "the step would be parked again without a poll")
	p.env.Paused = nil

	p.requirePollNow()
	require.NoError(t, p.claimWhenDue())
	p.record(stillPolled)
	require.Equal(t, saga.Parked, p.step.State, "a webhook does not extend the deadline")

	p.requirePollNow()
	require.NoError(t, p.claimWhenDue())
	p.record(saga.Result{Outcome: saga.OutcomeSucceeded})
	require.Equal(t, saga.Succeeded, p.step.State)
	require.Empty(t, p.saga().Attention)
}

func TestPollNow_RefusesStepWithoutPoll(t *testing.T) {
	t.Parallel()
	p := acceptPayment(t, saga.Result{Outcome: saga.OutcomePending, Callback: true})
	before := *p.step
	_, err := p.pollNow()
	require.ErrorIs(t, err, saga.ErrNoPoll)
	require.Equal(t, before, *p.step, "a step that is due without a poll times out")
}
