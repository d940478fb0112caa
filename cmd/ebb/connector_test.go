package main

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/debezium/connector/connecttest"
	"github.com/ebbline/ebb/test/testkit"
)

func TestConnectorApply_IdempotentWithDiff(t *testing.T) {
	t.Parallel()
	fake := connecttest.Start(t)
	at := []string{"--connect", fake.URL}
	apply := func(args ...string) (int, string, string) {
		return ebb(t, append(append([]string{"connector", "apply"}, at...), args...)...)
	}

	status, stdout, stderr := apply("--dry-run")
	require.Equal(t, exitOK, status, stderr)
	require.Contains(t, stdout, "would be created")
	status, _, stderr = ebb(t, append([]string{"connector", "restart"}, at...)...)
	require.Equal(t, exitNotFound, status)
	require.Contains(t, stderr, "run `ebb connector apply` to create it")

	fake.Lock()
	fake.NotFoundCount, fake.Rebalancing = 2, 1
	fake.Unlock()
	status, stdout, stderr = apply()
	require.Equal(t, exitOK, status, stderr)
	require.Contains(t, stdout, "connector ebb-outbox: created, RUNNING")
	require.Contains(t, stdout, "+ database.password = ${env:EBB_CDC_PASSWORD}")

	invalid := func(options map[string]string) {
		fake.Lock()
		defer fake.Unlock()
		fake.Invalid = options
	}
	invalid(map[string]string{"database.hostname": "stale address cached by the worker"})
	status, stdout, _ = apply("--json")
	require.Equal(t, exitOK, status, "apply is idempotent")
	invalid(nil)
	doc := parseJSONLines(t, stdout)[0]
	require.Equal(t, "unchanged", doc["action"])
	require.Empty(t, doc["changes"])
	require.Equal(t, 1, fake.Called("PUT /connectors/ebb-outbox/config"), "an unchanged config is not written")

	fake.Lock()
	fake.Configs["ebb-outbox"]["database.password"] = "written-by-hand"
	fake.Unlock()
	status, stdout, stderr = apply("--set", "max.batch.size=4096")
	require.Equal(t, exitOK, status, stderr)
	require.Contains(t, stdout, "~ max.batch.size = 4096, was 2048")
	require.Contains(t, stdout, "~ database.password = ${env:EBB_CDC_PASSWORD}, was ***")
	require.NotContains(t, stdout+stderr, "written-by-hand")
}

func TestConnectorApply_RejectsInvalidConfig(t *testing.T) {
	t.Parallel()
	fake := connecttest.Start(t)
	fake.Lock()
	fake.Invalid = map[string]string{"database.hostname": "unknown host"}
	fake.Unlock()
	status, stdout, stderr := ebb(t, "connector", "apply", "--connect", fake.URL)
	require.Equal(t, exitUsage, status)
	require.Empty(t, stdout)
	require.Contains(t, stderr, "database.hostname: unknown host")
	require.Zero(t, fake.Called("PUT /connectors/ebb-outbox/config"))

	for want, args := range map[string][]string{
		"alter or delay events":        {"--set", "producer.override.max.in.flight.requests.per.connection=5"},
		"literal value (7 characters)": {"--set", "database.password=hunter2"},
		"set EBB_CONNECT_URL":          nil,
		"invalid Kafka Connect URL":    {"--connect", "connect:8083"},
		"invalid table name":           {"--outbox", "outbox"},
	} {
		status, _, stderr := ebb(t, append([]string{"connector", "apply"}, args...)...)
		require.Equal(t, exitUsage, status)
		require.Contains(t, stderr, want)
		require.NotContains(t, stderr, "hunter2")
	}
}

func TestConnector_ReportsFailureCause(t *testing.T) {
	t.Parallel()
	fake := connecttest.Start(t)
	fake.Lock()
	fake.StartupTrace = "org.apache.kafka.connect.errors.ConnectException: outer\n\tat a.B(C.java:1)\nCaused by: slot is gone"
	fake.Unlock()
	at := []string{"--connect", fake.URL}
	run := func(args ...string) (int, string, string) {
		return ebb(t, append(append([]string{"connector"}, args...), at...)...)
	}
	status, stdout, stderr := run("apply", "--json")
	require.Equal(t, exitFailed, status)
	require.Equal(t, "FAILED", parseJSONLines(t, stdout)[0]["state"])
	require.Contains(t, stderr, "slot is gone; fix the cause, then run `ebb connector restart`")
	fake.Lock()
	fake.StartupTrace = ""
	fake.Unlock()
	status, stdout, stderr = run("restart")
	require.Equal(t, exitOK, status, stderr)
	require.Equal(t, "connector ebb-outbox: restart\n", stdout)
	client, err := connector.NewClient(fake.URL, http.DefaultClient)
	require.NoError(t, err)
	require.NoError(t, client.Stop(t.Context(), connector.DefaultName))
	status, stdout, stderr = run("restart")
	require.Equal(t, exitOK, status, stderr)
	require.Equal(t, "connector ebb-outbox: resume\n", stdout)
	status, _, _ = run("restart", "--name", "other")
	require.Equal(t, exitNotFound, status)
}

func TestConnectorApply_KeepsOutboxes(t *testing.T) {
	t.Parallel()
	fake := connecttest.Start(t)
	apply := func(args ...string) string {
		t.Helper()
		status, _, stderr := ebb(t, append([]string{"connector", "apply", "--connect", fake.URL}, args...)...)
		require.Equal(t, exitOK, status, stderr)
		fake.Lock()
		defer fake.Unlock()
		return fake.Configs[connector.DefaultName]["table.include.list"]
	}
	const own = `ebb\.outbox,orders\.outbox`
	dsn := testkit.DB(t)
	exec := func(sql string) {
		t.Helper()
		_, err := testkit.Pool(t, dsn).Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	require.Equal(t, own+`,shop\.outbox`, apply("--outbox", "shop.outbox"))
	require.Equal(t, own+`,shop\.outbox`, apply(), "no database")
	require.Equal(t, own+`,shop\.outbox`, apply("--dsn", "postgres://127.0.0.1:1/ebb"), "unreachable database")
	require.Equal(t, own+`,shop\.outbox`, apply("--dsn", dsn), "no publication")

	exec("CREATE TABLE outbox (aggregatetype text); CREATE TABLE prices (); CREATE PUBLICATION ebb_outbox_pub FOR TABLE outbox")
	require.Equal(t, own+`,public\.outbox,shop\.outbox`, apply("--dsn", dsn), "a table that left the publication stays")
	exec("DROP PUBLICATION ebb_outbox_pub; CREATE PUBLICATION ebb_outbox_pub FOR ALL TABLES")
	require.Equal(t, own+`,public\.outbox,shop\.outbox`, apply("--dsn", dsn, "--outbox", "public.outbox"))
}
