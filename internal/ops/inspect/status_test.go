package inspect_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

func TestStatus_ReportsFailingSagasWhileNoCompensatorRuns(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.complete("a")
	require.Empty(t, in.findings())

	in.write("a", "canceled")
	in.stopServices()
	require.Len(t, in.findings(), 1)
	require.Regexp(t, `No compensator is running. 1 order affected since `, in.findings()[0].Message)
	require.Contains(t, in.findings()[0].Fix.String(), "ebb run compensator")

	in.SendHeartbeat()
	require.Empty(t, in.findings())
}

func TestStatus_ReportsDeadLetters(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	storetest.SaveDeadLetter(t, in.Store, sagastore.Position{Topic: "orders"}, &sagastore.DeadLetter{Reason: "no header id"})
	require.Regexp(t, `^1 record could not be processed, the first at .*: no header id$`, in.findings()[0].Message)
	require.Contains(t, in.findings()[0].Fix.String(), "ebb dlq retry --cause unprocessable --dry-run")
	in.exec("UPDATE ebb.dead_letters SET code = $1", sagastore.DeadLetterReusedID)
	require.NotContains(t, in.findings()[0].Fix.Command(), "ebb dlq retry", "it could repeat calls")
	require.Contains(t, in.findings()[0].Fix.Choice.String(), "ebb dlq retry --cause reused_id")
	in.exec("UPDATE ebb.dead_letters SET code = $1", sagastore.DeadLetterDoubtfulCancel)
	require.NotContains(t, in.findings()[0].Fix.String(), "ebb dlq retry", "it could undo a good order")
}

func TestStatus_ReportsCallsThatStayInDoubt(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.Play("pending", wording.Waiting, event("placed", call("pay", "request", 202, "")))
	in.Play("doubtful", wording.Waiting, event("placed", call("pay", "request", 503, "")))
	require.Empty(t, in.findings(), "a resend may still resolve it")

	in.Wait(2 * time.Minute)
	got := in.findings()
	require.Len(t, got, 1, "a pending request may take days")
	require.Equal(t, inspect.SagaRetrying, got[0].Code)
	require.Regexp(t, `^Retrying. pay returned 503 Service Unavailable. 1 order affected`, got[0].Message)
	require.Contains(t, got[0].Fix.String(), "ebb why order/doubtful")
}

// backlogOf returns the backlog of a status that shows all causes.
func backlogOf(t *testing.T, cfg inspect.StatusConfig, work inspect.Work) inspect.Backlog {
	t.Helper()
	var needAction, retrying []inspect.Finding
	for _, c := range work.Blocked {
		if c.Retrying() {
			retrying = append(retrying, c)
		} else {
			needAction = append(needAction, c)
		}
	}
	backlog, err := inspect.ReadBacklog(t.Context(), cfg.Pool, needAction, retrying)
	require.NoError(t, err)
	return backlog
}

func TestReadWork_EstimatesALongBacklog(t *testing.T) {
	t.Parallel()
	cfg := emptyStore(t)
	addWaiting := func(n int) inspect.Work {
		t.Helper()
		_, err := cfg.Pool.Exec(t.Context(), `WITH added AS (
			INSERT INTO ebb.sagas (id, event_type, kind, aggregate_type, aggregate_id, aggregate_version, state, revision,
				lock_key, topic, partition, record_offset)
			SELECT gen_random_uuid(), 'OrderCreated', 'create', 'order', gen_random_uuid(), 1, 'RUNNING', 1, 1, 't', 0, 0
			FROM generate_series(1, $1::int) RETURNING id
		) INSERT INTO ebb.steps (saga_id, destination, direction, plan_position, state, spec_version, outage, failure_status, next_attempt_at)
		SELECT id, 'mail', 'do', 0, 'READY', 1, true, 503, now() FROM added`, n)
		require.NoError(t, err)
		work, err := inspect.ReadWork(t.Context(), cfg)
		require.NoError(t, err)
		require.Len(t, work.Blocked, 1)
		return work
	}
	_, err := cfg.Pool.Exec(t.Context(), `INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules)
		VALUES ('mail', 1, 'x', '', 'order', '{OrderCreated}', '{}')`)
	require.NoError(t, err)

	work := addWaiting(2000)
	require.Equal(t, "2,000 orders", work.Blocked[0].Impact.Affected())
	require.Equal(t, "2,000 orders", backlogOf(t, cfg, work).Retrying.String())
	require.NotEmpty(t, work.Blocked[0].Impact.OldestID)

	work = addWaiting(345)
	require.Contains(t, work.Blocked[0].Message, "~2,300 orders affected")
	require.Empty(t, work.Blocked[0].Impact.Amounts, "a partial total would mislead")
	require.Equal(t, "2,300+ orders", backlogOf(t, cfg, work).Retrying.String())
	require.EqualValues(t, 2345, work.Sagas.Open)
}
