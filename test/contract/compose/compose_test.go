//go:build compose

package compose

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

const (
	checkStatus = "docker compose exec -T monitor ebb status --all --cdc-role cdc"
	orderTopic  = "outbox.event.order"
)

// TestStack tests the default stack, starting with the commands in the README. The subtests share
// one stack, which takes minutes to start.
func TestStack(t *testing.T) {
	s := startStack(t)
	s.requireInformativeStart(t)
	s.run(t, "make compose-demo")
	s.requireOutcomes(t, 1, 100)

	for _, test := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"Image", s.testImage},
		{"SampleIsAnOrdinarySource", s.testSampleIsAnOrdinarySource},
		{"KillServices", s.testKillServices},
		{"OperatorCommands", s.testOperatorCommands},
		{"Troubleshooting", s.testTroubleshooting},
		{"SetupIsIdempotent", s.testSetupIsIdempotent},
		{"ScaleConsumers", s.testScaleConsumers},
		{"OversizedEvent", s.testOversizedEvent},
		{"Incident", s.testIncident},
		{"Observability", s.testObservability},
		{"Failures", s.testFailures},
		{"AddDestinations", s.testAddDestinations},
		{"HostAPI", s.testHostAPI},
		{"GoHandler", s.testGoHandler},
		{"Bookings", s.testBookings},
		{"Down", s.testDown},
	} {
		if !t.Run(test.name, test.run) {
			return // the stack is in an unknown state
		}
	}
}

// requireInformativeStart checks the logs that a plain `docker compose up` would have shown so far.
func (s *stack) requireInformativeStart(t *testing.T) {
	t.Helper()
	const address = "Cause an incident: http://127.0.0.1:0" + incidentsPath // startStack sets every port to 0
	var logs string
	eventually(t, func() (bool, string) {
		logs = s.run(t, "docker compose logs --no-color")
		return strings.Contains(logs, address+"\n"), logs
	})
	require.Contains(t, logs, "Console: http://127.0.0.1:0\n")
	require.Contains(t, logs, "consumers-1 ")
	require.Contains(t, logs, "compensator-1 ")
	require.Less(t, strings.Count(logs, "\n"), 150, logs)
}

func (s *stack) testImage(t *testing.T) {
	image, err := s.docker.Client().ImageInspect(t.Context(), s.image)
	require.NoError(t, err)
	require.Less(t, image.Size, int64(65_000_000), "the image has grown; look for a new dependency before you raise this")
	services := []string{"apply", "relay", "producer", "console", "consumers", "inventory", "compensator", "monitor", "simulator"}
	for _, service := range services {
		info, err := s.container(t, service).Inspect(t.Context())
		require.NoError(t, err)
		require.True(t, info.HostConfig.ReadonlyRootfs, service)
		require.Equal(t, "65532:65532", info.Config.User, service)
	}
}

func (s *stack) testSampleIsAnOrdinarySource(t *testing.T) {
	var options map[string]string
	s.decode(t, "docker compose exec -T connect curl -fsS http://localhost:8083/connectors/ebb_outbox_order/config", &options)
	require.Subset(t, options, map[string]string{
		"database.dbname":        "orders",
		"transforms":             "outbox",
		"transforms.outbox.type": "io.debezium.transforms.outbox.EventRouter",
	})
	require.Equal(t, "orders|t", s.sql(t, ordersDB, "SELECT database, active FROM pg_replication_slots WHERE slot_name = 'ebb_outbox_order'"))
	require.JSONEq(t, `["ebb_outbox_order"]`, s.exec(t, "connect", "curl", "-fsS", "http://localhost:8083/connectors"))
	// The demo's rejections have reached the compensator through Kafka, although Ebb's own outbox has no connector.
	s.awaitSQL(t, ebbDB, "t", "SELECT sum(next_offset) > 0 FROM ebb.offsets WHERE topic = '%s'", testkit.TopicCompensation)
	// Only an Avro event has a schema ID.
	require.Equal(t, "t", s.sql(t, ebbDB, "SELECT bool_and(schema_id > 0) FROM ebb.events WHERE aggregate_type = 'order'"))
	require.Equal(t, "f", s.sql(t, ebbDB, "SELECT has_database_privilege('producer', 'ebb', 'CONNECT')"))
}

// testKillServices kills everything except PostgreSQL and Kafka under load.
func (s *stack) testKillServices(t *testing.T) {
	d := s.startDemo(t, 1, 300)
	d.awaitAccepted(t, 180)
	s.run(t, "docker compose kill apply relay producer console consumers inventory compensator monitor simulator connect registry")
	t.Logf("killed with %d sagas open", s.openSagas(t))
	s.up(t)
	d.verify(t)
}

func (s *stack) testOperatorCommands(t *testing.T) {
	s.awaitSuccess(t, checkStatus)
	s.run(t, "ebb recover --dry-run")
	s.run(t, "ebb saga list --status needs-action")
	s.run(t, "ebb saga show 21")
	s.run(t, "ebb why customer-7")
	s.exec(t, "monitor", "ebb", "run", "simulator", "ledger", "--check")
	s.get(t, "producer", "8080/tcp", "/readyz")
	s.get(t, "console", "8080/tcp", "/readyz")
	s.get(t, "console", "8080/tcp", "/api/status")
}

// testTroubleshooting runs every command in the troubleshooting and replay guides.
func (s *stack) testTroubleshooting(t *testing.T) {
	for _, page := range []string{"docs/guides/troubleshoot.md", "docs/guides/replay.md"} {
		commands := testkit.ShellLines(readFile(t, page))
		require.NotEmpty(t, commands, page)
		for _, command := range commands {
			if command == "ebb status" || command == "ebb status --all" {
				s.awaitSuccess(t, command) // these exit 1 until the stack has settled from earlier outages
			} else {
				s.run(t, command)
			}
		}
	}
	const identity = "SELECT max(number) FROM ebb.database_identities"
	before := s.sql(t, ebbDB, identity)
	s.run(t, "deploy/compose/recover --since 24h")
	require.Equal(t, before, s.sql(t, ebbDB, identity), "a healthy database keeps its identity")
}

// testSetupIsIdempotent also shows that the registry kept its schemas across restarts.
func (s *stack) testSetupIsIdempotent(t *testing.T) {
	var migrated map[string]json.RawMessage
	s.decode(t, "docker compose run --rm -T migrate admin migrate --partitions=12 --json", &migrated)
	for _, part := range []string{"database", "topics", "schemas"} {
		// Every boolean in the report indicates that something was created or altered.
		require.Contains(t, string(migrated[part]), ":false", part)
		require.NotContains(t, string(migrated[part]), ":true", part)
	}

	applied := s.run(t, "docker compose exec -T apply ebb apply")
	require.Contains(t, applied, "connector ebb_outbox_order unchanged, RUNNING\n")
	require.NotRegexp(t, " (added|changed|removed)", applied)
}

func (s *stack) testScaleConsumers(t *testing.T) {
	s.run(t, "docker compose up --detach --wait --scale consumers=3")
	require.Len(t, s.containers(t, "consumers"), 3)
	s.startDemo(t, 1, 340).verify(t)
}

// testOversizedEvent makes Kafka reject an event until the monitor stops restarting the connector.
func (s *stack) testOversizedEvent(t *testing.T) {
	alterTopic := func(flag, value string) {
		s.kafkaTool(t, "kafka", "kafka-configs", "--entity-type", "topics", "--entity-name", orderTopic, "--alter", flag, value)
	}
	awaitStatus := func(pattern string) {
		eventually(t, func() (bool, string) {
			out, err := s.output(t, "docker compose exec -T monitor ebb status --all --json") // exits 1 while there is an error
			return regexp.MustCompile(pattern).MatchString(out), fmt.Sprint(out, err)
		})
	}
	alterTopic("--add-config", "max.message.bytes=50")
	id := s.createOrder(t)
	s.awaitSuccess(t, "docker compose logs monitor | grep 'automatic connector restarts suspended.*RecordTooLargeException'")
	awaitStatus(`"connector.stopped".*RecordTooLargeException.*"admin","connector","restart","--source","order"`)

	alterTopic("--delete-config", "max.message.bytes")
	s.exec(t, "monitor", "ebb", "admin", "connector", "restart", "--source", "order")
	s.awaitSQL(t, ordersDB, "f", "SELECT %s FROM orders.orders WHERE id = %s", orderIsOpen, id)
	awaitStatus(`"connector","subject":"source order","state":"ok"`)
}

// testObservability checks that Prometheus discovers every replica and loads the alert rules.
func (s *stack) testObservability(t *testing.T) {
	s.up(t, "--no-deps --scale consumers=3 consumers")
	services := "prometheus grafana"
	if out, err := s.try(t, `image=$(docker compose --profile observability config --images | grep grafana)
		docker image inspect "$image" >/dev/null || docker pull --quiet "$image"`); err != nil {
		t.Log("skipping Grafana:", out)
		services = "prometheus"
	}
	s.run(t, "docker compose --profile observability up --detach --wait "+services)

	const targets = "9" // three consumers, Ebb's four other services, and the sample's service and handler
	for query, want := range map[string]string{`sum(up)`: targets, `count(ebb_slot_lag_bytes{subject="outbox"})`: "1"} {
		eventually(t, func() (bool, string) {
			body := s.get(t, "prometheus", "9090/tcp", "/api/v1/query?query="+url.QueryEscape(query))
			var response struct {
				Data struct{ Result []struct{ Value [2]any } } // timestamp and value
			}
			require.NoError(t, json.Unmarshal([]byte(body), &response))
			return len(response.Data.Result) == 1 && response.Data.Result[0].Value[1] == want, query + ": " + body
		})
	}
	require.Contains(t, s.get(t, "prometheus", "9090/tcp", "/api/v1/rules"), `"EbbActionNeeded"`)

	s.run(t, "docker compose --profile observability rm --force --stop "+services)
	s.up(t, "--scale consumers=1")
}

// testGoHandler follows the README of examples/ledger.
func (s *stack) testGoHandler(t *testing.T) {
	blocks := documentedBlocks(t, "examples/ledger/README.md", "Add it to the sample")
	export, start, _ := strings.Cut(blocks[0], "\n")
	oneCommandPerLine := strings.ReplaceAll(blocks[1], "\\\n", "")
	createOrder, showEntries, _ := strings.Cut(oneCommandPerLine, "\n")

	// addFiles sets the variable instead, because it also adds a file with the reaper's labels.
	require.Equal(t, "export COMPOSE_FILE=docker-compose.yml:examples/compose.yml", export)
	s.addFiles(t, "examples/compose.yml")
	s.run(t, start)

	s.quietSimulator(t)
	s.awaitActive(t, "ledger")
	var created struct{ ID json.Number }
	s.decode(t, strings.Replace(createOrder, "localhost:8080", s.url(t, "producer", "8080/tcp"), 1), &created)
	id := created.ID.String()
	entries := func() string {
		return s.exec(t, "ledger-db", "psql", "-X", "-U", "postgres", "-tAc",
			"SELECT amount, currency, canceled_at IS NOT NULL FROM accounting.entries WHERE document = 'order-"+id+"'")
	}
	s.awaitOrder(t, id, confirmed, "COMPLETED")
	require.Equal(t, "12.50|USD|f", entries())
	require.Contains(t, s.run(t, showEntries), "order-"+id+" ")

	s.cancelOrder(t, id)
	s.awaitOrder(t, id, canceled, "COMPENSATED")
	require.Equal(t, "12.50|USD|t", entries())
}

func (s *stack) testDown(t *testing.T) {
	s.run(t, "make compose-down")
	require.Empty(t, s.containers(t, "postgres"))
	s.run(t, "docker volume inspect "+s.project+"_postgres "+s.project+"_kafka")
}

// get waits until a GET request to a service returns 200, and returns the response body.
func (s *stack) get(t *testing.T, service, port, path string) string {
	t.Helper()
	var body []byte
	client := http.Client{Timeout: time.Minute}
	eventually(t, func() (bool, string) {
		resp, err := client.Get(s.url(t, service, port) + path)
		if err != nil {
			return false, err.Error()
		}
		defer resp.Body.Close()
		body, err = io.ReadAll(resp.Body)
		return err == nil && resp.StatusCode == http.StatusOK, fmt.Sprintf("GET %s%s: %s: %s", service, path, resp.Status, body)
	})
	return string(body)
}

// kafkaTool runs one of Kafka's command-line tools in a broker's container.
func (s *stack) kafkaTool(t *testing.T, broker, tool string, args ...string) string {
	t.Helper()
	return s.exec(t, broker, append([]string{"/opt/kafka/bin/" + tool + ".sh", "--bootstrap-server", "localhost:9092"}, args...)...)
}
