package postgres_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

// expiredRowsSQL adds a row from 2020 to a daily partition, and another to the default partition.
const expiredRowsSQL = `
CREATE TABLE orders.outbox_20200101 PARTITION OF orders.outbox
	FOR VALUES FROM ('016f5e66-e800-0000-0000-000000000000') TO ('016f638d-4400-0000-0000-000000000000');
INSERT INTO orders.outbox (id, aggregatetype, aggregateid, type, payload, version, schema_version, created_at) VALUES
	('016f5e66-e801-7000-8000-000000000000', 'order', '7', 'OrderCreated', '', 1, 1, '2020-01-01'),
	('016f7000-0000-7000-8000-000000000000', 'order', '8', 'OrderCreated', '', 1, 1, '2020-01-04')`

func TestMaintain_PrunesOnlyConfirmedOutboxRows(t *testing.T) {
	t.Parallel()
	b := setup(t)
	ctx := testkit.Context(t)
	requireKept := func(why string) {
		t.Helper()
		brief, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
		defer cancel()
		require.Error(t, b.store.Maintain(brief), why)
		require.Equal(t, 3, b.count(t, "orders.outbox"), why)
	}
	b.create(t)
	_, err := b.pool.Exec(ctx, expiredRowsSQL)
	require.NoError(t, err)
	requireKept("there is no slot")

	slot := testkit.Name(t, "slot")
	_, err = b.pool.Exec(ctx, "SELECT pg_create_logical_replication_slot($1, 'pgoutput')", slot)
	require.NoError(t, err)
	requireKept("the slot is newer than the rows, and has no reader")

	confirm := readSlot(t, b.dsn, slot)
	_, err = b.pool.Exec(ctx, "UPDATE orders.orders SET updated_at = now()")
	require.NoError(t, err)
	requireKept("the reader is behind")

	done := make(chan error, 1)
	go func() { done <- b.store.Maintain(ctx) }()
	testkit.Eventually(t, func() (bool, string) {
		var end pglogrepl.LSN
		require.NoError(t, b.pool.QueryRow(ctx, "SELECT pg_current_wal_lsn()::text").Scan(&end))
		confirm(end)
		return len(done) > 0, "the maintenance is still waiting"
	})
	require.NoError(t, <-done)
	require.Equal(t, 1, b.count(t, "orders.outbox"), "the recent row is kept")
	require.Zero(t, b.count(t, "pg_class WHERE relname = 'outbox_20200101'"))
}

// readSlot becomes a slot's reader, and returns a function that confirms a WAL position.
func readSlot(t *testing.T, dsn, slot string) (confirm func(pglogrepl.LSN)) {
	t.Helper()
	ctx := testkit.Context(t)
	cfg, err := pgconn.ParseConfig(dsn)
	require.NoError(t, err)
	cfg.RuntimeParams["replication"] = "database"
	conn, err := pgconn.ConnectConfig(ctx, cfg)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	require.NoError(t, conn.Exec(ctx, "CREATE PUBLICATION nothing").Close())
	require.NoError(t, conn.Exec(ctx, "SET wal_sender_timeout = 0").Close())
	options := pglogrepl.StartReplicationOptions{PluginArgs: []string{"proto_version '1'", "publication_names 'nothing'"}}
	require.NoError(t, pglogrepl.StartReplication(ctx, conn, slot, 0, options))
	return func(position pglogrepl.LSN) {
		require.NoError(t, pglogrepl.SendStandbyStatusUpdate(ctx, conn, pglogrepl.StandbyStatusUpdate{WALWritePosition: position}))
	}
}
