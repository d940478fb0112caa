package bulk

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// play releases items until the operation stops or none are left, and returns the number released.
// answer supplies the outcome of item n.
func play(t *testing.T, items int, answer func(n int) (succeeded, failed bool)) (released int, stopped bool) {
	t.Helper()
	batch, a := 0, answers{}
	for released < items {
		nextBatch, n, stop := next(batch, a)
		if stop {
			return released, true
		}
		require.Positive(t, n, "no responses are pending")
		if nextBatch != batch {
			batch, a = nextBatch, answers{}
		}
		for range min(n, items-released) {
			succeeded, failed := answer(released)
			released++
			if succeeded {
				a.succeeded++
			}
			if failed {
				a.failed++
			}
		}
	}
	return released, false
}

func TestNext_StopsAfterThreeFailures(t *testing.T) {
	t.Parallel()
	released, stopped := play(t, 100_000, func(int) (bool, bool) { return false, true })
	require.True(t, stopped)
	require.Equal(t, 3, released)
}

func TestNext_RampsUpAfterSuccess(t *testing.T) {
	t.Parallel()
	for first := range tries {
		released, stopped := play(t, 100_000, func(n int) (bool, bool) { return n >= first, n < first })
		require.False(t, stopped, "the first success is item %d", first+1)
		require.Equal(t, 100_000, released)
	}
}

func TestNext_StopsAfterFailedBatch(t *testing.T) {
	t.Parallel()
	released, stopped := play(t, 100_000, func(n int) (bool, bool) { return n < 7, n >= 7 })
	require.True(t, stopped)
	require.Equal(t, 1+2+4+8, released)
}

func TestNext_IgnoresBlockedItems(t *testing.T) {
	t.Parallel()
	released, stopped := play(t, 1000, func(int) (bool, bool) { return false, false })
	require.False(t, stopped)
	require.Equal(t, 1000, released)
}

func TestNext_WaitsForResponses(t *testing.T) {
	t.Parallel()
	for batch := 1; batch < 20; batch++ {
		for _, a := range []answers{{awaited: 1}, {awaited: 1, succeeded: 5}, {awaited: 1, failed: 2}} {
			_, items, stop := next(batch, a)
			require.Zero(t, items, "%d %+v", batch, a)
			require.False(t, stop, "%d %+v", batch, a)
		}
	}
}
