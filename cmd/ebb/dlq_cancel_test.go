package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func TestDLQ_UnmatchedCancel(t *testing.T) {
	t.Parallel()
	c := newWhyFixture(t)
	cfg := inspectConfig(testkit.Env(c.pool), c.store)
	dlq := func(args ...string) (int, string) {
		args = append(append([]string{"dlq"}, args...), "--dsn", c.dsn)
		if args[1] == "retry" || args[1] == "dismiss" {
			args = append(args, "--registry", c.kafka.Registry(), "--reason", "refunded", "--yes", "--wait")
		}
		status, stdout, stderr := ebb(t, args...)
		return status, stdout + stderr
	}
	c.apply("labels", "OrderShipped", "", saga.Rules{})
	c.ingest("crm", "OrderCanceled", "1", 2)
	c.ingest("labels", "OrderShipped", "2", 2)
	c.call("labels", saga.Do, saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoNone})
	c.ingest("crm", "OrderCanceled", "2", 3)
	c.sweep()

	work, err := inspect.ReadWork(t.Context(), cfg)
	require.NoError(t, err)
	require.Len(t, work.Blocked, 1)
	require.Contains(t, work.Blocked[0].Message, "Canceled, but not undone. Ebb has no create event for 2 orders. Canceled: order/1, order/2")
	backlog, err := inspect.ReadBacklog(t.Context(), c.pool, work.Blocked, nil)
	require.NoError(t, err)
	require.EqualValues(t, 2, backlog.NeedsAction.Number, "the headline counts them")
	c.requireWhy("order/1", "order/1 was canceled, but not undone", "ebb dlq dismiss 1 ")
	c.requireWhy("order/2", sagastore.UnmatchedCancelReason, "ebb dlq dismiss 2 ")
	_, out := dlq("list")
	require.Contains(t, out, string(sagastore.DeadLetterUnmatchedCancel))
	require.NotContains(t, out, "ebb dlq retry")
	_, out = dlq("show", "1")
	require.Contains(t, out, "canceled: order/1")

	status, out := dlq("retry", "1")
	require.NotEqual(t, exitOK, status)
	require.Contains(t, out, "a retry cannot undo a create event that Ebb does not have")

	for _, id := range []string{"1", "2"} {
		status, out = dlq("dismiss", id)
		require.Equal(t, exitOK, status, out)
	}
	work, err = inspect.ReadWork(t.Context(), cfg)
	require.NoError(t, err)
	require.Empty(t, work.Blocked)
}
