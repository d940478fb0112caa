package monitor_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/debezium/monitor"
	"github.com/ebbline/ebb/embedded/pgserver"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

func exec(t *testing.T, pool *pgxpool.Pool, sql string, args ...any) {
	t.Helper()
	_, err := pool.Exec(t.Context(), sql, args...)
	require.NoError(t, err, sql)
}

func TestRead_ReturnsSlotState(t *testing.T) {
	t.Parallel()
	pool := testkit.Pool(t, testkit.DB(t))
	name := testkit.Name(t, "slot")
	s, err := monitor.Read(t.Context(), pool, name)
	require.NoError(t, err)
	require.False(t, s.Exists)
	exec(t, pool, "SELECT pg_create_logical_replication_slot($1, 'pgoutput')", name)
	exec(t, pool, "CREATE TABLE t AS SELECT generate_series(1, 1000)")
	s, err = monitor.Read(t.Context(), pool, name)
	require.NoError(t, err)
	require.True(t, s.Exists)
	require.True(t, s.SameDatabase)
	require.Zero(t, s.ActivePID)
	require.Positive(t, s.LagBytes())
	elsewhere, err := monitor.Read(t.Context(), testkit.Pool(t, testkit.DB(t)), name)
	require.NoError(t, err)
	require.False(t, elsewhere.SameDatabase)
}

// This test exceeds the WAL retention limit, so it uses a dedicated server to avoid invalidating
// other tests' slots.
func TestRead_DetectsInvalidatedSlot(t *testing.T) {
	t.Parallel()
	server, err := pgserver.Start(t.Context(), pgserver.Config{
		DataDir: testkit.ServerDir(t), Ephemeral: true, Logger: slog.New(slog.DiscardHandler),
		Settings: map[string]string{"max_slot_wal_keep_size": "1MB", "min_wal_size": "32MB", "max_wal_size": "32MB"},
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Stop(context.Background())) })
	pool := testkit.Pool(t, server.DSN("postgres"))
	exec(t, pool, "SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
	exec(t, pool, "CREATE TABLE t (x int)")
	var s monitor.Slot
	testkit.Eventually(t, func() (bool, string) {
		for _, sql := range []string{"INSERT INTO t VALUES (1)", "SELECT pg_switch_wal()", "CHECKPOINT"} {
			exec(t, pool, sql)
		}
		s, err = monitor.Read(t.Context(), pool, "s")
		require.NoError(t, err)
		return s.Lost(), fmt.Sprintf("%+v", s)
	})
}

// start calls run in the background and cancels it when the test finishes.
func start(t *testing.T, run func(ctx context.Context) error) {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- run(ctx) }()
	t.Cleanup(func() {
		stop()
		require.NoError(t, testkit.Receive(t, ended, "graceful shutdown"))
	})
}
