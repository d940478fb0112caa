package main

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

// TestRecoverDryRun_ComparesRows checks that rows published by the relay are found, and that a row
// the slot never delivered is reported as missing.
func TestRecoverDryRun_ComparesRows(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	p := startPipeline(t, "testdata/destinations", "--audit-interval=24h") // or the audit might report the row first
	p.finishOrder("c", "10.00")
	slot := "--slot=" + p.slot
	require.Contains(t, p.mustRun("recover", "--dry-run", slot), "no missing rows")
	report := p.runJSON("recover", "--dry-run", slot)[0]["comparison"].(map[string]any)
	require.NotEqual(t, json.Number("0"), report["rows"])
	require.Empty(t, report["missing"])
	require.Contains(t, p.mustRun("recover", "--dry-run", "--since", "7d", slot), "no missing rows")

	// Hide a row from the relay, and from the checks of the publication, by inserting it into a detached partition.
	_, err := testkit.Pool(t, p.run.DSN).Exec(t.Context(), `DO $$
	DECLARE
		latest record;
	BEGIN
		SELECT o.id, c.oid::regclass AS name, pg_get_expr(c.relpartbound, c.oid) AS bounds INTO STRICT latest
			FROM ebb.outbox o JOIN pg_class c ON c.oid = o.tableoid ORDER BY o.id DESC LIMIT 1;
		EXECUTE format('ALTER TABLE ebb.outbox DETACH PARTITION %s', latest.name);
		EXECUTE format('INSERT INTO %s (id, aggregatetype, aggregateid, type, payload, version, schema_version)
			VALUES ($1, $2, 1, $3, $4, 0, 1)', latest.name) USING (left(latest.id::text, 24) || repeat('0', 12))::uuid, 'saga', 'X', ''::bytea;
		EXECUTE format('ALTER TABLE ebb.outbox ATTACH PARTITION %s %s', latest.name, latest.bounds);
	END $$`)
	require.NoError(t, err)
	stdout, stderr := p.requireExit(exitFailed, "recover", "--dry-run", slot)
	require.Contains(t, stdout, "lost")
	require.Contains(t, stderr, "1 rows are missing")

	p.requireExit(exitUsage, "recover", "--dry-run", "--since", "2999-01-01")
}
