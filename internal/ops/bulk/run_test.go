package bulk

import (
	"context"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func TestRetry_ManySteps(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	const n = 700
	b.parked(n)
	b.serve(succeed)
	id := b.retry(Selection{Filter: inspect.Filter{Destination: "billing", Error: "timeout"}})
	b.run()
	b.run() // runners may run concurrently
	o := b.await(id, finished)
	require.Equal(t, Finished, o.State)
	require.Equal(t, n, o.Succeeded)
	orders, calls := b.called()
	require.Equal(t, []int{n, n}, []int{orders, calls})
	require.Equal(t, n,
		b.count("SELECT count(*) FROM ebb.operator_actions WHERE who = 'ops' AND reason = $1 AND action = 'retry billing do'", by.Reason))
}

func TestRetry_StopsAfterThreeFailures(t *testing.T) {
	t.Parallel()
	for name, answer := range map[string]func(int) saga.Result{
		"rejected":    reject,
		"unavailable": func(int) saga.Result { return saga.Result{Outcome: saga.OutcomeNotSent, Reason: "connection refused"} },
		"unclear":     func(int) saga.Result { return saga.Result{Outcome: saga.OutcomeUnknown, Reason: "status 500"} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			b.parked(50)
			b.serve(answer)
			id := b.retry(Selection{})
			b.run()
			o := b.await(id, func(o Operation) bool { return o.State == Stopped })
			require.Contains(t, o.Note, answer(0).Reason)
			require.True(t, o.StoppedByFailures)
			require.Equal(t, 47, o.Skipped)
			orders, calls := b.called()
			require.Equal(t, []int{3, 3}, []int{orders, calls})
			require.Zero(t, b.count("SELECT count(*) FROM ebb.sagas WHERE state <> 'RUNNING'"), "no order is undone")
		})
	}
}

func TestRetry_ContinuesPastInvalidOrders(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked(10)
	b.exec("UPDATE ebb.sagas SET aggregate_version = aggregate_id::bigint") // as in a source that numbers all its events
	b.exec("UPDATE ebb.steps SET reason = 'rejected: status 422', failure_status = 422, updated_at = 'epoch'")
	charges := &ledger{charges: map[int]int{}}
	b.respond(func(c sagastore.Claimed) (saga.Result, []byte) {
		order := int(c.Saga[15])
		if order <= 3 {
			return reject(0), nil
		}
		charges.add(order, 1)
		return succeed(0), refund("TXN-1")
	})
	b.run()
	first := b.await(b.retry(Selection{Filter: inspect.Filter{Error: "422"}}), finished)
	require.Equal(t, Stopped, first.State)
	require.Contains(t, first.Note, "run the action again")

	b.await(b.retry(Selection{Filter: inspect.Filter{Error: "422"}}), finished)
	require.Equal(t, []int{0, 0, 0, 1, 1, 1, 1, 1, 1, 1}, charges.of(1, 2, 3, 4, 5, 6, 7, 8, 9, 10))
}

// If the destination starts failing partway through, the remaining steps are not sent and can be
// selected again.
func TestRetry_StopsAfterFailedBatch(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked(100)
	b.serve(func(before int) saga.Result {
		if before < 7 {
			return succeed(0)
		}
		return reject(0)
	})
	first := b.retry(Selection{})
	b.run()
	o := b.await(first, finished)
	require.Equal(t, []int{7, 8, 85}, []int{o.Succeeded, o.Failed, o.Skipped})
	require.Equal(t, Stopped, o.State)
	second := b.retry(Selection{})
	require.Equal(t, 93, b.operation(second).Items)
}

// A worker killed during a call does not count as a destination failure.
func TestRetry_SurvivesKilledWorkers(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked(5)
	id := b.retry(Selection{})
	b.run()
	for range 3 {
		testkit.Eventually(t, func() (bool, string) {
			got, err := b.store.Steps.Claim(t.Context(), sagastore.ClaimRequest{
				Destination: "billing", Direction: saga.Do, Worker: "killed", Limit: 1, Lease: time.Millisecond,
				Prepare: func(context.Context, sagastore.Claimed, map[string]sagastore.Response) sagastore.Prepared {
					return sagastore.Prepared{Content: []byte("charge")}
				},
			})
			require.NoError(t, err)
			return len(got.Claimed) == 1, "no step is due"
		})
		testkit.Eventually(t, func() (bool, string) {
			ended, err := b.store.Steps.Expire(t.Context(), "billing", saga.Do, 1, time.Minute)
			require.NoError(t, err)
			return len(ended) == 1, "no lease has expired"
		})
		_, err := b.pool.Exec(t.Context(), "UPDATE ebb.steps SET next_attempt_at = clock_timestamp() WHERE state = 'READY'")
		require.NoError(t, err)
	}
	b.serve(succeed)
	require.Equal(t, 5, b.await(id, finished).Succeeded)
}

// If a runner is killed just before or after a release, the next runner finishes the operation
// without duplicate calls.
func TestRetry_SurvivesKilledRunner(t *testing.T) {
	t.Parallel()
	for _, where := range []string{"before", "after"} {
		t.Run(where, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			b.parked(40)
			b.serve(succeed)
			id := b.retry(Selection{})
			b.killed("bulk.release." + where + "=kill@3")
			require.Positive(t, b.operation(id).Pending)
			b.run()
			require.Equal(t, 40, b.await(id, finished).Succeeded)
			orders, calls := b.called()
			require.Equal(t, []int{40, 40}, []int{orders, calls})
		})
	}
}

// killed executes operations in a child process that kills itself at the failpoint.
func (b *bundle) killed(at string) {
	b.Helper()
	cmd := exec.CommandContext(testkit.Context(b), os.Args[0])
	cmd.Env = append(os.Environ(), crashEnv+"="+b.dsn, failpoint.EnvVar+"="+at)
	var exit *exec.ExitError
	require.ErrorAs(b, cmd.Run(), &exit)
	require.Equal(b, syscall.SIGKILL, exit.Sys().(syscall.WaitStatus).Signal())
}

// crashEnv makes the test binary act as a runner on the given database.
const crashEnv = "EBB_BULK_CRASH_CHILD"

func crashChild(dsn string) int {
	pool, err := pgxpool.New(context.Background(), dsn)
	if err != nil {
		panic(err)
	}
	defer pool.Close()
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(pool), Encoder: encoder{}})
	if err != nil {
		panic(err)
	}
	_ = New(Config{Env: testkit.Env(pool), Store: store, PollInterval: time.Millisecond}).Run(
		context.Background())
	return 1
}

func TestPauseResumeAndStop(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked(30)
	id := b.retry(Selection{})
	require.NoError(t, Pause(t.Context(), b.pool, id, by))
	b.serve(succeed)
	b.run()
	other := b.retry(Selection{Filter: inspect.Filter{ID: eventID(30).String()}})
	b.await(other, finished) // by now the runner has seen the paused operation
	require.Equal(t, 30, b.operation(id).Pending)
	require.NoError(t, Pause(t.Context(), b.pool, id, by), "a double click")
	require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.operator_actions WHERE action = 'pause operation'"))
	require.ErrorIs(t, Pause(t.Context(), b.pool, id, sagastore.Action{Who: "kim", Reason: by.Reason}), ErrState)
	require.ErrorIs(t, Resume(t.Context(), b.pool, 99, by), ErrNoOperation)
	require.ErrorIs(t, Stop(t.Context(), b.pool, id, sagastore.Action{}), sagastore.ErrNoReason)

	require.NoError(t, Resume(t.Context(), b.pool, id, by))
	o := b.await(id, finished)
	require.Equal(t, []int{29, 1}, []int{o.Succeeded, o.Skipped})
	skipped, err := Items(t.Context(), b.pool, id, "SKIPPED", 0, 10)
	require.NoError(t, err)
	require.Equal(t, []Item{{
		Number: skipped[0].Number, Saga: eventID(30).String(), Aggregate: "order", AggregateID: "30", Destination: "billing", Direction: "do",
		State: "SKIPPED", Reason: sagastore.ErrStaleSelection.Error(),
	}}, skipped)
	require.NoError(t, Resume(t.Context(), b.pool, id, by), "the operation has finished between two clicks")
	require.ErrorIs(t, Pause(t.Context(), b.pool, id, by), ErrState)
	require.ErrorIs(t, Stop(t.Context(), b.pool, id, by), ErrState)
}

func TestStop_SkipsPendingItems(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked(30)
	id := b.retry(Selection{})
	b.run()
	b.await(id, func(o Operation) bool { return o.Released == 1 }) // the destination does not respond
	require.NoError(t, Stop(t.Context(), b.pool, id, by))
	o := b.operation(id)
	require.Equal(t, []int{1, 29}, []int{o.Released, o.Skipped})
	require.False(t, o.StoppedByFailures)
	b.serve(succeed)
	o = b.await(id, finished)
	require.Equal(t, []any{Stopped, 1}, []any{o.State, o.Succeeded}, "released items continue")
}

// A rate limit splits a batch into several releases.
func TestRate(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked(8)
	b.serve(succeed)
	id, err := b.start(Selection{Action: Retry}, 3)
	require.NoError(t, err)
	b.run()
	require.Equal(t, 8, b.await(id, finished).Succeeded)
	require.Equal(t, 3, b.count("SELECT max(n) FROM (SELECT count(*) AS n FROM ebb.operator_actions GROUP BY xmin::text) AS transactions"))
}

func TestStart_NoMatches(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked(3)
	b.applyVersion("2", "billing", "shipping")
	for _, f := range []inspect.Filter{{Destination: "shipping"}, {Code: saga.ReasonRejected}, {Since: time.Now().Add(time.Hour)}} {
		_, err := b.start(Selection{Action: Retry, Filter: f}, 0)
		require.ErrorIs(t, err, ErrEmptyPlan, f)
	}
	for _, id := range []string{eventID(9).String(), "9"} {
		_, err := b.start(Selection{Action: Retry, Filter: inspect.Filter{ID: id}}, 0)
		require.ErrorIs(t, err, sagastore.ErrNoSaga, id)
	}
	require.Zero(t, b.count("SELECT count(*) FROM ebb.operations"))
}

// The console's database role has fewer privileges than the tests.
func TestStart_AllowedForConsoleRole(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked(1)
	pool := b.poolAs("ebb_console")
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(pool), Encoder: encoder{}})
	require.NoError(t, err)
	for _, s := range []Selection{{Action: Retry, Filter: inspect.Filter{Customer: "c-1"}}, {
		Action: Cancel, Filter: inspect.Filter{Customer: "c-1"},
	}} {
		plan, err := Preview(t.Context(), inspect.StatusConfig{Env: testkit.Env(pool), Store: store}, s, 0, nil)
		require.NoError(t, err)
		_, err = Start(t.Context(), pool, plan.ID, by)
		require.NoError(t, err)
	}
}

func TestNewPlan_HasNoSideEffects(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked(300)
	plan := b.plan(Selection{Action: Retry, Filter: inspect.Filter{Since: time.Now().Add(-time.Hour)}})
	require.Equal(t, []PlannedSteps{{Destination: "billing", Effect: Call, Steps: 300}}, plan.Steps)
	require.Equal(t, []Total{{Aggregates: 300, Currency: "USD", Amount: "2970.00"}}, plan.Totals)
	require.Equal(t, 300, b.count("SELECT count(*) FROM ebb.steps WHERE state = 'PARKED'"))
	require.Zero(t, b.count("SELECT count(*) FROM ebb.operator_actions"))
}

// BenchmarkRetry retries 100,000 parked steps.
func BenchmarkRetry(t *testing.B) {
	b := setup(t)
	const n = 100_000
	b.parked(n)
	b.serve(succeed)
	t.ResetTimer()
	id := b.retry(Selection{Filter: inspect.Filter{Destination: "billing"}})
	t.Logf("selected after %s", t.Elapsed())
	stop := b.run()
	for b.operation(id).EndedAt == nil {
		sleep.For(t.Context(), time.Second)
	}
	t.Logf("%+v after %s", b.operation(id), t.Elapsed())
	stop()
}
