package cdc_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/embedded/pgserver"
	"github.com/ebbline/ebb/test/testkit"
)

func execSQL(t *testing.T, pool *pgxpool.Pool, sql string, args ...any) {
	t.Helper()
	_, err := pool.Exec(t.Context(), sql, args...)
	require.NoError(t, err, sql)
}

func TestReadSlot_ReturnsSlotState(t *testing.T) {
	t.Parallel()
	pool := testkit.Pool(t, testkit.DB(t))
	name := testkit.Name(t, "slot")
	s, err := cdc.ReadSlot(t.Context(), pool, name)
	require.NoError(t, err)
	require.False(t, s.Exists)
	require.Positive(t, s.Current)
	execSQL(t, pool, "SELECT pg_create_logical_replication_slot($1, 'pgoutput')", name)
	execSQL(t, pool, "CREATE TABLE t AS SELECT generate_series(1, 1000)")
	s, err = cdc.ReadSlot(t.Context(), pool, name)
	require.NoError(t, err)
	require.True(t, s.Exists)
	require.True(t, s.SameDatabase)
	require.Zero(t, s.ActivePID)
	require.Positive(t, s.LagBytes())
	elsewhere, err := cdc.ReadSlot(t.Context(), testkit.Pool(t, testkit.DB(t)), name)
	require.NoError(t, err)
	require.True(t, elsewhere.Foreign())
}

// This test exceeds the WAL retention limit, so it uses a dedicated server to avoid invalidating
// other tests' slots.
func TestReadSlot_DetectsInvalidatedSlot(t *testing.T) {
	t.Parallel()
	server, err := pgserver.Start(t.Context(), pgserver.Config{
		DataDir: testkit.ServerDir(t), Ephemeral: true, Logger: slog.New(slog.DiscardHandler),
		Settings: map[string]string{"max_slot_wal_keep_size": "1MB", "min_wal_size": "32MB", "max_wal_size": "32MB"},
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Stop(context.Background())) })
	pool := testkit.Pool(t, server.DSN("postgres"))
	execSQL(t, pool, "SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
	execSQL(t, pool, "CREATE TABLE t (x int)")
	var s cdc.Slot
	testkit.Eventually(t, func() (bool, string) {
		for _, sql := range []string{"INSERT INTO t VALUES (1)", "SELECT pg_switch_wal()", "CHECKPOINT"} {
			execSQL(t, pool, sql)
		}
		s, err = cdc.ReadSlot(t.Context(), pool, "s")
		require.NoError(t, err)
		return s.Lost(), fmt.Sprintf("%+v", s)
	})
}
