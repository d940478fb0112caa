package worker_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func TestDispatch_FirstAttemptsGoFirstWithoutStarvingOthers(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const waiting, fresh = 12, 8
	b := setup(t)
	b.fakeEndpoint.on(func(context.Context, sagastore.Claimed, int) sagastore.AttemptResult {
		return sagastore.AttemptResult{Result: saga.Result{Outcome: saga.OutcomeRetry, RetryAfter: time.Hour}}
	})
	run := b.start()
	b.createOrders(1, waiting)
	b.until(func() (bool, string) {
		return b.count("SELECT count(*) FROM ebb.steps WHERE state = 'READY' AND epoch = 1") == waiting, "not tried"
	})
	require.NoError(t, b.store.Operator.Pause(t.Context(), destination, 0, sagastore.Action{Who: "kim", Reason: "build a backlog"}))
	b.createOrders(waiting+1, waiting+fresh)
	b.until(func() (bool, string) { return b.count("SELECT count(*) FROM ebb.steps") == waiting+fresh, "not read" })
	run.end()
	// The retries become due just before the new calls.
	_, err := b.pool.Exec(t.Context(), "UPDATE ebb.steps SET next_attempt_at = now() - epoch * interval '1 millisecond'")
	require.NoError(t, err)
	require.NoError(t, b.store.Operator.Resume(t.Context(), destination, sagastore.Action{Who: "kim", Reason: "drain it"}))

	b.fakeEndpoint.on(nil)
	b.start(func(c *settings) { c.Concurrency = 1 })
	b.awaitCompleted(waiting + fresh)

	var order strings.Builder
	for _, c := range b.fakeEndpoint.all()[waiting:] {
		order.WriteString(map[bool]string{true: "N", false: "r"}[c.Epoch == 1])
	}
	require.Equal(t, "NNNrNNNrNNrrrrrrrrrr", order.String(), "N is a new call and r a retry")
}
