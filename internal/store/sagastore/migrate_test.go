package sagastore_test

import (
	"context"
	"fmt"
	"io/fs"
	"testing"
	"testing/fstest"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// These statements give a database at version 4 the schema of a released commit. Package test/upgrade runs the real commits.
const (
	as78b57ce7 = `ALTER TABLE public.ebb_migrations DROP COLUMN checksum;`
	asB5ffda82 = as78b57ce7 + `ALTER TABLE ebb.steps DROP requests, DROP lookups; ALTER TABLE ebb.apply_problems DROP waiting;
		ALTER TYPE ebb.step_row DROP ATTRIBUTE requests, DROP ATTRIBUTE lookups;`
)

// migrateToVersion4 is [sagastore.Migrate] of 78b57ce7.
func migrateToVersion4(ctx context.Context, dsn string) error {
	schema := sagastore.Schema(names.Default)
	files, err := fs.Glob(schema.Files, "migrations/000[1-4]_*")
	if err != nil {
		return err
	}
	released := fstest.MapFS{}
	for _, file := range files {
		text, err := fs.ReadFile(schema.Files, file)
		if err != nil {
			return err
		}
		released[file] = &fstest.MapFile{Data: text}
	}
	schema.Files = released
	schema.Grants = ""
	return schema.Up(ctx, dsn)
}

// olderDatabase returns a database at version 4 that the statements have changed.
func olderDatabase(t *testing.T, statements string) (dsn string, pool *pgxpool.Pool) {
	dsn = testkit.FreshDB(t, migrateToVersion4)
	pool = testkit.Pool(t, dsn)
	_, err := pool.Exec(t.Context(), statements)
	require.NoError(t, err)
	return dsn, pool
}

func queryText(t *testing.T, pool *pgxpool.Pool, sql string) (text string) {
	require.NoError(t, pool.QueryRow(t.Context(), sql).Scan(&text))
	return text
}

// allColumnsSQL changes with every migration of these tests, and with the table that records them.
const allColumnsSQL = `SELECT string_agg(table_name || '.' || column_name, ' ' ORDER BY table_name, column_name)
	FROM information_schema.columns WHERE table_schema IN ('ebb', 'public')`

func TestMigrate_RefusesUnreleasedSchema(t *testing.T) {
	t.Parallel()
	const usedAtVersion3 = `DELETE FROM public.ebb_migrations WHERE version = 4; ALTER TABLE ebb.destinations DROP refused_since;
		INSERT INTO ebb.database_identities (token, system_id, timeline, kafka) VALUES (gen_random_uuid(), '1', 1, gen_random_uuid())`
	for evidence, statements := range map[string]string{
		"no record of its migrations":            "ALTER TABLE public.ebb_migrations RENAME TO ebb_saga_versions",
		"lacks the column steps.sent_after_loss": asB5ffda82 + "ALTER TABLE ebb.steps DROP sent_after_loss",
		"services have used it at version 3":     asB5ffda82 + usedAtVersion3,
		"lacks steps.requests and steps.lookups": as78b57ce7 + "ALTER TABLE ebb.steps DROP requests, DROP lookups",
	} {
		t.Run(evidence, func(t *testing.T) {
			t.Parallel()
			dsn, pool := olderDatabase(t, statements)
			before := queryText(t, pool, allColumnsSQL)

			err := sagastore.Migrate(t.Context(), dsn)
			require.ErrorIs(t, err, sagastore.ErrUnreleasedSchema)
			require.ErrorContains(t, err, evidence)
			require.Equal(t, before, queryText(t, pool, allColumnsSQL))
			require.Error(t, sagastore.Schema(names.Default).Check(t.Context(), pool), "services must not start")
		})
	}
}

const insertHeartbeat = `INSERT INTO ebb.services (id, service, host, pid) VALUES ('a', 'handler pay', 'web-1', 7);`

// connectAsService opens the session by which a process shows that it exists, even if it is frozen.
func connectAsService(t *testing.T, dsn string) *pgx.Conn {
	conn, err := pgsession.Connect(t.Context(), dsn, "ebb-health a")
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

func TestMigrate_WaitsForServicesOfB5ffda82(t *testing.T) {
	t.Parallel()
	dsn, pool := olderDatabase(t, asB5ffda82+insertHeartbeat)
	service := connectAsService(t, dsn)
	before := queryText(t, pool, allColumnsSQL)

	err := sagastore.Migrate(t.Context(), dsn)
	require.ErrorIs(t, err, sagastore.ErrServicesRunning)
	require.ErrorContains(t, err, "handler pay (process 7 on web-1)")

	_, err = pool.Exec(t.Context(), "UPDATE ebb.services SET seen_at = now() - interval '1 minute'")
	require.NoError(t, err)
	require.ErrorIs(t, sagastore.Migrate(t.Context(), dsn), sagastore.ErrServicesRunning, "it is only frozen")
	require.Equal(t, before, queryText(t, pool, allColumnsSQL))

	require.NoError(t, service.Close(t.Context()))
	testkit.Eventually(t, func() (bool, string) {
		err := sagastore.Migrate(t.Context(), dsn)
		return err == nil, fmt.Sprint(err)
	})
	require.NoError(t, sagastore.Schema(names.Default).Check(t.Context(), pool))
}

func TestMigrate_LetsServicesOf78b57ce7Run(t *testing.T) {
	t.Parallel()
	dsn, pool := olderDatabase(t, as78b57ce7+insertHeartbeat)
	service := connectAsService(t, dsn)
	// Adding columns to ebb.steps and ebb.dead_letters does wait for those tables.
	_, err := service.Exec(t.Context(), `SET idle_in_transaction_session_timeout = 0;
		BEGIN; LOCK ebb.apply_problems, ebb.held_events, ebb.operator_actions IN ROW EXCLUSIVE MODE`)
	require.NoError(t, err)

	require.NoError(t, sagastore.Migrate(testkit.Context(t), dsn), "it must not wait for the service's transaction")
	require.NoError(t, sagastore.Schema(names.Default).Check(t.Context(), pool))
}

func TestMigrate_TranslatesValuesOfB5ffda82(t *testing.T) {
	t.Parallel()
	dsn, pool := olderDatabase(t, asB5ffda82+`
		INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, headers, resolution)
			VALUES ('t', 0, 1, '', '[]', 'redriven'), ('t', 0, 2, '', '[]', 'dismissed');
		INSERT INTO ebb.held_events (aggregate_type, aggregate_id, event_id, digest, published_id, type, reason, encrypted, topic, topic_id,
				partition, record_offset, resolution)
			VALUES ('order', '1', gen_random_uuid(), '', '', '', '', false, 't', gen_random_uuid(), 0, 3, 'redriven');
		INSERT INTO ebb.operator_actions (who, action, target, reason) VALUES ('ops', 'redriven', 'dead letter 1', 'redriven');
		INSERT INTO ebb.plans (action, target, selection, summary, rate, items) VALUES ('redrive', '', '', '', 0, '[]');
		INSERT INTO ebb.steps (saga_id, destination, direction, spec_version, plan_position, state, resolution)
			VALUES (gen_random_uuid(), 'a', 'do', 1, 0, 'SKIPPED', 'skipped: when is false'),
				(gen_random_uuid(), 'b', 'do', 1, 0, 'SKIPPED', 'skipped')`)
	const journalSQL = "SELECT count(*)::text FROM ebb.outbox"
	entries := queryText(t, pool, journalSQL)

	require.NoError(t, sagastore.Migrate(t.Context(), dsn))
	for sql, want := range map[string]string{
		"SELECT string_agg(resolution, ' ' ORDER BY id) FROM ebb.dead_letters":                          "retried dismissed",
		"SELECT resolution FROM ebb.held_events":                                                        "retried",
		"SELECT action || ' ' || reason FROM ebb.operator_actions":                                      "retried redriven",
		"SELECT action FROM ebb.plans":                                                                  "retry-dead-letters",
		"SELECT string_agg(destination || ':' || reason_code, ' ' ORDER BY destination) FROM ebb.steps": "a:skipped_by_condition b:",
		journalSQL: entries,
	} {
		require.Equal(t, want, queryText(t, pool, sql), sql)
	}
}

func TestCheckRelease(t *testing.T) {
	t.Parallel()
	pool := testkit.Pool(t, testkit.DB(t, sagastore.Migrate))
	require.NoError(t, sagastore.CheckRelease(t.Context(), pool), "a new release needs a migration that lists it")
	check := func(supported string) error {
		_, err := pool.Exec(t.Context(), "CREATE OR REPLACE FUNCTION ebb.supported_releases() RETURNS text[] RETURN '{"+supported+"}'::text[]")
		require.NoError(t, err)
		return sagastore.CheckRelease(t.Context(), pool)
	}
	require.NoError(t, check(sagastore.Release+",0.100"))
	require.ErrorContains(t, check("0.99,0.100"), "supports only 0.99 and 0.100; use Ebb 0.100")
	require.ErrorContains(t, check("0.1,0.2"), "supports only 0.1 and 0.2; first run `ebb admin migrate`")

	require.NoError(t, sagastore.CheckRelease(t.Context(), testkit.Pool(t, testkit.DB(t))), "an empty database")
}
