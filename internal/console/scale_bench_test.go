package console_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/ebbline/ebb/internal/console"
	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/embedded/pgserver"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit"
)

// manySagas maps each table to a statement that fills it with 30 days of bookings. Only the oldest 1,000
// are unfinished, so a query for them must scan all the others unless it has a dedicated index. %[1]d is
// the number of bookings, and nth(i) is the UUIDv7 of the ith.
var manySagas = map[string]string{
	"ebb.events": `INSERT INTO ebb.events (id, type, aggregate_type, aggregate_id, aggregate_version, schema_id, customer, body, encrypted,
		created_at, is_create, amount, currency)
	SELECT bench.nth(i), 'placed', 'booking', i::text, 1, 1, 'customer-' || i %% 100000,
		convert_to('{"id":' || i || ',"guest":"customer-' || i %% 100000 || '","price":"49.90"}', 'UTF8'), false, bench.at(i),
		true, 49.90, 'CHF'
	FROM generate_series(1, %[1]d::bigint) i`,
	"ebb.calls_default": `INSERT INTO ebb.calls (saga_id, destination, direction, epoch, attempt, worker, sent, settled, fenced,
		outcome, status, response_header, response_body, started_at, duration_us, recorded_at)
	SELECT bench.nth(i), 'billing', 'do', 1, 1, 'worker-1', true, true, false, 'SUCCEEDED', 200,
		'Content-Type: application/json', convert_to('{"chargeId":"ch_' || i || '"}', 'UTF8'),
		bench.at(i), 5000, bench.at(i) FROM generate_series(1, %[1]d::bigint) i WHERE bench.finished(i)`,
	"ebb.sagas": `INSERT INTO ebb.sagas (id, event_type, kind, aggregate_type, aggregate_id, aggregate_version, state, revision,
		cause, attention, lock_key, topic, partition, record_offset, created_at, updated_at, failing_since, outcome_at)
	SELECT bench.nth(i), 'placed', 'create', 'booking', i::text, 1,
		CASE WHEN bench.rejected(i) THEN 'COMPENSATED' WHEN bench.finished(i) THEN 'COMPLETED'
			WHEN i %% 10 = 1 THEN 'FAILING' WHEN i %% 10 = 2 THEN 'COMPENSATING' ELSE 'RUNNING' END, 1,
		CASE WHEN bench.rejected(i) THEN 'billing' ELSE '' END, CASE WHEN bench.parked(i) THEN 'billing do needs action: status 422' ELSE '' END,
		i, 'booking.events', 0, i, bench.at(i), bench.at(i),
		CASE WHEN bench.rejected(i) THEN bench.at(i) END, CASE WHEN bench.finished(i) THEN bench.at(i) + i %% 900 * interval '1 ms' END
	FROM generate_series(1, %[1]d::bigint) i`,
	"ebb.steps": `INSERT INTO ebb.steps (saga_id, destination, direction, plan_position, spec_version,
		state, outage, failure_status, effect_remains, next_attempt_at, created_at, updated_at, seq)
	SELECT bench.nth(i), 'billing', 'do', 0, 1,
		CASE WHEN bench.rejected(i) THEN 'REJECTED' WHEN bench.finished(i) THEN 'SUCCEEDED' WHEN bench.parked(i) THEN 'PARKED' ELSE 'READY' END,
		bench.retrying(i), CASE WHEN bench.retrying(i) THEN 503 WHEN bench.parked(i) THEN 422 WHEN bench.rejected(i) THEN 402 ELSE 0 END,
		bench.rejected(i) AND i %% 50000 = 0, now(), bench.at(i), bench.at(i),
		(bench.finished(i) AND NOT bench.rejected(i))::int -- as in real data, where every success has a position
	FROM generate_series(1, %[1]d::bigint) i`,
}

const manyHelpers = `CREATE SCHEMA bench;
CREATE FUNCTION bench.at(n bigint) RETURNS timestamptz LANGUAGE sql STABLE AS $$
	SELECT timestamptz '%[2]s' - (%[1]d - n) * interval '30 days' / %[1]d $$;
CREATE FUNCTION bench.nth(n bigint) RETURNS uuid LANGUAGE sql STABLE AS
	$$ SELECT (lpad(to_hex((extract(epoch FROM bench.at(n)) * 1000)::bigint), 12, '0') || '70008' || lpad(to_hex(n), 15, '0'))::uuid $$;
CREATE FUNCTION bench.finished(n bigint) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$ SELECT n > 1000 $$;
CREATE FUNCTION bench.rejected(n bigint) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$ SELECT bench.finished(n) AND n %% 50 = 0 $$;
CREATE FUNCTION bench.parked(n bigint) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$ SELECT n <= 1000 AND n %% 20 = 3 $$;
CREATE FUNCTION bench.retrying(n bigint) RETURNS boolean LANGUAGE sql IMMUTABLE AS
	$$ SELECT NOT bench.finished(n) AND NOT bench.parked(n) AND n %% 20 <> 4 $$;
INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules) VALUES ('billing', 1, 'x',
	'{ destination: billing, aggregate: booking, on: placed, base_url: "http://billing", idempotent: true,
	  request: { url: /charges }, undo: none, result: [{ succeeded: status == 200 }] }',
	'booking', '{placed}', '{}')`

// setOutage makes the latest $1 bookings that were not rejected wait for a retry if $2 is true, and
// completes them otherwise.
const setOutage = `WITH affected AS (
	UPDATE ebb.sagas SET state = CASE WHEN $2 THEN 'RUNNING' ELSE 'COMPLETED' END
	WHERE cause = '' AND id IN (SELECT id FROM ebb.events ORDER BY created_at DESC LIMIT $1) RETURNING id
)
UPDATE ebb.steps SET state = CASE WHEN $2 THEN 'READY' ELSE 'SUCCEEDED' END, outage = $2, failure_status = CASE WHEN $2 THEN 503 ELSE 0 END,
	seq = CASE WHEN $2 THEN 0 ELSE 1 END
WHERE saga_id IN (TABLE affected)`

// benchSize returns the number of sagas.
func benchSize(b *testing.B) int {
	b.Helper()
	n, err := strconv.Atoi(cmp.Or(os.Getenv("EBB_TEST_BENCH_SAGAS"), "10000000"))
	require.NoError(b, err)
	return n
}

// startBenchServer returns the DSN of a database with n sagas.
func startBenchServer(b *testing.B, n int) string {
	b.Helper()
	kept := os.Getenv("EBB_TEST_BENCH_DATA")
	server, err := pgserver.Start(b.Context(), pgserver.Config{
		DataDir: cmp.Or(kept, b.TempDir()), Ephemeral: kept == "", Logger: slog.New(slog.DiscardHandler),
		Settings: map[string]string{"max_wal_size": "8GB", "maintenance_work_mem": "1GB"},
	})
	require.NoError(b, err)
	b.Cleanup(func() { require.NoError(b, server.Stop(context.Background())) })
	dsn := server.DSN("postgres")
	pool := testkit.Pool(b, dsn)
	var filled bool
	require.NoError(b, pool.QueryRow(b.Context(), "SELECT to_regnamespace('bench') IS NOT NULL").Scan(&filled))
	if !filled {
		require.NoError(b, sagastore.Migrate(b.Context(), dsn))
		fillTables(b, pool, n)
	}
	return dsn
}

func fillTables(b *testing.B, pool *pgxpool.Pool, n int) {
	b.Helper()
	var now string
	require.NoError(b, pool.QueryRow(b.Context(), "SELECT clock_timestamp()::text").Scan(&now))
	_, err := pool.Exec(b.Context(), fmt.Sprintf(manyHelpers, n, now))
	require.NoError(b, err)
	filling, ctx := errgroup.WithContext(b.Context())
	for table, sql := range manySagas {
		filling.Go(func() error {
			for _, sql := range []string{"ALTER TABLE " + table + " SET UNLOGGED", fmt.Sprintf(sql, n)} {
				if _, err := pool.Exec(ctx, sql); err != nil {
					return fmt.Errorf("%s: %w", table, err)
				}
			}
			return nil
		})
	}
	require.NoError(b, filling.Wait())
	_, err = pool.Exec(b.Context(), "VACUUM ANALYZE") // cannot mark pages visible while an older insert is running
	require.NoError(b, err)
}

// servicePool returns a pool with the planner settings of a running service.
func servicePool(b *testing.B, dsn string) *pgxpool.Pool {
	b.Helper()
	cfg, err := pgxpool.ParseConfig(dsn)
	require.NoError(b, err)
	sagastore.Prepare(cfg)
	pool, err := pgxpool.NewWithConfig(b.Context(), cfg)
	require.NoError(b, err)
	b.Cleanup(pool.Close)
	return pool
}

// openBookings registers the source of the bookings.
func openBookings(b *testing.B, pool *pgxpool.Pool) inspect.StatusConfig {
	b.Helper()
	sagas, err := sagastore.Open(sagastore.Config{Env: testkit.Env(pool), Encoder: encoder{}})
	require.NoError(b, err)
	spec, err := sources.Parse("booking.yaml", []byte("aggregate: booking\ntopic: "+bookingTopic+"\n"+guestFacts))
	require.NoError(b, err)
	_, err = sagas.Definitions.RegisterSource(b.Context(), spec)
	require.NoError(b, err)
	return inspect.StatusConfig{Env: testkit.Env(pool), Store: sagas}
}

// BenchmarkManyDeadLetters measures an order's page and the list beside 100,000 open dead letters of other orders.
func BenchmarkManyDeadLetters(b *testing.B) {
	pool := servicePool(b, startBenchServer(b, 2000))
	handler := newConsole(b, console.Config{StatusConfig: openBookings(b, pool)})
	_, err := pool.Exec(b.Context(), `INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, key, headers, value)
		SELECT $1, 0, i, 'no header id', convert_to('other-' || i, 'UTF8'), '[]', '{}' FROM generate_series(1, 100000) i`, bookingTopic)
	require.NoError(b, err)
	_, err = pool.Exec(b.Context(), "VACUUM ANALYZE ebb.dead_letters")
	require.NoError(b, err)
	viewer := signin.WithUser(b.Context(), signin.User{Role: signin.Viewer})
	for name, path := range map[string]string{"order": "/aggregates/booking/1501", "list": "/aggregates?source=booking"} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				w := httptest.NewRecorder()
				handler.ServeHTTP(w, httptest.NewRequestWithContext(viewer, http.MethodGet, path, nil))
				require.Equal(b, http.StatusOK, w.Code)
			}
		})
	}
}

// BenchmarkCancelPreview measures the preview of a cancel for the bookings of a day and of ten days, out of 30,000.
func BenchmarkCancelPreview(b *testing.B) {
	pool := servicePool(b, startBenchServer(b, 30_000))
	handler := newConsole(b, console.Config{StatusConfig: openBookings(b, pool)})
	operator := signin.WithUser(b.Context(), signin.User{Role: signin.Operator})
	for _, since := range []string{"1d", "10d"} {
		b.Run(since, func(b *testing.B) {
			for b.Loop() {
				w := httptest.NewRecorder()
				path := "/api/plan?action=cancel&source=booking&since=" + since
				handler.ServeHTTP(w, httptest.NewRequestWithContext(operator, http.MethodGet, path, nil))
				require.Equal(b, http.StatusOK, w.Code)
				require.Regexp(b, `Cancel [\d,]{3,} bookings`, w.Body.String())
			}
		})
	}
}

// BenchmarkManySagas measures on-call queries against ten million sagas, of which 1,000 are unfinished, and
// again during an outage that has delayed 50,000 more. EBB_TEST_BENCH_SAGAS overrides the first number.
// EBB_TEST_BENCH_DATA names a directory that keeps the database for the next run.
func BenchmarkManySagas(b *testing.B) {
	n := benchSize(b)
	pool := servicePool(b, startBenchServer(b, n))
	status := openBookings(b, pool)
	for _, period := range []string{"steady", "outage"} {
		b.Run(period, func(b *testing.B) {
			_, err := pool.Exec(b.Context(), setOutage, min(50_000, n/10), period == "outage")
			require.NoError(b, err)
			_, err = pool.Exec(b.Context(), "VACUUM ANALYZE ebb.sagas, ebb.steps")
			require.NoError(b, err)
			benchmarkPages(b, status, n)
			benchmarkSagaLists(b, status)
		})
	}
}

func benchmarkPages(b *testing.B, status inspect.StatusConfig, n int) {
	b.Helper()
	handler := newConsole(b, console.Config{StatusConfig: status})
	viewer := signin.WithUser(b.Context(), signin.User{Role: signin.Viewer})
	paths := map[string]string{
		"status page": "/", "ebb status": "/api/status", "ebb why": "/api/why/" + strconv.Itoa(n/2),
		"status page, 24 hours": "/?range=24h", "status page, 7 days": "/?range=7d", "destination": "/destinations/billing",
		"destinations": "/destinations", "failed calls": "/destinations/billing?only=failed&range=7d",
		"ebb why by customer":           "/api/why/customer-77",
		"ebb why by recent external ID": "/api/why/ch_" + strconv.Itoa(n-n/100),
		"ebb why by old external ID":    "/api/why/ch_" + strconv.Itoa(n/2),
		"running aggregates":            "/aggregates?state=RUNNING",
		"aggregates of a source":        "/aggregates?source=booking&state=COMPENSATED",
		"aggregates of a destination":   "/aggregates?destination=billing", "aggregates by error": "/aggregates?error=503",
		"waiting aggregates": "/aggregates?destination=billing&step=ACTIVE", "aggregates by time": "/aggregates?since=480h&until=240h",
		"rejected aggregates":      "/aggregates?destination=billing&step=REJECTED",
		"aggregates by rare error": "/aggregates?error=422", "aggregates of two minutes": "/aggregates?since=48h2m&until=48h",
		"aggregates of a customer": "/aggregates?customer=customer-77", "aggregates by rejection": "/aggregates?error=402",
		"tab all": "/aggregates?source=booking", "tab all, any source": "/aggregates",
	}
	for _, status := range wording.Statuses {
		paths["tab "+string(status)] = "/aggregates?source=booking&status=" + string(status)
	}
	for _, name := range slices.Sorted(maps.Keys(paths)) {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				w := httptest.NewRecorder()
				handler.ServeHTTP(w, httptest.NewRequestWithContext(viewer, http.MethodGet, paths[name], nil))
				require.Equal(b, http.StatusOK, w.Code)
			}
		})
	}
}

func benchmarkSagaLists(b *testing.B, status inspect.StatusConfig) {
	b.Helper()
	for name, filter := range map[string]inspect.Filter{
		"all": {}, "attention": {Status: wording.NeedsAction}, "running": {State: "RUNNING"}, "failing": {State: "FAILING"},
		"compensating": {State: "COMPENSATING"}, "compensated": {State: "COMPENSATED"}, "error": {Error: "503"},
		"waiting": {Destination: "billing", Step: "active"}, "rejected": {Destination: "billing", Step: "rejected"},
	} {
		b.Run("ebb saga list, "+name, func(b *testing.B) {
			for b.Loop() {
				found, err := inspect.ListSagas(b.Context(), status, filter, saga.ID{}, 50)
				require.NoError(b, err)
				require.NotEmpty(b, found)
			}
		})
	}
}
