package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/embedded/kafkaserver"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/connecttest"
)

// recoveryFixture is a fixture with a restored database, Kafka, a registry and Kafka Connect.
type recoveryFixture struct {
	t       *testing.T
	connect *connecttest.Server
	args    []string
}

func newRecoveryFixture(t *testing.T) *recoveryFixture {
	t.Helper()
	dsn := testkit.DB(t)
	slot := testkit.Name(t, "slot")
	brokers := testkit.Kafka(t, nil)
	registry, err := kafkaserver.StartSchemaRegistry(kafkaserver.SchemaRegistryConfig{Path: t.TempDir() + "/registry.jsonl"})
	require.NoError(t, err)
	t.Cleanup(func() { _ = registry.Close() })
	r := &recoveryFixture{
		t, connecttest.Start(t), []string{"--dsn", dsn, "--slot", slot, "--brokers", brokers[0], "--registry", registry.URL()},
	}
	requireExit(t, exitOK, append([]string{"admin", "migrate"}, r.args...)...)
	guard, err := dbidentity.New(dbidentity.Config{Env: testkit.Env(testkit.Pool(t, dsn), brokers...)})
	require.NoError(t, err)
	require.NoError(t, guard.Verify(t.Context()))
	guard.Close()
	_, err = testkit.Pool(t, dsn).Exec(t.Context(), "UPDATE ebb.database_identities SET timeline = timeline + 1")
	require.NoError(t, err)
	return r
}

// newLostSlotFixture returns a recovered installation. Its source booking has a running connector, but has lost its slot.
func newLostSlotFixture(t *testing.T) *recoveryFixture {
	t.Helper()
	r := newRecoveryFixture(t)
	r.requireRecovery(exitOK)
	execSQL(t, r.addSource("booking"), "SELECT pg_drop_replication_slot('"+names.SourceStream(r.slot(), "booking").Slot+"')")
	return r
}

// recover runs `ebb recover` with --connect.
func (r *recoveryFixture) recover(args ...string) (status int, stdout, stderr string) {
	r.t.Helper()
	return ebb(r.t, append(append([]string{"recover", "--connect", r.connect.URL}, r.args...), args...)...)
}

// crashAt runs `ebb recover` in a child process that kills itself at the given failpoint.
func (r *recoveryFixture) crashAt(point string) {
	r.t.Helper()
	args := append([]string{"recover", "--connect", r.connect.URL, "--reason", "restored"}, r.args...)
	harness.NewInstallation(r.t, "EBB_FAILPOINTS="+point+"=kill").StartCommand(args...).AwaitKilled(point)
}

// Wherever the recovery is killed, the connector is stopped and its offsets are deleted before the slot changes.
func TestRecover_StopsConnector(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	r := newLostSlotFixture(t)
	name := r.connectorOf("booking")
	r.requireRecovery(exitFailed, "--dry-run")
	r.crashAt("republish.recorded")
	require.Equal(t, connector.Running, r.stateOf("booking"))
	for n, point := range []string{"republish.stopped", "republish.slot", "republish.sent", "recover.connector"} {
		r.crashAt(point)
		require.Equal(t, connector.Stopped, r.stateOf("booking"), point)
		require.Equal(t, n+1, r.connect.Called("DELETE /connectors/"+name+"/offsets"), point)
	}

	require.Contains(t, r.requireRecovery(exitOK), "connector "+name+" was resumed")
	require.NotContains(t, r.requireRecovery(exitOK), name, "the connector of a healthy source is left alone")
	require.Equal(t, connector.Running, r.stateOf("booking"))
}

func TestRecover_ResumesConnectorWhileRelayRuns(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	r := newLostSlotFixture(t)
	relay := harness.NewInstallation(t).NewService("relay", append([]string{"--connect", r.connect.URL}, r.args...)...)
	relay.Launch()
	relay.AwaitReady()
	db := r.db()
	testkit.Eventually(t, func() (bool, string) {
		return queryBool(t, db, "SELECT EXISTS (SELECT FROM ebb.services)"), "the relay has sent no heartbeat"
	})

	require.Contains(t, r.requireRecovery(exitOK), "was restarted from its slot")
	require.Equal(t, connector.Running, r.stateOf("booking"))
}

func TestRecover_OnlySourcesRequireConnect(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	r := newRecoveryFixture(t)
	const down = "--connect=http://127.0.0.1:1"
	require.Contains(t, r.requireRecovery(exitOK, down), "services can be started")

	r.addSource("booking")
	require.Contains(t, r.requireRecovery(exitFailed, down), "Run `ebb recover --source booking` again")
	r.requireRecovery(exitUnreachable, down, "--source", "booking")
	r.connect = connecttest.Start(t)
	require.Contains(t, r.requireRecovery(exitNotFound, "--source", "booking", "--dry-run"), "which creates it")
}

// EBB_CONNECT_URL applies to every command, even when the relay is streaming instead of Kafka
// Connect, so --connect= must override it.
func TestRecover_WithoutConnector(t *testing.T) {
	testkit.Slow(t)
	t.Setenv("EBB_CONNECT_URL", "http://127.0.0.1:1")
	r := newLostSlotFixture(t)
	stdout, _ := requireExit(t, exitOK, append([]string{"recover", "--connect="}, r.args...)...)
	require.Contains(t, stdout, "rows republished")
	require.NotContains(t, stdout, "connector")
}
