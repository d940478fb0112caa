package outcomes_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

func TestOutcomes_ReportPendingStepAndTimeout(t *testing.T) {
	t.Parallel()
	b := setup(t)
	service := newReceiver(t, http.StatusNoContent)
	b.source("booking", service)
	b.destination("pay", "booking", `redact: {body: [$.secret]}
lookup: {url: /find, result: [{succeeded: response.paid}, {pending: response.open}]}
pending_timeout: 1h
on_timeout: compensate`)
	poll := func(pendingFor string, outcome saga.Outcome, body string) {
		const sql = "UPDATE ebb.steps SET next_attempt_at = now(), first_attempt_at = now() - $1::text::interval"
		_, err := b.pool.Exec(t.Context(), sql, pendingFor)
		require.NoError(t, err)
		b.respond("pay", saga.Do, outcome, http.StatusOK, body)
	}
	b.place("booking", "1")
	b.respond("pay", saga.Do, saga.OutcomePending, http.StatusAccepted, `{"secret":"s3cret"}`)
	b.relay()
	b.run()
	require.Equal(t, []string{"1 RUNNING 1"}, service.await(1))
	require.Contains(t, service.bodies()[0], `"pay":{"state":"PENDING","status":202,"response":{"secret":"***"}}`)

	redirect := `{"padding":"` + strings.Repeat("x", 5000) + `","url":"https://bank.example"}`
	poll("1 minute", saga.OutcomePending, redirect)
	require.Contains(t, b.current("booking", "1"), `"pay":{"state":"PENDING","status":200,"response":`+redirect)

	poll("61 minutes", saga.OutcomePending, "{}")
	poll("62 minutes", saga.OutcomeRejected, "{}")
	b.compensate()
	b.relay()
	require.Equal(t, []string{"1 RUNNING 1", "1 FAILING 2", "1 COMPENSATED 3"}, service.await(3))
	require.Contains(t, service.bodies()[1], `"pay":{"state":"PENDING"`)
	require.Contains(t, service.bodies()[2], `"canceled":false,"rejectedBy":null,"timedOut":true`)
}

func TestOf_ReportsKeptCancel(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.source("booking", nil)
	b.destination("pay", "booking", "pivot: true")
	id := b.complete("pay", "1")
	_, err := b.pool.Exec(t.Context(), "UPDATE ebb.sagas SET pending_decision = 'canceled', pivot_cancel_limit = 2")
	require.NoError(t, err)
	require.Contains(t, b.current("booking", "1"), `"kept":false`)
	require.NoError(t, b.store.Operator.KeepPastPivot(t.Context(), id, by))
	require.Contains(t, b.current("booking", "1"), `"kept":true`)
}

func TestOutcomes_WaitForEncryptionKey(t *testing.T) {
	t.Parallel()
	key := strings.Repeat("A", 43) + "="
	b := setup(t)
	service := newReceiver(t, http.StatusNoContent)
	b.source("booking", service)
	b.destination("pay", "booking", "")
	b.openStore(key)
	b.complete("pay", "1")
	b.openStore("")
	b.complete("pay", "2")
	b.relay()

	_, stop := b.start()
	b.awaitDeadLetters(1)
	require.Equal(t, []string{"2 COMPLETED 1"}, service.await(1), "an outcome that needs no key does not wait")
	require.Contains(t, b.delayedCause().Message, "not in EBB_ENCRYPTION_KEY")
	require.Contains(t, b.current("booking", "1"), `"responseWithheld":`)

	_, err := b.pool.Exec(t.Context(), "UPDATE ebb.dead_letters SET reason = 'not retried yet'")
	require.NoError(t, err)
	testkit.Eventually(t, func() (bool, string) {
		message := b.delayedCause().Message
		return strings.Contains(message, "not in EBB_ENCRYPTION_KEY"), message
	})
	stop()

	b.openStore(key)
	_, err = b.pool.Exec(t.Context(), "UPDATE ebb.dead_letters SET retry_at = now()")
	require.NoError(t, err)
	b.run()
	require.Equal(t, []string{"2 COMPLETED 1", "1 COMPLETED 1"}, service.await(2))
	require.Contains(t, service.bodies()[1], `"response":{"id":"pay-1"}`)
}
