package inspect_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func emptyStore(t *testing.T) inspect.StatusConfig {
	t.Helper()
	pool := testkit.Pool(t, testkit.DB(t, sagastore.Migrate))
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(pool), Encoder: encoder{}})
	require.NoError(t, err)
	return inspect.StatusConfig{Env: testkit.Env(pool), Store: store}
}

// addSagas adds n sagas, last updated now, whose events are the given age. columns is a select list
// for the ith saga's state, cause, attention and latency in milliseconds.
func addSagas(t *testing.T, cfg inspect.StatusConfig, n int, age, columns string) {
	t.Helper()
	_, err := cfg.Pool.Exec(t.Context(), `WITH s (id, at, state, cause, attention, ms) AS (
		SELECT md5($2::text || i)::uuid, now() - $2::text::interval, `+columns+` FROM generate_series(1, $1::int) i
	), e AS (
		INSERT INTO ebb.events (id, type, aggregate_type, aggregate_id, aggregate_version, schema_id, encrypted, created_at)
		SELECT id, 'placed', 'booking', id, 1, 0, false, at FROM s
	) INSERT INTO ebb.sagas (id, event_type, kind, aggregate_type, aggregate_id, aggregate_version, state, revision, cause, attention,
		lock_key, topic, partition, record_offset, created_at, outcome_at)
	SELECT id, 'placed', 'create', 'booking', id, 1, state, 1, cause, attention, 0, 't', 0, 0, at,
		at + ms::int * interval '1 ms' FROM s`, n, age)
	require.NoError(t, err)
}

func counts(b inspect.Bucket) []int64 { return []int64{b.Completed, b.Compensated, b.Open} }

func TestActivity_ExactAtLowVolume(t *testing.T) {
	t.Parallel()
	cfg := emptyStore(t)
	addSagas(t, cfg, 100, "30 min", "'COMPLETED', '', '', i * 10")
	addSagas(t, cfg, 7, "20 min", "'COMPENSATED', '', '', NULL") // canceled while running
	addSagas(t, cfg, 3, "10 min", "'RUNNING', '', CASE i WHEN 1 THEN '' ELSE 'parked' END, NULL")
	addSagas(t, cfg, 5, "3 hours", "'COMPENSATED', 'billing', '', 9000")
	addSagas(t, cfg, 1, "8 days", "'COMPLETED', '', '', 1")

	a, err := inspect.ReadActivity(t.Context(), cfg, inspect.Ranges[0])
	require.NoError(t, err)
	require.EqualValues(t, 1, a.SampledOneIn)
	require.Equal(t, []int64{100, 7, 3}, counts(a.Total))
	require.Equal(t, &inspect.Latency{Median: 0.5, P99: 0.99}, a.Total.Latency)
	require.Len(t, a.Buckets, 30)
	var used [][]int64
	for _, b := range a.Buckets {
		if b.Completed+b.Compensated+b.Open > 0 {
			used = append(used, counts(b))
		}
		require.Equal(t, b.Completed == 100, b.Latency != nil)
		require.Equal(t, 2*time.Minute, b.Until.Sub(b.From))
	}
	require.Equal(t, [][]int64{{100, 0, 0}, {0, 7, 0}, {0, 0, 3}}, used)

	status, err := inspect.ReadWork(t.Context(), cfg)
	require.NoError(t, err)
	require.Equal(t, *a.Total.Latency, inspect.Latency{Median: status.Sagas.Median, P99: status.Sagas.P99})

	for _, period := range inspect.Ranges[1:] {
		a, err = inspect.ReadActivity(t.Context(), cfg, period)
		require.NoError(t, err)
		require.Equal(t, []int64{100, 12, 3}, counts(a.Total), period.Name)
	}
	_, err = inspect.RangeNamed("2h")
	require.ErrorIs(t, err, inspect.ErrInvalidFilter)
}

func TestActivity_CountsEachAggregateOnce(t *testing.T) {
	t.Parallel()
	cfg := emptyStore(t)
	addSagas(t, cfg, 5, "10 min", "'COMPLETED', '', '', i")
	_, err := cfg.Pool.Exec(t.Context(), `UPDATE ebb.sagas SET aggregate_id = v.id, aggregate_version = v.n, kind = v.kind
		FROM (VALUES (1, 'a', 'create'), (2, 'a', 'change'), (3, 'a', 'cancel'), (4, 'b', 'change'), (5, 'b', 'change')) v (n, id, kind)
		WHERE outcome_at = created_at + v.n * interval '1 ms'`)
	require.NoError(t, err)
	a, err := inspect.ReadActivity(t.Context(), cfg, inspect.Ranges[0])
	require.NoError(t, err)
	require.Equal(t, []int64{2, 0, 0}, counts(a.Total))
}

func TestActivity_SamplesHighVolume(t *testing.T) {
	t.Parallel()
	cfg := emptyStore(t)
	addSagas(t, cfg, 17_000, "30 min", "'COMPLETED', '', '', i % 1000")
	a, err := inspect.ReadActivity(t.Context(), cfg, inspect.Ranges[0])
	require.NoError(t, err)
	require.EqualValues(t, 8, a.SampledOneIn)
	require.InEpsilon(t, 17_000, a.Total.Completed, 0.05)
	require.InEpsilon(t, 0.5, a.Total.Latency.Median, 0.1)
}
