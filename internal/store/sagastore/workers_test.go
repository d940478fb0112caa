package sagastore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// All processes that see each other agree on their positions and on the amount of work.
func TestHeartbeat_CountsCallers(t *testing.T) {
	t.Parallel()
	b := setup(t, dest("a"), dest("b"))
	beat := func(worker, destination string, directions ...saga.Direction) [2]CallerCount {
		c := Caller{destination, directions, 2}
		all, err := b.Workers.Heartbeat(t.Context(), worker, time.Minute, Caller{"other", []saga.Direction{saga.Do}, 9}, c, c)
		require.NoError(t, err)
		require.Equal(t, all[1], all[2], "two versions of a destination overlap while one drains")
		got := all[1]
		require.WithinDuration(t, time.Now(), got.At, time.Hour)
		return [2]CallerCount{got.Forward, got.Undo}
	}
	require.Equal(t, [2]CallerCount{{0, 1, 0}, {}}, beat("w2", "a", saga.Do))
	require.Equal(t, [2]CallerCount{{0, 2, 0}, {0, 1, 0}}, beat("w1", "a", saga.Do, saga.Undo))
	require.Equal(t, [2]CallerCount{{}, {0, 1, 0}}, beat("w0", "b", saga.Undo), "another destination")
	require.Equal(t, [2]CallerCount{{1, 2, 0}, {1, 1, 0}}, beat("w2", "a", saga.Do))

	b.read("a", event(1, "OrderCreated", "1", 1), event(2, "OrderCreated", "2", 1), event(3, "OrderCreated", "3", 1))
	require.Len(t, b.claim("a"), 3)
	require.Equal(t, 2, beat("w2", "a", saga.Do)[0].Work, "the count is capped")

	_, err := b.pool.Exec(t.Context(), "UPDATE ebb.workers SET seen_at = clock_timestamp() - interval '2 min' WHERE id LIKE 'w1 %'")
	require.NoError(t, err)
	require.Equal(t, [2]CallerCount{{0, 1, 2}, {}}, beat("w2", "a", saga.Do), "a worker with a stale heartbeat is not counted")
	require.Equal(t, 2, beat("w1", "a", saga.Do)[0].Workers)
	require.NoError(t, b.Workers.DeregisterCaller(t.Context(), "w1", "a", saga.Do))
	require.Equal(t, 1, beat("w2", "a", saga.Do)[0].Workers)
}
