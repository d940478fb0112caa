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
	p := startPipeline(t, "testdata/destinations")
	p.finishOrder("c", "10.00")
	slot := "--slot=" + p.slot
	require.Contains(t, p.mustRun("recover", "--dry-run", slot), "no missing rows")
	report := p.runJSON("recover", "--dry-run", slot)[0]["comparison"].(map[string]any)
	require.NotEqual(t, json.Number("0"), report["rows"])
	require.Empty(t, report["missing"])
	require.Contains(t, p.mustRun("recover", "--dry-run", "--since", "7d", slot), "no missing rows")

	// Hide the row from the relay by inserting it while its table is out of the publication.
	pool := testkit.Pool(t, p.run.DSN)
	for _, sql := range []string{
		"ALTER PUBLICATION ebb_outbox_pub DROP TABLE ebb.outbox",
		`INSERT INTO ebb.outbox (id, aggregatetype, aggregateid, type, payload, version, schema_version)
			VALUES (ebb.uuid7(), 'saga', '1', 'X', '', 0, 1)`,
		"ALTER PUBLICATION ebb_outbox_pub ADD TABLE ebb.outbox",
	} {
		_, err := pool.Exec(t.Context(), sql)
		require.NoError(t, err, sql)
	}
	stdout, stderr := p.requireExit(exitFailed, "recover", "--dry-run", slot)
	require.Contains(t, stdout, "lost")
	require.Contains(t, stderr, "1 rows are missing")

	p.requireExit(exitUsage, "recover", "--dry-run", "--since", "2999-01-01")
}
