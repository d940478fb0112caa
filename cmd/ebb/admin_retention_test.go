package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/test/testkit"
)

// A slot created by `ebb admin migrate` does not stream preexisting rows.
func TestRetention_KeepsUnstreamedRows(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	dsn := testkit.DB(t)
	slot := testkit.Name(t, "slot")
	migrate := func() {
		t.Helper()
		status, _, stderr := ebb(t, "admin", "migrate", "--dsn", dsn, "--slot", slot)
		require.Equal(t, exitOK, status, stderr)
	}
	once := func(more ...string) string {
		t.Helper()
		status, stdout, stderr := ebb(t, append([]string{"admin", "retention", "--dsn", dsn, "--slot", slot}, more...)...)
		require.Equal(t, exitOK, status, stderr)
		return stdout
	}
	migrate()
	require.Equal(t, "no expired data\n", once())
	pool := testkit.Pool(t, dsn)
	for _, sql := range []string{
		`CREATE TABLE ebb.outbox_20200101 PARTITION OF ebb.outbox FOR
			VALUES FROM ('016f5e66-e800-0000-0000-000000000000') TO ('016f638d-4400-0000-0000-000000000000')`,
		`INSERT INTO ebb.outbox (id, aggregatetype, aggregateid, type, payload, version, schema_version)
			VALUES ('016f5e66-e801-7000-8000-000000000000', 'saga', '1', 'SagaCompleted', '\x00', 1, 1)`,
		`SELECT pg_drop_replication_slot('` + slot + `')`,
	} {
		_, err := pool.Exec(t.Context(), sql)
		require.NoError(t, err, sql)
	}
	migrate()
	require.Contains(t, once(), "replication slot "+slot+" does not exist")
	require.NoError(t, cdc.CloseGapsOf(t.Context(), pool, "", cdc.Repaired))
	require.Contains(t, once(), "closed")
	require.Contains(t, once(), "has not yet confirmed all rows")
	_, err := pool.Exec(t.Context(), "SELECT pg_replication_slot_advance($1, pg_current_wal_lsn())", slot)
	require.NoError(t, err)
	require.Contains(t, once(), "dropped")

	status, _, stderr := ebb(t, "admin", "retention", "--keep", "1h", "--dsn", dsn)
	require.Equal(t, exitUsage, status)
	require.Contains(t, stderr, "must be at least 24h")
}

// A short --keep also deletes most of the audit log.
func TestRetention_IsAudited(t *testing.T) {
	t.Parallel()
	dsn := testkit.DB(t)
	slot := testkit.Name(t, "slot")
	status, _, stderr := ebb(t, "admin", "migrate", "--dsn", dsn, "--slot", slot)
	require.Equal(t, exitOK, status, stderr)
	args := []string{"admin", "retention", "--dsn", dsn, "--slot", slot, "--keep", "24h", "--require-by"}

	status, _, stderr = ebb(t, args...)
	require.Equal(t, exitUsage, status)
	require.Contains(t, stderr, "add --by NAME")

	status, _, stderr = ebb(t, append(args, "--by", "operator")...)
	require.Equal(t, exitOK, status, stderr)
	const query = "SELECT format('%s: %s %s %s', who, action, target, reason) FROM ebb.operator_actions"
	var entry string
	require.NoError(t, testkit.Pool(t, dsn).QueryRow(t.Context(), query).Scan(&entry))
	require.Contains(t, entry, "operator: delete expired data older than 24h")
}
