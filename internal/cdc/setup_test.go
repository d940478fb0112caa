package cdc_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

// fixture is a database with two outboxes, one of them partitioned.
type fixture struct {
	conn *pgx.Conn
	dsn  string
	cfg  cdc.Config
}

func setup(t *testing.T) fixture {
	t.Helper()
	dsn := testkit.DB(t)
	b := fixture{dsn: dsn, conn: connect(t, dsn), cfg: cdc.Config{
		Publication: "pub", Slot: testkit.Name(t, "slot"), Table: "a.outbox",
		Reader: testkit.Name(t, "reader"), // a role that does not exist
	}}
	b.exec(t, `CREATE SCHEMA a; CREATE SCHEMA b;
		CREATE TABLE a.outbox (id uuid PRIMARY KEY, payload bytea) PARTITION BY RANGE (id);
		CREATE TABLE a.outbox_default PARTITION OF a.outbox DEFAULT;
		CREATE TABLE b.outbox (id uuid PRIMARY KEY, payload bytea)`)
	return b
}

func connect(t *testing.T, dsn string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(context.Background(), dsn)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, conn.Close(context.Background())) })
	return conn
}

func (b fixture) exec(t *testing.T, sql string, args ...any) {
	t.Helper()
	_, err := b.conn.Exec(context.Background(), sql, args...)
	require.NoError(t, err)
}

func TestSetup_Idempotent(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	b := setup(t)
	first, err := cdc.Setup(ctx, b.conn, b.cfg)
	require.NoError(t, err)
	require.Equal(t, cdc.Result{PublicationCreated: true, SlotCreated: true}, first)

	var insertOnly, viaRoot bool
	require.NoError(t, b.conn.QueryRow(ctx, `SELECT pubinsert AND NOT pubupdate AND NOT pubdelete AND NOT pubtruncate, pubviaroot
		FROM pg_publication WHERE pubname = 'pub'`).Scan(&insertOnly, &viaRoot))
	require.True(t, insertOnly)
	require.True(t, viaRoot)
	var plugin string
	require.NoError(t, b.conn.QueryRow(ctx, "SELECT plugin FROM pg_replication_slots WHERE slot_name = $1", b.cfg.Slot).Scan(&plugin))
	require.Equal(t, "pgoutput", plugin)

	second, err := cdc.Setup(ctx, b.conn, b.cfg)
	require.NoError(t, err)
	require.Zero(t, second)
}

func TestSetup_Concurrent(t *testing.T) {
	t.Parallel()
	b := setup(t)
	results := make([]cdc.Result, 4)
	errs := make([]error, len(results))
	conns := make([]*pgx.Conn, len(results))
	for i := range conns {
		conns[i] = connect(t, b.dsn)
	}
	testkit.Concurrently(t, len(results), func(i int) { results[i], errs[i] = cdc.Setup(context.Background(), conns[i], b.cfg) })
	created := 0
	for i := range results {
		require.NoError(t, errs[i])
		if results[i].SlotCreated {
			created++
		}
	}
	require.Equal(t, 1, created)
}

func TestSetup_RepairsPublication(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.exec(t, "CREATE PUBLICATION pub FOR TABLE b.outbox")
	result, err := cdc.Setup(context.Background(), b.conn, b.cfg)
	require.NoError(t, err)
	require.Equal(t, cdc.Result{PublicationAltered: true, TableAdded: true, SlotCreated: true}, result)
}

func TestSetup_GrantsReadAccess(t *testing.T) {
	t.Parallel()
	b := setup(t)
	role := pgx.Identifier{b.cfg.Reader}.Sanitize()
	b.exec(t, "CREATE ROLE "+role)
	t.Cleanup(func() { b.exec(t, "DROP OWNED BY "+role+"; DROP ROLE "+role) })
	result, err := cdc.Setup(context.Background(), b.conn, b.cfg)
	require.NoError(t, err)
	require.True(t, result.ReaderGranted)
	b.exec(t, "SET ROLE "+role)
	b.exec(t, "SELECT FROM a.outbox")
	_, err = b.conn.Exec(context.Background(), "INSERT INTO a.outbox VALUES (gen_random_uuid())")
	require.ErrorContains(t, err, "permission denied")
	b.exec(t, "RESET ROLE")
	result, err = cdc.Setup(context.Background(), b.conn, b.cfg)
	require.NoError(t, err)
	require.Zero(t, result)
}

func TestPublish_GrantsAccessToOneSchemaConcurrently(t *testing.T) {
	t.Parallel()
	b := setup(t)
	role := pgx.Identifier{b.cfg.Reader}.Sanitize()
	b.exec(t, "CREATE ROLE "+role)
	t.Cleanup(func() { b.exec(t, "DROP OWNED BY "+role+"; DROP ROLE "+role) })
	first := connect(t, b.dsn)
	b.exec(t, "CREATE TABLE a.other (id int)")
	_, err := first.Exec(t.Context(), "BEGIN")
	require.NoError(t, err)
	require.NoError(t, cdc.Publish(t.Context(), first, cdc.Config{Publication: "other", Table: "a.other", Reader: b.cfg.Reader}))

	second := connect(t, b.dsn)
	done := make(chan error, 1)
	go func() { done <- cdc.Publish(t.Context(), second, b.cfg) }()
	testkit.Eventually(t, func() (bool, string) {
		var waits bool
		err := b.conn.QueryRow(t.Context(), "SELECT pg_blocking_pids($1) <> '{}'", second.PgConn().PID()).Scan(&waits)
		require.NoError(t, err)
		return waits, "the second grant does not wait for the first"
	})
	_, err = first.Exec(t.Context(), "COMMIT")
	require.NoError(t, err)
	require.NoError(t, <-done)
}

func TestSetup_Errors(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		prepare func(t *testing.T, b *fixture)
		want    any
	}{
		"missing table": {
			prepare: func(_ *testing.T, b *fixture) { b.cfg.Table = "c.outbox" },
			want:    new(*cdc.MissingTableError),
		},
		"slot predates publication": {
			prepare: func(t *testing.T, b *fixture) {
				b.exec(t, "SELECT pg_create_logical_replication_slot($1, 'pgoutput')", b.cfg.Slot)
			},
			want: new(*cdc.SlotPredatesPublicationError),
		},
		"wrong plugin": {
			prepare: func(t *testing.T, b *fixture) {
				b.exec(t, "SELECT pg_create_logical_replication_slot($1, 'test_decoding')", b.cfg.Slot)
			},
			want: new(*cdc.SlotError),
		},
		"wrong database": {
			prepare: func(t *testing.T, b *fixture) {
				other := connect(t, testkit.DB(t))
				_, err := other.Exec(context.Background(), "SELECT pg_create_logical_replication_slot($1, 'pgoutput')", b.cfg.Slot)
				require.NoError(t, err)
			},
			want: new(*cdc.SlotError),
		},
		"blocked by an open transaction": {
			prepare: func(t *testing.T, b *fixture) {
				b.cfg.SlotWait = time.Millisecond
				tx, err := connect(t, b.dsn).Begin(context.Background())
				require.NoError(t, err)
				_, err = tx.Exec(context.Background(), "SELECT pg_current_xact_id()")
				require.NoError(t, err)
			},
			want: new(*cdc.SlotWaitError),
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			test.prepare(t, &b)
			_, err := cdc.Setup(context.Background(), b.conn, b.cfg)
			require.ErrorAs(t, err, test.want)
		})
	}
}

func TestConfig_ReportsAllErrors(t *testing.T) {
	t.Parallel()
	_, err := cdc.Setup(context.Background(), nil, cdc.Config{Slot: "No-Good", Table: "outbox"})
	require.ErrorContains(t, err, "No-Good")
	require.ErrorContains(t, err, "schema.table")
}
