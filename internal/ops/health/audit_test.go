package health_test

import (
	"errors"
	"testing"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/recovery/audit"
)

func TestStatus_StatesAuditCoverage(t *testing.T) {
	t.Parallel()
	f := newSourceFixture(t, "aggregate: booking\noutbox: {table: public.events}", "aggregate: trip\ntopic: Trips")
	f.exec("CREATE TABLE public.events (id uuid, aggregateid text, type text, payload jsonb)")
	require.Contains(t, f.source("booking"), "not audited yet")
	require.Contains(t, f.source("trip"), "not audited: it is an external topic")

	f.exec(`INSERT INTO ebb.audits (source, auditable, problem, fix, stalls_at)
		VALUES ('booking', false, 'it lacks an index', 'CREATE INDEX;', now() - interval '1 min')`)
	require.Contains(t, f.source("booking"), "not audited: it lacks an index: CREATE INDEX;")
	require.Equal(t, "CREATE INDEX;", f.status().Coverage[1].SQL)
	require.Empty(t, f.problems(health.AuditStalled))
}

func TestStatus_ReportsStalledAudit(t *testing.T) {
	t.Parallel()
	f := newSourceFixture(t)
	f.exec("ALTER PUBLICATION " + cdc.DefaultPublication + " SET (publish = 'insert', publish_via_partition_root = true)")
	f.exec("SELECT pg_create_logical_replication_slot($1, 'pgoutput')", f.Slot)
	reader, err := pgconn.Connect(t.Context(), f.dsn+"&replication=database")
	require.NoError(t, err)
	defer reader.Close(t.Context())
	publication := "publication_names '" + cdc.DefaultPublication + "'"
	options := pglogrepl.StartReplicationOptions{PluginArgs: []string{"proto_version '1'", publication}}
	require.NoError(t, pglogrepl.StartReplication(t.Context(), reader, f.Slot, 0, options))
	f.exec("INSERT INTO ebb.audits (source, through, stalls_at) VALUES ('', '2026-01-02 12:03Z', now() - interval '1 min')")
	require.Equal(t, audit.Stalled, f.status().Coverage[0].State)
	require.Contains(t, f.problems(health.AuditStalled), "audited through 2026-01-02 12:03:00Z")

	stop := f.startService(heartbeat.Monitor, "none")
	f.pretendRunning(heartbeat.Compensator)
	stop(errors.New("disk full"))
	f.awaitServiceProblems("disk full", 1)
	require.Empty(t, f.problems(health.AuditStalled), "the dead monitor explains it")
}
