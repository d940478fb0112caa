package console_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/ebbline/ebb/console"
	"github.com/ebbline/ebb/console/signin"
	"github.com/ebbline/ebb/embedded/pgserver"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
	"github.com/ebbline/ebb/test/testkit"
)

// manySagas maps each table to a statement that fills it with 30 days of bookings. Only the oldest
// 1,000 are unfinished, so a query for them must scan all the others unless it has a dedicated
// index. %[1]d is the number of bookings, and nth(i) is the UUIDv7 of the ith.
var manySagas = map[string]string{
	"ebb.events": `INSERT INTO ebb.events (id, type, aggregate_type, aggregate_id, aggregate_version, schema_id, customer, body, encrypted,
		created_at)
	SELECT bench.nth(i), 'placed', 'booking', i::text, 1, 1, 'customer-' || i %% 100000,
		convert_to('{"id":' || i || ',"guest":"customer-' || i %% 100000 || '","price":"49.90"}', 'UTF8'), false, bench.at(i)
	FROM generate_series(1, %[1]d::bigint) i`,
	"ebb.calls_default": `INSERT INTO ebb.calls (saga_id, destination, direction, epoch, attempt, worker, sent, settled, fenced,
		outcome, status, response_header, response_body, started_at, duration_us, recorded_at)
	SELECT bench.nth(i), 'billing', 'do', 1, 1, 'worker-1', true, true, false, 'SUCCEEDED', 200,
		'Content-Type: application/json', convert_to('{"chargeId":"ch_' || i || '"}', 'UTF8'),
		bench.at(i), 5000, bench.at(i) FROM generate_series(1, %[1]d::bigint) i`,
	"ebb.sagas": `INSERT INTO ebb.sagas (id, event_type, kind, aggregate_type, aggregate_id, aggregate_version, state, revision,
		cause, attention, lock_key, topic, partition, record_offset, created_at, updated_at, failing_since, outcome_at)
	SELECT bench.nth(i), 'placed', 'create', 'booking', i::text, 1,
		CASE WHEN i > 1000 THEN CASE WHEN i %% 50 = 0 THEN 'COMPENSATED' ELSE 'COMPLETED' END WHEN i %% 10 = 1 THEN 'FAILING'
			WHEN i %% 10 = 2 THEN 'COMPENSATING' ELSE 'RUNNING' END, 1,
		CASE WHEN i %% 50 = 0 THEN 'billing' ELSE '' END, CASE WHEN i %% 100 = 3 AND i < 1000 THEN 'billing do parked: status 422'
			ELSE '' END, i, 'booking.events', 0, i, bench.at(i), bench.at(i),
		CASE WHEN i %% 50 = 0 THEN bench.at(i) END, CASE WHEN i > 1000 THEN bench.at(i) + i %% 900 * interval '1 ms' END
	FROM generate_series(1, %[1]d::bigint) i`,
	"ebb.steps": `INSERT INTO ebb.steps (saga_id, destination, direction, plan_position, spec_version,
		state, outage, reason, next_attempt_at, created_at, updated_at)
	SELECT bench.nth(i), 'billing', 'do', 0, 1, CASE WHEN i > 1000 THEN 'SUCCEEDED' WHEN i %% 100 = 3 THEN 'PARKED'
		ELSE 'READY' END, i <= 1000, 'status 503', now(), bench.at(i), bench.at(i)
	FROM generate_series(1, %[1]d::bigint) i`,
}

const manyHelpers = `CREATE SCHEMA bench;
CREATE FUNCTION bench.at(n bigint) RETURNS timestamptz LANGUAGE sql STABLE AS $$
	SELECT timestamptz '%[2]s' - (%[1]d - n) * interval '30 days' / %[1]d $$;
CREATE FUNCTION bench.nth(n bigint) RETURNS uuid LANGUAGE sql STABLE AS
	$$ SELECT (lpad(to_hex((extract(epoch FROM bench.at(n)) * 1000)::bigint), 12, '0') || '70008' || lpad(to_hex(n), 15, '0'))::uuid $$;
INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules) VALUES ('billing', 1, 'x',
	'{ destination: billing, aggregate: booking, on: placed, base_url: "http://billing", idempotent: true,
	  request: { url: /charges }, undo: none, result: [{ succeeded: status == 200 }] }',
	'booking', '{placed}', '{}')`

// BenchmarkManySagas measures on-call queries against ten million finished sagas. Set
// EBB_BENCH_SAGAS to override the count.
func BenchmarkManySagas(b *testing.B) {
	n := 10_000_000
	if text := os.Getenv("EBB_BENCH_SAGAS"); text != "" {
		var err error
		n, err = strconv.Atoi(text)
		require.NoError(b, err)
	}
	server, err := pgserver.Start(b.Context(), pgserver.Config{
		DataDir: b.TempDir(), Ephemeral: true, Logger: slog.New(slog.DiscardHandler), Settings: map[string]string{"max_wal_size": "8GB"},
	})
	require.NoError(b, err)
	defer func() { require.NoError(b, server.Stop(context.Background())) }()
	require.NoError(b, sagastore.Migrate(b.Context(), server.DSN("postgres")))
	pool := testkit.Pool(b, server.DSN("postgres"))
	var now string
	require.NoError(b, pool.QueryRow(b.Context(), "SELECT clock_timestamp()::text").Scan(&now))
	_, err = pool.Exec(b.Context(), fmt.Sprintf(manyHelpers, n, now))
	require.NoError(b, err)
	filling, ctx := errgroup.WithContext(b.Context())
	filling.SetLimit(3)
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

	sagas, err := sagastore.Open(sagastore.Config{Env: testkit.Env(pool), Encoder: encoder{}})
	require.NoError(b, err)
	spec, err := sources.Parse("booking.yaml", []byte("aggregate: booking\ntopic: "+bookingTopic+"\n"+guestFacts))
	require.NoError(b, err)
	_, err = sagas.RegisterSource(b.Context(), spec)
	require.NoError(b, err)
	status := inspect.StatusConfig{Env: testkit.Env(pool), Store: sagas}
	handler := newConsole(b, console.Config{StatusConfig: status})
	viewer := signin.WithUser(b.Context(), signin.User{Role: signin.Viewer})
	for name, path := range map[string]string{
		"status page": "/", "ebb status": "/api/status", "ebb why": "/api/why/" + strconv.Itoa(n/2),
		"status page, 24 hours": "/?range=24h", "status page, 7 days": "/?range=7d", "destination": "/destinations/billing",
		"ebb why by customer":           "/api/why/customer-77",
		"ebb why by recent external ID": "/api/why/ch_" + strconv.Itoa(n-n/100),
		"ebb why by old external ID":    "/api/why/ch_" + strconv.Itoa(n/2),
		"aggregates":                    "/aggregates",
		"running aggregates":            "/aggregates?state=RUNNING", "attention": "/aggregates?status=needs-action",
		"aggregates of a source":      "/aggregates?source=booking&state=COMPENSATED",
		"aggregates of a destination": "/aggregates?destination=billing", "aggregates by error": "/aggregates?error=503",
		"waiting aggregates": "/aggregates?destination=billing&step=ACTIVE", "aggregates by time": "/aggregates?since=480h&until=240h",
		"rejected aggregates": "/aggregates?destination=billing&step=REJECTED",
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				w := httptest.NewRecorder()
				handler.ServeHTTP(w, httptest.NewRequestWithContext(viewer, http.MethodGet, path, nil))
				require.Equal(b, http.StatusOK, w.Code, w.Body)
			}
		})
	}
	for name, filter := range map[string]inspect.Filter{
		"all": {}, "attention": {Status: wording.NeedsAction}, "running": {State: "RUNNING"}, "failing": {State: "FAILING"},
		"compensating": {State: "COMPENSATING"}, "compensated": {State: "COMPENSATED"}, "error": {Error: "503"},
		"waiting": {Destination: "billing", Step: "waiting"}, "rejected": {Destination: "billing", Step: "rejected"},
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
