package outcomes_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func TestOf_ReportsResults(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.source("booking", nil)
	b.destination("room", "booking", "")
	b.destination("pay", "booking", "after: room")
	id := b.place("booking", "bk/1")
	b.respond("room", saga.Do, saga.OutcomeSucceeded, 201, `{"id":9007199254740993,"price":10.10,"door":"4711-secret"}`)
	b.respond("pay", saga.Do, saga.OutcomeRejected, 402, "card declined")
	b.compensate()
	b.respond("room", saga.Undo, saga.OutcomeSucceeded, 200, `{"id":"re_1","cents":800,"released":"4711-secret"}`)
	b.destination("room", "booking", "redact: {body: [$.door]}") // also covers stored responses

	require.Equal(t, `{"source":"booking","aggregateId":"bk/1","eventId":"evt-bk/1","eventType":"placed","eventKind":"create",`+
		`"sagaId":"`+id.String()+`","state":"COMPENSATED","revision":1,"requiresAction":false,"reason":"pay: status 402",`+
		`"canceled":false,"rejectedBy":"pay","timedOut":false,"kept":false,"givenUp":[],"remainingEffects":[],`+
		`"results":{"pay":{"state":"REJECTED","status":402,"responseText":"card declined"},`+
		`"room":{"state":"UNDONE","status":201,"response":{"id":9007199254740993,"price":10.10,"door":"***"},`+
		`"undo":{"status":200,"response":{"id":"re_1","cents":800,"released":"***"}}}}}`, b.current("booking", "bk/1"))
}

func TestOf_OmitsAnUndoWithoutAResponse(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.source("booking", nil)
	b.destination("pay", "booking", "")
	id := b.complete("pay", "1")
	require.NoError(t, b.store.Operator.CompensateSaga(t.Context(), id, by))
	b.compensate()
	b.respond("pay", saga.Undo, saga.OutcomeSucceeded, 200, "")

	require.Contains(t, b.current("booking", "1"), `"pay":{"state":"UNDONE","status":201,"response":{"id":"pay-1"}}`)
}

func TestWebhook_DeliversBacklogInOrderAfterOutage(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	down := newReceiver(t, 401, 403, 404, 408, 429, 503)
	up := newReceiver(t, 200)
	b.source("booking", down)
	b.source("ride", up)
	b.destination("pay", "booking", "")
	b.destination("fare", "ride", "")

	id := b.place("booking", "1")
	b.respond("pay", saga.Do, saga.OutcomeUnknown, 500, "")
	require.NoError(t, b.store.Operator.ResolveNotHappened(t.Context(), id, "pay", saga.Do, by))
	b.respond("pay", saga.Do, saga.OutcomeSucceeded, 201, `{"id":"pay-1"}`)
	require.NoError(t, b.store.Operator.CompensateSaga(t.Context(), id, by))
	b.compensate()
	b.respond("pay", saga.Undo, saga.OutcomeSucceeded, 200, "{}")
	b.complete("fare", "1")
	b.relay()
	runner := b.run()

	require.Equal(t, []string{"1 COMPLETED 1"}, up.await(1))
	testkit.Eventually(t, func() (bool, string) { return len(down.idempotencyKeys()) >= 6, "too few attempts" })
	require.Contains(t, b.delayedCause().Message, "outcomes of source booking are delayed: webhook returned status")
	require.Len(t, slices.Compact(down.idempotencyKeys()), 1)

	down.setStatus(http.StatusNoContent)
	require.Equal(t, []string{"1 RUNNING 1", "1 RUNNING 2", "1 COMPLETED 3", "1 COMPENSATED 4"}, down.await(4))
	bodies := down.bodies()
	require.Contains(t, bodies[0], `"requiresAction":true`)
	require.Contains(t, bodies[0], `"pay":{"state":"PARKED"}`)
	require.Contains(t, bodies[2], `"pay":{"state":"SUCCEEDED","status":201,"response":{"id":"pay-1"}}`)
	require.Contains(t, bodies[3], `"canceled":true`)
	require.Equal(t, b.current("booking", "1"), bodies[3])
	require.Len(t, slices.Compact(down.idempotencyKeys()), 4)
	b.awaitDeadLetters(0)
	require.NoError(t, runner.Err())
}

func TestWebhook_FailingOutcomeDelaysOnlyItsAggregate(t *testing.T) {
	t.Parallel()
	for action, want := range map[bulk.Action][]string{
		bulk.RetryDeadLetters: {"bad COMPLETED 1", "bad COMPENSATED 2"},
		bulk.Dismiss:          {"bad COMPENSATED 2"},
	} {
		t.Run(string(action), func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			to := newReceiver(t, 200)
			to.fail(`"aggregateId":"bad".*"revision":1`)
			b.source("booking", to)
			b.destination("pay", "booking", "")
			bad := b.complete("pay", "bad")
			b.complete("pay", "before")
			b.relay()
			_, stop := b.start()
			to.await(1)
			b.awaitDeadLetters(1)

			stop()
			_, err := b.pool.Exec(t.Context(), "UPDATE ebb.dead_letters SET retry_at = 'infinity'") // only the operator retries
			require.NoError(t, err)
			require.NoError(t, b.store.Operator.CompensateSaga(t.Context(), bad, by))
			b.compensate()
			b.respond("pay", saga.Undo, saga.OutcomeSucceeded, 200, "{}")
			b.complete("pay", "after")
			b.relay()
			runner := b.run()
			b.awaitDeadLetters(2)
			require.Equal(t, []string{"before COMPLETED 1", "after COMPLETED 1"}, to.await(2))
			require.NoError(t, runner.Err())
			cause := b.delayedCause()
			require.Regexp(t, "booking/bad$", cause.Message)
			require.Contains(t, cause.Fix.String(), "ebb dlq retry 1 ")

			if action == bulk.RetryDeadLetters {
				to.fail("")
			}
			r := bulk.DeadLetterResolver{Env: testkit.Env(b.pool), Store: b.store, Decoder: b.stream.Codec}
			plan, err := r.Preview(t.Context(), action, inspect.DeadLetterFilter{IDs: []int64{1}})
			require.NoError(t, err)
			_, err = r.Execute(t.Context(), action, plan.ID, by)
			require.NoError(t, err)
			b.awaitDeadLetters(0)
			require.Equal(t, want, to.await(2 + len(want))[2:])
		})
	}
}

func TestWebhook_RetryAfterOfErrorDelaysOnlyItsAggregate(t *testing.T) {
	t.Parallel()
	b := setup(t)
	to := newReceiver(t, 500, 200)
	to.setRetryAfter("120")
	b.source("booking", to)
	b.destination("pay", "booking", "")
	b.complete("pay", "bad")
	b.relay()
	runner := b.run()
	b.awaitDeadLetters(1)

	b.complete("pay", "later")
	b.relay()
	require.Equal(t, []string{"later COMPLETED 1"}, to.await(1))
	require.NoError(t, runner.Err())
	var waits bool
	require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT retry_at > created_at + interval '1 min' FROM ebb.dead_letters").Scan(&waits))
	require.True(t, waits, "the outcome itself honors Retry-After")
}

func TestWebhook_RetryAfterOfOverloadPausesSource(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusTooManyRequests, http.StatusServiceUnavailable} {
		t.Run(http.StatusText(status), func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			to := newReceiver(t, status)
			to.setRetryAfter("120")
			b.source("booking", to)
			b.destination("pay", "booking", "")
			b.complete("pay", "1")
			b.relay()
			runner := b.run()
			testkit.Eventually(t, func() (bool, string) { return runner.Err() != nil, "the source is not paused" })
		})
	}
}

func TestWebhook_LeavesBacklogInKafkaWhileUnreachable(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.source("booking", &receiver{url: fmt.Sprint("http://127.0.0.1:", testkit.Port(t))})
	b.source("ride", newReceiver(t, 200))
	b.destination("pay", "booking", "")
	b.complete("pay", "1")
	b.relay()
	runner := b.run()

	testkit.Eventually(t, func() (bool, string) { return runner.Err() != nil, "no failure" })
	require.ErrorContains(t, runner.Err(), "outcomes of source booking are delayed")
	require.NotContains(t, runner.Err().Error(), "ride")
	b.awaitDeadLetters(0)
	lag, err := health.ReadLag(t.Context(), testkit.Env(b.pool), b.store.Definitions, b.stream.Client)
	require.NoError(t, err)
	require.True(t, slices.ContainsFunc(lag.Lags, func(l health.Lag) bool { return l.Group == "ebb.outcomes.booking" }))
}

func TestWebhook_RecoversFromOutageWithoutOperator(t *testing.T) {
	t.Parallel()
	const outcomes = 40
	b := setup(t)
	to := newReceiver(t, 500)
	b.source("booking", to)
	b.destination("pay", "booking", "")
	var want []string
	for i := range outcomes {
		b.complete("pay", fmt.Sprint(i))
		want = append(want, fmt.Sprint(i, " COMPLETED 1"))
	}
	b.relay()
	b.run()
	b.awaitDeadLetters(outcomes)
	require.Contains(t, b.delayedCause().Message, "and 35 more")

	to.setStatus(http.StatusOK)
	b.awaitDeadLetters(0)
	require.ElementsMatch(t, want, to.await(outcomes))
}

func TestWebhook_SendsHistoryOnlyOnRequest(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.source("booking", nil)
	b.destination("pay", "booking", "")
	b.run()
	b.complete("pay", "old")
	to := newReceiver(t, 200)
	b.source("booking", to)
	b.complete("pay", "new")
	b.place("booking", "running")
	b.relay()
	require.Equal(t, []string{"new COMPLETED 1"}, to.await(1))

	n, err := b.store.Outcomes.ResendOutcomes(t.Context(), "booking", time.Now().Add(time.Hour))
	require.NoError(t, err)
	require.Zero(t, n)
	n, err = b.store.Outcomes.ResendOutcomes(t.Context(), "booking", time.Time{})
	require.NoError(t, err)
	require.Equal(t, 2, n)
	b.relay()
	require.ElementsMatch(t, []string{"new COMPLETED 1", "new COMPLETED 1", "old COMPLETED 1"}, to.await(3))
}

func TestWebhook_ReportsNewResultOfRedo(t *testing.T) {
	t.Parallel()
	b := setup(t)
	to := newReceiver(t, 200)
	b.source("booking", to)
	b.destination("pay", "booking", "")
	id := b.complete("pay", "1")
	b.destination("pay", "booking", "timeout: 5s")
	require.NoError(t, b.store.Operator.RedoAll(t.Context(), []sagastore.SelectedStep{{Saga: id, Dest: "pay", Dir: saga.Do, Epoch: 1}}, 1, by,
		func(_ context.Context, _ pgx.Tx, released []sagastore.Released) error { return released[0].Err }))
	b.respond("pay", saga.Undo, saga.OutcomeSucceeded, 200, "{}")
	b.respond("pay", saga.Do, saga.OutcomeSucceeded, 201, `{"id":"pay-2"}`)
	b.relay()
	b.run()
	require.Equal(t, []string{"1 COMPLETED 1", "1 COMPLETED 2"}, to.await(2))
	require.Contains(t, to.bodies()[1], `"pay":{"state":"SUCCEEDED","status":201,"response":{"id":"pay-2"}}`)
}

func TestWebhook_RetriesRejectedOutcome(t *testing.T) {
	t.Parallel()
	b := setup(t)
	to := newReceiver(t, 422, 200)
	b.source("booking", to)
	b.destination("pay", "booking", "")
	b.complete("pay", "1")
	b.relay()
	runner := b.run()
	b.awaitDeadLetters(1)
	require.NoError(t, runner.Err())

	r := bulk.DeadLetterResolver{Env: testkit.Env(b.pool), Store: b.store, Decoder: b.stream.Codec}
	plan, err := r.Preview(t.Context(), bulk.RetryDeadLetters, inspect.DeadLetterFilter{Cause: "status 422"})
	require.NoError(t, err)
	require.Equal(t, "the webhook of source booking", plan.Results[0].Result)
	_, err = r.Execute(t.Context(), bulk.RetryDeadLetters, plan.ID, by)
	require.NoError(t, err)
	b.relay()
	require.Equal(t, []string{"1 COMPLETED 1"}, to.await(1))
	b.awaitDeadLetters(0)
}

// A saga that is missing is either deleted or not yet visible.
func TestWebhook_ReportsDeletedSagaButAwaitsUncommittedOne(t *testing.T) {
	t.Parallel()
	b := setup(t)
	to := newReceiver(t, 200)
	b.source("booking", to)
	b.destination("pay", "booking", "")
	b.complete("pay", "deleted")
	b.complete("pay", "uncommitted")
	b.relay()
	_, err := b.pool.Exec(t.Context(),
		"CREATE TABLE saved AS SELECT * FROM ebb.sagas WHERE aggregate_id = 'uncommitted'; DELETE FROM ebb.sagas")
	require.NoError(t, err)
	tx, err := b.pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(t.Context()) }()
	_, err = tx.Exec(t.Context(), "SELECT pg_advisory_xact_lock(lock_key) FROM saved; INSERT INTO ebb.sagas TABLE saved")
	require.NoError(t, err)

	b.run()
	testkit.Eventually(t, func() (waiting bool, _ string) {
		require.NoError(t, b.pool.QueryRow(t.Context(), `SELECT EXISTS (SELECT FROM pg_stat_activity
			WHERE datname = current_database() AND wait_event = 'advisory')`).Scan(&waiting))
		return waiting, "the webhook is not waiting for the commit"
	})
	require.NoError(t, tx.Commit(t.Context()))
	testkit.Eventually(t, func() (bool, string) {
		return b.stream.Committed("ebb.outcomes.booking", "outbox.event.saga", 0) == 2, "offsets are not committed"
	})
	require.Equal(t, []string{"uncommitted COMPLETED 1"}, to.await(1))
	b.awaitDeadLetters(1)
	require.Contains(t, b.delayedCause().Message, "its saga has been deleted")
	require.Contains(t, b.delayedCause().Fix.Args, string(sagastore.DeadLetterExpiredOutcome))
}

func TestWebhook_CatchesUpWhenItsSectionReturns(t *testing.T) {
	t.Parallel()
	b := setup(t)
	to := newReceiver(t, 200)
	b.source("booking", to)
	b.destination("pay", "booking", "")
	b.complete("pay", "before")
	b.source("booking", nil)
	b.complete("pay", "during")
	b.source("booking", to)
	b.relay()
	b.run()
	require.ElementsMatch(t, []string{"before COMPLETED 1", "during COMPLETED 1"}, to.await(2))
}

// completeAfterRemoval removes the source of a booking in progress, and then completes the booking.
func (b *bundle) completeAfterRemoval(to *receiver) {
	b.Helper()
	b.source("booking", to)
	b.destination("pay", "booking", "")
	b.place("booking", "late")
	_, err := b.store.Definitions.RemoveSource(b.Context(), "booking")
	require.NoError(b, err)
	b.respond("pay", saga.Do, saga.OutcomeSucceeded, 200, "{}")
	b.relay()
}

func TestWebhook_OutlastsItsSource(t *testing.T) {
	t.Parallel()
	b := setup(t)
	to := newReceiver(t, 200)
	b.completeAfterRemoval(to)
	b.run()
	require.Equal(t, []string{"late COMPLETED 1"}, to.await(1))
}

func TestWebhook_StoresOutcomesOfRetiredService(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.completeAfterRemoval(&receiver{url: "${env:UNSET}"})
	runner := b.run()
	b.awaitDeadLetters(1)
	require.Contains(t, b.delayedCause().Message, "booking/late")
	require.NoError(t, runner.Err(), "dismissing the dead letter must end the problem")
}
