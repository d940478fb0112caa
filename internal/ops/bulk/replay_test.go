package bulk

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
)

// A newly added destination receives earlier orders only through a replay.
func TestReplay_BackfillsMissedEvents(t *testing.T) {
	t.Parallel()
	b := setup(t)
	const n = 60
	b.completed(n, succeed)
	b.apply("billing", "shipping")
	b.read("shipping", 1, n+1) // reread the topic from the start
	b.read("shipping", n+1, n+2)
	b.read("billing", n+1, n+2)
	const steps = "SELECT count(*) FROM ebb.steps WHERE destination = 'shipping'"
	require.Equal(t, 1, b.count(steps), "only the new order")

	missed := Selection{Action: Replay, Filter: inspect.Filter{Destination: "shipping", Since: time.Now().Add(-time.Hour)}}
	require.Equal(t, []PlannedSteps{
		{Destination: "shipping", Effect: AlreadyDone, Steps: 1}, {Destination: "shipping", Effect: Call, Steps: n},
	}, b.plan(missed).Steps)
	require.Equal(t, 1, b.count(steps), "a plan changes nothing")
	id, err := b.start(missed, 0)
	require.NoError(t, err)
	b.run()
	require.Equal(t, n, b.await(id, finished).Succeeded)
	b.mu.Lock()
	for i := 1; i <= n; i++ {
		require.Equal(t, 1, b.calls["shipping "+eventID(i).String()], "order %d", i)
		require.Equal(t, 1, b.calls["billing "+eventID(i).String()], "order %d", i)
	}
	b.mu.Unlock()

	_, err = b.start(missed, 0)
	require.ErrorIs(t, err, ErrEmptyPlan, "finished steps must not be resent")
	_, err = b.start(Selection{Action: Replay, Filter: inspect.Filter{Destination: "shipping", Until: time.Now().Add(-time.Hour)}}, 0)
	require.ErrorIs(t, err, ErrEmptyPlan)
}

func TestReplay_FinishesOnceDelayedCallsAreScheduled(t *testing.T) {
	t.Parallel()
	b := setup(t)
	const n = 10
	b.completed(n, succeed)
	b.delay = saga.Delay{Duration: 100 * 365 * 24 * time.Hour}
	b.apply("billing", "shipping")
	id, err := b.start(Selection{Action: Replay, Filter: inspect.Filter{Destination: "shipping"}}, 0)
	require.NoError(t, err)
	b.run()

	o := b.await(id, finished)
	require.NoError(t, Progress{Operation: o}.Err())
	require.Equal(t, n, o.Succeeded)
	require.Equal(t, n, b.count("SELECT count(*) FROM ebb.sagas WHERE reopened AND asleep"))
	require.Equal(t, 4, b.count("SELECT max(batch) FROM ebb.operation_items"), "the batches grow")
	require.Zero(t, b.count("SELECT count(*) FROM ebb.calls WHERE destination = 'shipping'"))
}

func TestReplay_WaitingStepIsScheduledOnlyIfItsSagaIsAsleep(t *testing.T) {
	t.Parallel()
	for asleep, wantSucceeded := range map[bool]int{false: 0, true: 1} {
		b := setup(t)
		b.parked(1)
		b.apply("billing", "shipping")
		id, err := b.start(Selection{Action: Replay, Filter: inspect.Filter{Destination: "shipping"}}, 0)
		require.NoError(t, err)
		runner := New(Config{Env: b.config().Env, Store: b.store})
		runUntilIdle(t, runner)
		_, err = b.pool.Exec(t.Context(), `UPDATE ebb.steps SET state = 'WAITING', delayed = true WHERE destination = 'shipping';
			UPDATE ebb.steps SET state = 'READY', asleep = true, not_before = now() + '1h', next_attempt_at = now() + '1h'
				WHERE destination = 'billing'`)
		require.NoError(t, err)
		_, err = b.pool.Exec(t.Context(), "UPDATE ebb.sagas SET asleep = $1", asleep)
		require.NoError(t, err)

		runUntilIdle(t, runner)
		require.Equal(t, wantSucceeded, b.operation(id).Succeeded)
	}
}

func TestReplay_RejectionDoesNotCompensate(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.completed(10, reject)
	b.apply("billing", "shipping")
	id, err := b.start(Selection{Action: Replay, Filter: inspect.Filter{Destination: "shipping"}}, 0)
	require.NoError(t, err)
	b.run()
	o := b.await(id, finished)
	require.Equal(t, []any{Stopped, 3, 7}, []any{o.State, o.Failed, o.Skipped})
	require.Equal(t, 10, b.count("SELECT count(*) FROM ebb.sagas WHERE state = $1", saga.Completed.String()))
}
