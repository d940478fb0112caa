package main

import (
	"io/fs"
	"slices"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/embedded/kafkaserver"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/connecttest"
)

func (r *recoveryFixture) db() *pgxpool.Pool { return testkit.Pool(r.t, r.args[1]) }

func (r *recoveryFixture) slot() string { return r.args[3] }

// requireRecovery runs `ebb recover`, requires an exit code, and returns all of the output.
func (r *recoveryFixture) requireRecovery(want int, args ...string) string {
	r.t.Helper()
	status, stdout, stderr := r.recover(args...)
	require.Equal(r.t, want, status, stdout+stderr)
	return stdout + stderr
}

// addSource registers a source whose table is in a database of its own, and returns that database.
func (r *recoveryFixture) addSource(name string) *pgxpool.Pool {
	r.t.Helper()
	dsn := testkit.DB(r.t)
	db := testkit.Pool(r.t, dsn)
	execSQL(r.t, db, "CREATE TABLE outbox (id int PRIMARY KEY, aggregateid text, type text, payload json)")
	dir := dirWith(r.t, "aggregate: "+name+"\noutbox: {table: public.outbox, database: '${file:"+writeTemp(r.t, dsn)+"}'}\n")
	requireExit(r.t, exitOK, slices.Concat([]string{"apply", "--sources", dir, "--connect", r.connect.URL}, r.args)...)
	return db
}

func (r *recoveryFixture) connectorOf(source string) string {
	return names.SourceStream(r.slot(), source).Connector
}

func (r *recoveryFixture) stateOf(source string) connector.State {
	r.connect.Lock()
	defer r.connect.Unlock()
	return r.connect.Statuses[r.connectorOf(source)].Connector.State
}

func TestRecover_ReplacesLostSchemas(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	r := newRecoveryFixture(t)
	registry, err := kafkaserver.StartSchemaRegistry(kafkaserver.SchemaRegistryConfig{Path: t.TempDir() + "/registry.jsonl"})
	require.NoError(t, err)
	t.Cleanup(func() { _ = registry.Close() })
	r.args[len(r.args)-1] = registry.URL()
	for range 2 { // the first has registered nothing
		require.Contains(t, r.requireRecovery(exitFailed, "--dry-run"), "not registered")
	}

	r.requireRecovery(exitOK)
}

func TestRecover_ReplacesLostConnector(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	r := newLostSlotFixture(t)
	r.connect = connecttest.Start(t)
	r.crashAt("republish.recorded")
	require.Equal(t, connector.Stopped, r.stateOf("booking"), "it must not stream before the recovery")
	require.Zero(t, r.connect.Called("PUT /connectors/"+r.connectorOf("booking")+"/config"), "this endpoint starts a new connector")
	r.requireRecovery(exitOK)
	require.Equal(t, connector.Running, r.stateOf("booking"))
}

func TestRecover_MigratesOlderBackup(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	r := newRecoveryFixture(t)
	schema := sagastore.Schema(names.Default)
	older := schema
	first, err := fs.Glob(schema.Files, "migrations/0001_*")
	require.NoError(t, err)
	text, err := fs.ReadFile(schema.Files, first[0])
	require.NoError(t, err)
	older.Files = fstest.MapFS{first[0]: {Data: text}}
	older.Grants = ""
	r.args[1] = testkit.DB(t)
	r.args[3] = testkit.Name(t, "slot")
	require.NoError(t, older.Up(t.Context(), r.args[1]))

	require.Contains(t, r.requireRecovery(exitFailed, "--dry-run"), "this release requires version")
	require.Contains(t, r.requireRecovery(exitFailed, "--source", "order"), "this release requires version")
	require.Error(t, schema.Check(t.Context(), r.db()))
	require.Regexp(t, "(?s)Kafka belongs to installation.*own Kafka.*--takeover", r.requireRecovery(exitRejected))
	require.NoError(t, schema.Check(t.Context(), r.db()))
}

func TestRecover_EmptyDatabaseRequiresTakeover(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	r := newRecoveryFixture(t)
	r.args[1] = testkit.DB(t)
	r.args[3] = testkit.Name(t, "slot")
	question := r.requireRecovery(exitRejected)
	require.Regexp(t, "(?s)the database is empty.*staging.*own Kafka.*EBB_NAMESPACE.*--takeover.*its services will stop", question)
	owner := testkit.TakeoverAddress(t, question)
	require.Contains(t, r.requireRecovery(exitRejected, "--takeover", "none"), "Kafka belongs to the database at "+owner)
	r.requireRecovery(exitUsage, "--takeover", "--accept-loss")
	require.Contains(t, r.requireRecovery(exitFailed, "--takeover", owner, "--dry-run"), "the database is empty")
	require.True(t, queryBool(t, r.db(), "SELECT to_regnamespace('ebb') IS NULL"))
	require.Contains(t, r.requireRecovery(exitOK, "--takeover", owner, "--accept-loss"), "services can be started")
}

func TestRecover_ResumesEachSourceThatIsComplete(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	r := newRecoveryFixture(t)
	r.requireRecovery(exitOK)
	broken := r.addSource("broken")
	skipped := r.addSource("skipped")
	repaired := r.addSource("repaired")
	for _, source := range []string{"lost", "moved", "stopped"} {
		r.addSource(source)
	}
	for _, source := range []string{"broken", "moved", "stopped"} {
		requireExit(t, exitOK, "admin", "connector", "stop", "--source", source,
			"--connect", r.connect.URL, "--dsn", r.args[1], "--slot", r.slot())
	}
	execSQL(t, broken, "DROP TABLE outbox")
	execSQL(t, repaired, "SELECT pg_drop_replication_slot('"+names.SourceStream(r.slot(), "repaired").Slot+"')")
	r.connect.Lock()
	delete(r.connect.Configs, r.connectorOf("lost"))
	delete(r.connect.Statuses, r.connectorOf("lost"))
	r.connect.Configs[r.connectorOf("moved")]["database.hostname"] = "previous"
	r.connect.Configs[r.connectorOf("repaired")]["database.hostname"] = "copy"
	r.connect.Unlock()
	// Only a comparison finds this row, because the slot has passed it and nothing knows its earlier position.
	execSQL(t, skipped, `INSERT INTO outbox VALUES (1, 'a', 'placed', '{}')`)
	r.keepSlotCurrent(t, skipped, "skipped")

	out := r.requireRecovery(exitFailed)
	require.Contains(t, out, "source broken: table public.outbox does not exist")
	require.Contains(t, out, "connector "+r.connectorOf("moved")+" stays stopped")
	require.Contains(t, out, "source skipped: rows are missing")
	require.Contains(t, out, "rows republished: 1")
	for source, want := range map[string]connector.State{
		"broken": connector.Stopped, "moved": connector.Stopped, "repaired": connector.Stopped,
		"lost": connector.Running, "skipped": connector.Running, "stopped": connector.Running,
	} {
		require.Equal(t, want, r.stateOf(source), source)
	}
}

// keepSlotCurrent advances a source's slot to the end of the WAL while its connector runs, but publishes nothing.
func (r *recoveryFixture) keepSlotCurrent(t *testing.T, db *pgxpool.Pool, source string) {
	t.Helper()
	slot := names.SourceStream(r.slot(), source).Slot
	advance := func() {
		r.connect.Lock() // so that a connector does not stop while it holds the slot
		defer r.connect.Unlock()
		if r.connect.Statuses[r.connectorOf(source)].Connector.State != connector.Running {
			return
		}
		// The transaction flushes the WAL. Errors mean that the recovery is using the slot.
		_, _ = db.Exec(t.Context(), "SELECT pg_logical_emit_message(true, 'test', '')")
		_, _ = db.Exec(t.Context(), "SELECT pg_replication_slot_advance($1, pg_current_wal_lsn())", slot)
	}
	var advancing sync.WaitGroup
	t.Cleanup(advancing.Wait)
	advancing.Go(func() {
		for sleep.For(t.Context(), 100*time.Millisecond) {
			advance()
		}
	})
}
