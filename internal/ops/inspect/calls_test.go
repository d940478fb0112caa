package inspect_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
)

// addCalls adds n calls to a destination, of which the ith takes i ms. outcome and age are SQL
// expressions of i. The outcome "DELIVERED" adds a result that arrived by callback.
func addCalls(t *testing.T, cfg inspect.StatusConfig, destination string, n int, outcome, age string) {
	t.Helper()
	_, err := cfg.Pool.Exec(t.Context(), `INSERT INTO ebb.calls (saga_id, destination, direction, epoch, attempt, worker, sent, settled,
		fenced, outcome, delivered, started_at, duration_us, recorded_at)
	SELECT gen_random_uuid(), $1, CASE WHEN i % 3 = 0 THEN 'undo' ELSE 'do' END, 1, 1, 'w', true, o <> 'UNKNOWN', false,
		replace(o, 'DELIVERED', 'SUCCEEDED'), o = 'DELIVERED', now(), i * 1000, now() - `+age+`
	FROM generate_series(1, $2::int) i, LATERAL (SELECT (`+outcome+`)::text) outcomes (o)`, destination, n)
	require.NoError(t, err)
}

const mixedOutcomes = "CASE WHEN i % 10 = 0 THEN 'UNKNOWN' WHEN i % 50 = 1 THEN 'REJECTED' ELSE 'SUCCEEDED' END"

// pageSizes follows the pages of calls, and checks that none is listed twice.
func pageSizes(t *testing.T, cfg inspect.StatusConfig, f inspect.CallFilter) (sizes []int) {
	t.Helper()
	seen := map[string]bool{}
	for {
		page, err := inspect.ListCalls(t.Context(), cfg, f)
		require.NoError(t, err)
		for _, c := range page.Calls {
			require.False(t, seen[c.Saga])
			seen[c.Saga] = true
		}
		sizes = append(sizes, len(page.Calls))
		if page.Next.IsZero() {
			return sizes
		}
		f.Before = page.Next
	}
}

func TestListCalls_PagesThroughEveryCall(t *testing.T) {
	t.Parallel()
	cfg := emptyStore(t)
	addCalls(t, cfg, "mixed", 300, mixedOutcomes, "i * interval '1 s'")
	addCalls(t, cfg, "tied", 45, "'SUCCEEDED'", "(i - 1) / 3 * interval '1 s'")
	addCalls(t, cfg, "polled", 1500, "CASE i WHEN 1400 THEN 'UNKNOWN' ELSE 'PENDING' END", "i * interval '1 s'")
	addCalls(t, cfg, "idle", 2, "CASE i WHEN 1 THEN 'DELIVERED' ELSE 'SKIPPED' END", "interval '1 s'")
	for f, want := range map[inspect.CallFilter][]int{
		{Destination: "mixed", Only: inspect.CallsFailed}:   {20, 10},
		{Destination: "mixed", Only: inspect.CallsRejected}: {6},
		{Destination: "tied"}:                               {21, 21, 3},
		{Destination: "polled", Only: inspect.CallsFailed}:  {0, 1}, // a page reads a bounded number of rows
		{Destination: "idle"}:                               {0},
	} {
		require.Equal(t, want, pageSizes(t, cfg, f), f)
	}
}

func TestReadTraffic_IsExactInThePeriodThatItCovers(t *testing.T) {
	t.Parallel()
	cfg := emptyStore(t)
	addCalls(t, cfg, "a", 100, mixedOutcomes, "i * interval '20 s'")
	addCalls(t, cfg, "a", 5, "'DELIVERED'", "interval '30 min'")
	addCalls(t, cfg, "a", 5, "'UNKNOWN'", "interval '2 h'")
	addCalls(t, cfg, "b", 5, "'UNKNOWN'", "interval '1 min'")
	hour := inspect.Ranges[0]

	all, err := inspect.ReadTraffic(t.Context(), cfg, "a", hour, 1000)
	require.NoError(t, err)
	require.Equal(t, hour, all.Range)
	require.Equal(t, []int64{100, 10, 2}, []int64{all.Total.Count, all.Total.Failed, all.Total.Rejected})
	require.Equal(t, &inspect.Latency{Median: 0.05, P99: 0.099}, all.Total.Latency)
	require.Len(t, all.Buckets, hour.Buckets)
	require.EqualValues(t, 6, all.Buckets[20].Count)

	latest, err := inspect.ReadTraffic(t.Context(), cfg, "a", hour, 50)
	require.NoError(t, err)
	require.Equal(t, 15*time.Minute, latest.Total.Until.Sub(latest.Total.From))
	var want int64
	require.NoError(t, cfg.Pool.QueryRow(t.Context(), "SELECT count(*) FROM ebb.calls WHERE destination = 'a' AND recorded_at >= $1",
		latest.Total.From).Scan(&want))
	require.Equal(t, want, latest.Total.Count)
}
