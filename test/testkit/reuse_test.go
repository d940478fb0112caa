package testkit_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func execSQL(ctx context.Context, dsn, sql string) error {
	conn, err := pgx.Connect(ctx, dsn)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	_, err = conn.Exec(ctx, sql)
	return err
}

// migrateShop creates tables that testkit has never heard of.
func migrateShop(ctx context.Context, dsn string) error {
	return execSQL(ctx, dsn, `
		CREATE SCHEMA "Shop";
		CREATE TABLE "Shop".plans (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, name text, t bytea);
		INSERT INTO "Shop".plans (name, t) VALUES ('it''s "free"', '\x00ff'), (NULL, NULL);
		CREATE TABLE orders (id serial, plan int REFERENCES "Shop".plans) PARTITION BY RANGE (id);
		CREATE TABLE all_orders PARTITION OF orders DEFAULT;
		CREATE UNLOGGED TABLE audit (action text);
		CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO audit VALUES (TG_OP); RETURN NULL; END';
		CREATE TRIGGER audit AFTER INSERT OR DELETE ON "Shop".plans EXECUTE FUNCTION audit()`)
}

// shopState describes everything that the cases of TestDB_LeaksNoState change.
const shopState = `SELECT jsonb_pretty(jsonb_build_object(
	'plans',        (SELECT jsonb_agg(p ORDER BY id) FROM "Shop".plans p),
	'orders',       (SELECT count(*) FROM orders),
	'audit',        (SELECT count(*) FROM audit),
	'audit size',   pg_relation_size('audit') > 1 << 20,
	'sequences',    (SELECT jsonb_agg(last_value ORDER BY sequencename) FROM pg_sequences),
	'relations',    (SELECT jsonb_agg(concat(relname, relacl) ORDER BY relname) FROM pg_class WHERE oid >= 16384 AND relkind = 'r'),
	'function',     pg_get_functiondef('audit'::regproc),
	'triggers',     (SELECT jsonb_agg(tgenabled) FROM pg_trigger),
	'statistics',   (SELECT count(*) FROM pg_stats WHERE tablename = 'plans'),
	'estimate',     (SELECT reltuples FROM pg_class WHERE relname = 'plans'),
	'publications', (SELECT count(*) FROM pg_publication),
	'slots',        (SELECT count(*) FROM pg_replication_slots WHERE database = current_database()),
	'database',     (SELECT datconnlimit FROM pg_database WHERE datname = current_database()),
	'defaults',     (SELECT count(*) FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase WHERE datname = current_database()),
	'setting',      current_setting('work_mem'),
	'role',         current_user,
	'channels',     (SELECT count(*) FROM pg_listening_channels()),
	'locks',        (SELECT count(*) FROM pg_locks JOIN pg_database d ON d.oid = database
	                 WHERE datname = current_database() AND locktype = 'advisory')))`

// inspectShop borrows a database as the next test would, and returns its name and state.
func inspectShop(t *testing.T) (database, state string) {
	t.Run("next test", func(t *testing.T) {
		pool := testkit.Pool(t, testkit.DB(t, migrateShop))
		database = pool.Config().ConnConfig.Database
		require.NoError(t, pool.QueryRow(t.Context(), shopState).Scan(&state))
	})
	return database, state
}

// The cases run in sequence, so each database that is reused goes to the next one.
func TestDB_LeaksNoState(t *testing.T) {
	t.Parallel()
	var fresh string
	require.NoError(t, testkit.Pool(t, testkit.FreshDB(t, migrateShop)).QueryRow(t.Context(), shopState).Scan(&fresh))
	for name, c := range map[string]struct {
		sql    string
		reused bool
	}{
		"new rows":      {`INSERT INTO "Shop".plans DEFAULT VALUES; INSERT INTO orders (plan) VALUES (3)`, true},
		"migrated rows": {`UPDATE "Shop".plans SET name = 'paid'; DELETE FROM "Shop".plans WHERE id = 2`, true},
		"session":       {`SET work_mem = '1GB'; LISTEN orders; SELECT pg_advisory_lock(1); SET ROLE pg_monitor`, true},
		"table":         {`CREATE TABLE refunds ()`, false},
		"function":      {`CREATE OR REPLACE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'`, false},
		"trigger":       {`ALTER TABLE "Shop".plans DISABLE TRIGGER audit`, false},
		"grant":         {`GRANT SELECT ON audit TO PUBLIC`, false},
		"statistics":    {`ANALYZE "Shop".plans`, false},
		"vacuum":        {`VACUUM "Shop".plans`, false},
		"publication":   {`CREATE PUBLICATION everything`, false},
		"slot":          {`SELECT pg_create_logical_replication_slot(current_database(), 'pgoutput')`, false},
		"database":      {`DO $$ BEGIN EXECUTE format('ALTER DATABASE %I CONNECTION LIMIT 9', current_database()); END $$`, false},
		"default":       {`DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET work_mem = 999', current_database()); END $$`, false},
		"many rows":     {`INSERT INTO audit SELECT 'x' FROM generate_series(1, 50000)`, false},
	} {
		t.Run(name, func(t *testing.T) {
			var used string
			t.Run("change", func(t *testing.T) {
				pool := testkit.Pool(t, testkit.DB(t, migrateShop))
				used = pool.Config().ConnConfig.Database
				_, err := pool.Exec(t.Context(), c.sql)
				require.NoError(t, err)
			})
			next, state := inspectShop(t)
			require.Equal(t, fresh, state)
			require.Equal(t, c.reused, next == used, "whether the database was reused")
		})
	}

	t.Run("connection left open", func(t *testing.T) {
		var conn *pgx.Conn
		t.Run("change", func(t *testing.T) {
			var err error
			conn, err = pgx.Connect(t.Context(), testkit.DB(t, migrateShop))
			require.NoError(t, err)
			_, err = conn.Exec(t.Context(), "BEGIN; SELECT pg_advisory_lock(1); INSERT INTO orders DEFAULT VALUES")
			require.NoError(t, err)
		})
		_, err := conn.Exec(t.Context(), "COMMIT")
		require.Error(t, err)
		_, state := inspectShop(t)
		require.Equal(t, fresh, state)
	})

	t.Run("pool closed", func(t *testing.T) {
		t.Run("change", func(t *testing.T) { testkit.Pool(t, testkit.DB(t, migrateShop)).Close() })
		_, state := inspectShop(t)
		require.Equal(t, fresh, state)
	})

	t.Run("two at once", func(t *testing.T) {
		dsn := testkit.DB(t, migrateShop)
		require.NotEqual(t, dsn, testkit.DB(t, migrateShop))
		first := testkit.Pool(t, dsn)
		require.NotSame(t, first, testkit.Pool(t, dsn))
	})
}

// migrateLedger creates a table whose rows a reset cannot delete.
func migrateLedger(ctx context.Context, dsn string) error {
	return execSQL(ctx, dsn, `
		CREATE TABLE entries (cents int);
		CREATE RULE append_only AS ON DELETE TO entries DO INSTEAD NOTHING;
		ALTER TABLE entries ENABLE ALWAYS RULE append_only`)
}

func TestDB_DropsDatabaseThatItCannotRestore(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"first test", "next test"} {
		t.Run(name, func(t *testing.T) {
			pool := testkit.Pool(t, testkit.DB(t, migrateLedger))
			var entries int
			require.NoError(t, pool.QueryRow(t.Context(), "SELECT count(*) FROM entries").Scan(&entries))
			require.Zero(t, entries)
			_, err := pool.Exec(t.Context(), "INSERT INTO entries VALUES (100)")
			require.NoError(t, err)
		})
	}
}

// A database that cannot be reset is dropped silently, so only this test notices if a migration
// makes every test slow.
func TestDB_ReusesEbbsDatabase(t *testing.T) {
	t.Parallel()
	var dsns []string
	for _, name := range []string{"first test", "next test"} {
		t.Run(name, func(t *testing.T) { dsns = append(dsns, testkit.DB(t, sagastore.Migrate, testkit.OrderSource)) })
	}
	require.Equal(t, dsns[0], dsns[1])
}
