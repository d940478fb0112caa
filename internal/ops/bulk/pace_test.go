package bulk

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// simulatePace releases items until the operation stops or none are left, and returns the number
// released. answer supplies the outcome of item n.
func simulatePace(t *testing.T, items int, answer func(n int) (succeeded, failed bool)) (released int, stopped bool) {
	t.Helper()
	batch := 0
	a := batchResults{}
	for released < items {
		nextBatch, n, stop := pace(batch, a)
		if stop {
			return released, true
		}
		require.Positive(t, n, "no responses are pending")
		if nextBatch != batch {
			batch = nextBatch
			a = batchResults{}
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

func TestPace_StopsAfterThreeFailures(t *testing.T) {
	t.Parallel()
	released, stopped := simulatePace(t, 100_000, func(int) (bool, bool) { return false, true })
	require.True(t, stopped)
	require.Equal(t, 3, released)
}

func TestPace_RampsUpAfterSuccess(t *testing.T) {
	t.Parallel()
	for first := range maxCanaryItems {
		released, stopped := simulatePace(t, 100_000, func(n int) (bool, bool) { return n >= first, n < first })
		require.False(t, stopped, "the first success is item %d", first+1)
		require.Equal(t, 100_000, released)
	}
}

func TestPace_StopsAfterFailedBatch(t *testing.T) {
	t.Parallel()
	released, stopped := simulatePace(t, 100_000, func(n int) (bool, bool) { return n < 7, n >= 7 })
	require.True(t, stopped)
	require.Equal(t, 1+2+4+8, released)
}

func TestPace_IgnoresBlockedItems(t *testing.T) {
	t.Parallel()
	released, stopped := simulatePace(t, 1000, func(int) (bool, bool) { return false, false })
	require.False(t, stopped)
	require.Equal(t, 1000, released)
}

func TestPace_WaitsForResponses(t *testing.T) {
	t.Parallel()
	for batch := 1; batch < 20; batch++ {
		for _, a := range []batchResults{{pending: 1}, {pending: 1, succeeded: 5}, {pending: 1, failed: 2}} {
			_, items, stop := pace(batch, a)
			require.Zero(t, items, "%d %+v", batch, a)
			require.False(t, stop, "%d %+v", batch, a)
		}
	}
}

func TestPace_ScheduledItemsNeitherHideNorMagnifyFailures(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		batch            int
		results          batchResults
		nextBatch, items int
		stop             bool
	}{
		"no call to test":       {batch: 1, results: batchResults{scheduled: 1}, nextBatch: 2, items: 2},
		"failure in the canary": {batch: 1, results: batchResults{scheduled: 1, failed: 1}, nextBatch: 1, items: 1},
		"one failure":           {batch: 4, results: batchResults{scheduled: 7, failed: 1}, nextBatch: 4, items: 7},
		"three failures":        {batch: 4, results: batchResults{scheduled: 12, failed: 3}, nextBatch: 4, stop: true},
	} {
		nextBatch, items, stop := pace(tc.batch, tc.results)
		require.Equal(t, tc.nextBatch, nextBatch, name)
		require.Equal(t, tc.items, items, name)
		require.Equal(t, tc.stop, stop, name)
	}
}
