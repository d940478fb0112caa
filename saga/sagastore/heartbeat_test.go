package sagastore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestHeartbeat_IndexesWorkersPerService(t *testing.T) {
	t.Parallel()
	b := setup(t)
	beat := func(worker string) [2]int {
		index, of, err := b.Heartbeat(t.Context(), worker, "consumer a", time.Minute)
		require.NoError(t, err)
		return [2]int{index, of}
	}
	require.Equal(t, [2]int{0, 1}, beat("w2"))
	require.Equal(t, [2]int{0, 2}, beat("w1"))
	_, of, err := b.Heartbeat(t.Context(), "w0", "consumer b", time.Minute)
	require.NoError(t, err)
	require.Equal(t, 1, of, "another worker group")
	require.Equal(t, [2]int{1, 2}, beat("w2"))
	_, err = b.pool.Exec(t.Context(), "UPDATE ebb.workers SET seen_at = clock_timestamp() - interval '2 min' WHERE id = 'w1'")
	require.NoError(t, err)
	require.Equal(t, [2]int{0, 1}, beat("w2"), "a worker with a stale heartbeat is not counted")
	require.Equal(t, [2]int{0, 2}, beat("w1"))
	require.NoError(t, b.Deregister(t.Context(), "w1"))
	require.Equal(t, [2]int{0, 1}, beat("w2"))
}
