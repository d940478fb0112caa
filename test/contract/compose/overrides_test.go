//go:build compose

package compose

import (
	"net"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestSecure tests deploy/compose/secure.yml.
func TestSecure(t *testing.T) {
	s := startStack(t, "deploy/compose/secure.yml")
	s.startDemo(t, 1, 100).verify(t)

	t.Run("RejectsClients", s.testRejectsClients)
	t.Run("HidesPasswords", s.testHidesPasswords)
	// The registry and Connect do not authenticate clients, so they must be unreachable.
	t.Run("IsolatesServices", func(t *testing.T) {
		const unresolvedHost = 6 // curl's exit code
		s.requireExit(t, unresolvedHost, "docker compose exec -T connect curl -sS --max-time 60 http://registry:8080/")
		for _, service := range []string{"registry", "connect"} {
			info, err := s.container(t, service).Inspect(t.Context())
			require.NoError(t, err)
			require.Empty(t, info.HostConfig.PortBindings, service)
		}
	})
	t.Run("Relay", s.testRelay)
	t.Run("Troubleshooting", func(t *testing.T) {
		s.awaitSuccess(t, checkStatus)
		s.testTroubleshooting(t)
	})
	t.Run("RenewCertificates", func(t *testing.T) {
		renew, flags, found := strings.Cut(documented(t, "docs/guides/deploy.md", "Renew certificates"), "docker compose up --detach --wait ")
		require.True(t, found)
		s.run(t, renew)
		s.up(t, flags)
		s.startDemo(t, 1, 130).verify(t)
	})
}

// testRelay adds a source that Debezium cannot read, so that the relay uses its permissions.
func (s *stack) testRelay(t *testing.T) {
	s.sql(t, ordersDB, `CREATE TABLE orders.guests (id serial, event_type text, payload jsonb, created_at timestamptz NOT NULL DEFAULT now());
		ALTER TABLE orders.guests OWNER TO producer`)
	added := s.run(t, "ebb source add orders.guests --database-env SAMPLE_DSN --aggregate guest --field 'key=$.name' "+
		"--created-by registered --echo")
	require.Contains(t, added, "reader: Ebb's relay")
	s.run(t, "ebb apply")
	s.sql(t, ordersDB, `INSERT INTO orders.guests (event_type, payload) VALUES ('registered', '{"name": "ada"}')`)
	s.awaitSuccess(t, "ebb saga list | grep 'guest/ada.*Completed'")
}

// testRejectsClients checks that each misconfigured client fails and names the setting to fix.
func (s *stack) testRejectsClients(t *testing.T) {
	const (
		run      = "docker compose run --rm -T --no-deps "
		database = "@postgres:5432/ebb?sslmode="
		ca       = "&sslrootcert=/run/ebb/ca.pem"
		passfile = "&passfile=/run/ebb/pgpass"

		exitUnreachable = 3
	)
	withDSN := func(service, dsn string) string { return run + `-e "EBB_DSN=postgres://` + dsn + `" ` + service }
	for _, test := range []struct{ name, script, want string }{
		{"KafkaPlaintext", run + "-e EBB_KAFKA_CA= -e EBB_KAFKA_USER= -e EBB_KAFKA_PASSWORD_FILE= migrate", "EBB_KAFKA_TLS=true"},
		{"KafkaUnknownCA", run + "-e EBB_KAFKA_TLS=true -e EBB_KAFKA_CA= migrate", "x509.*EBB_KAFKA_CA"},
		{"KafkaWrongPassword", run + "-e EBB_KAFKA_USER=producer migrate", "EBB_KAFKA_USER.*EBB_KAFKA_PASSWORD_FILE"},
		{"KafkaACL", "docker compose exec -T -e EBB_DSN= -e EBB_REGISTRY_URL= console ebb admin migrate", "EBB_KAFKA_USER.*kafka-acls"},
		{"PostgresPlaintext", withDSN("compensator", "pipeline"+database+"disable"+ca+passfile), "no encryption.*sslmode=verify-full"},
		{"PostgresUnknownCA", withDSN("compensator", "pipeline"+database+"verify-full"+passfile), "x509.*sslrootcert="},
		{"PostgresDefaultPassword", withDSN("migrate", "ebb:${EBB_DB_PASSWORD:-ebb}"+database+"verify-full"+ca), "28P01.*passfile"},
		{"PostgresSuperuser", withDSN("migrate", "postgres:postgres"+database+"verify-full"+ca), "no pg_hba.conf entry"},
	} {
		t.Run(test.name, func(t *testing.T) {
			require.Regexp(t, "(?s)"+test.want, s.requireExit(t, exitUnreachable, test.script))
		})
	}
}

// testHidesPasswords searches the container settings, the logs and the connector configuration.
func (s *stack) testHidesPasswords(t *testing.T) {
	visible := s.run(t, "docker inspect $(docker compose ps --all --quiet); docker compose logs --no-color") +
		s.exec(t, "connect", "curl", "-fsS", "http://localhost:8083/connectors/ebb_outbox_order/config")
	require.True(t, strings.Contains(visible, "${env:EBB_CDC_PASSWORD_ORDER}"), "the connector does not refer to its password")
	for _, role := range []string{"ebb", "producer", "pipeline", "console", "cdc", "orders_cdc", "registry", "postgres"} {
		password := s.exec(t, "postgres", "cat", "/run/ebb/"+role)
		require.False(t, strings.Contains(visible, password), "the password of %s is empty or visible", role)
	}
}

// requireExit requires a script to fail with the given exit code, and returns its output.
func (s *stack) requireExit(t *testing.T, code int, script string) string {
	t.Helper()
	out, err := s.try(t, script)
	var exit *exec.ExitError
	require.ErrorAs(t, err, &exit, out)
	require.Equal(t, code, exit.ExitCode(), out)
	return out
}

// TestScale kills a broker and the active Connect worker of deploy/compose/scale.yml under load.
func TestScale(t *testing.T) {
	s := startStack(t, "deploy/compose/scale.yml")
	s.up(t, "--no-deps --scale consumers=3 consumers")
	require.Len(t, s.containers(t, "consumers"), 3)
	require.Len(t, s.containers(t, "relay"), 2)
	s.startDemo(t, 1, 100).verify(t)
	topic := s.kafkaTool(t, "kafka-2", "kafka-topics", "--describe", "--topic", orderTopic)
	require.Contains(t, topic, "ReplicationFactor: 3")
	require.Contains(t, topic, "min.insync.replicas=2")

	active := "connect"
	standby := "connect-2"
	if !s.runsConnector(t, active) {
		active, standby = standby, active
	}
	require.True(t, s.runsConnector(t, active))
	d := s.startDemo(t, 1, 400)
	d.awaitAccepted(t, 180)
	s.run(t, "docker compose kill kafka "+active)
	d.verify(t)
	eventually(t, func() (bool, string) { return s.runsConnector(t, standby), standby + " has not taken over" })
	var report struct{ Comparison map[string]any }
	s.decode(t, "docker compose exec -T monitor ebb recover --dry-run --json", &report)
	require.Contains(t, report.Comparison, "missing")
	require.Empty(t, report.Comparison["missing"])

	s.up(t, "kafka", active)
	s.up(t, "--scale consumers=3")
	eventually(t, func() (bool, string) {
		out := s.kafkaTool(t, "kafka-2", "kafka-topics", "--describe", "--under-replicated-partitions")
		return out == "", "under-replicated partitions: " + out
	})
	s.startDemo(t, 1, 430).verify(t)
}

// runsConnector reports whether a Connect worker has the connector's task.
func (s *stack) runsConnector(t *testing.T, worker string) bool {
	t.Helper()
	var status struct {
		Tasks []struct {
			WorkerID string `json:"worker_id"`
		}
	}
	s.decode(t, "docker compose exec -T "+worker+" curl -fsS http://localhost:8083/connectors/ebb_outbox_order/status", &status)
	ip, err := s.container(t, worker).ContainerIP(t.Context())
	require.NoError(t, err)
	return len(status.Tasks) == 1 && status.Tasks[0].WorkerID == net.JoinHostPort(ip, "8083")
}
