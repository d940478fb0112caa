package sagastore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// Pending steps must not pause consumption or raise backlog alerts, however many there are.
func TestBacklog_ExcludesPendingSteps(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"))
	b.read("a", event(1, "OrderCreated", "7", 1))
	b.do("a", saga.Result{Outcome: saga.OutcomePending, RetryAfter: time.Hour})
	require.Equal(t, "RESOLVING", b.saga(1).state("a", "do"))
	due, err := b.Workers.CountDue(t.Context(), "a", 9)
	require.NoError(t, err)
	require.Zero(t, due)
	backlogs, err := b.Views.Backlogs(t.Context(), "a")
	require.NoError(t, err)
	require.Zero(t, backlogs["a"])
}
