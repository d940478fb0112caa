package main

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/producer/sample/postgres"
	"github.com/ebbline/ebb/schemas"
)

const restateVersion = "1.8.1"

//go:embed restate.yml
var restateServices []byte

// startRestateBehindDebezium runs Restate on the PostgreSQL, Kafka and Debezium of the Compose stack, with the same
// connector. The events are JSON, so there is no registry.
func startRestateBehindDebezium(ctx context.Context, h *host, api string) (program, error) {
	s, err := startRestate(ctx, h, api, "kafka", "connect")
	if err != nil {
		return nil, err
	}
	topic := names.Default.Topic(schemas.AggregateOrder)
	if err := createTopic(ctx, h, topic); err != nil {
		return nil, err
	}
	if err := startConnector(ctx, h); err != nil {
		return nil, err
	}
	cluster := object{"name": "main", "properties": object{"bootstrap.servers": "kafka:9092"}}
	if err := h.register(ctx, "restate", "9070", "/kafka-clusters", cluster); err != nil {
		return nil, err
	}
	subscription := object{
		"source": "kafka://main/" + topic, "sink": "service://Order/Run", "options": object{"auto.offset.reset": "earliest"},
	}
	return s, h.register(ctx, "restate", "9070", "/subscriptions", subscription)
}

// startRestateCalledDirectly runs Restate without Kafka. The service still writes its outbox row, and then posts the event.
// A crash in between would lose the order, so a real service would also need a job that resends rows.
func startRestateCalledDirectly(ctx context.Context, h *host, api string) (program, error) {
	s, err := startRestate(ctx, h, api)
	if err != nil {
		return nil, err
	}
	ingress, err := h.docker(ctx, "compose", "port", "restate", "8080")
	return &directSample{restateSample: s, ingress: "http://" + ingress}, err
}

// startRestate runs PostgreSQL, Restate, the workflow and the given services of the Compose stack.
func startRestate(ctx context.Context, h *host, api string, services ...string) (*restateSample, error) {
	server, err := downloadRestate(ctx)
	if err != nil {
		return nil, err
	}
	benchmarkModule := version{tree: "."}
	if err := benchmarkModule.compile(ctx, "./workflow", filepath.Join(h.dir, "workflow")); err != nil {
		return nil, err
	}
	if err := h.copyFiles("docker-compose.yml", ".env", "deploy"); err != nil {
		return nil, err
	}
	if err := h.writeFile("restate.yml", restateServices); err != nil {
		return nil, err
	}
	h.env = append(h.env, "API_URL="+api, "RESTATE_SERVER="+server, fmt.Sprint("RESTATE_CONCURRENCY=", restateConcurrency(h.apiLatency)))
	if err := h.composeUp(ctx, []string{"restate.yml"}, append(services, "postgres", "restate", "workflow")...); err != nil {
		return nil, err
	}
	if err := h.register(ctx, "restate", "9070", "/deployments", object{"uri": "http://workflow:9080"}); err != nil {
		return nil, err
	}
	database, err := h.docker(ctx, "compose", "port", "postgres", "5432")
	if err != nil {
		return nil, err
	}
	if err := postgres.Migrate(ctx, "postgres://producer:producer@"+database+"/orders"); err != nil {
		return nil, err
	}
	h.db, err = h.openPool(ctx, "postgres://postgres:postgres@"+database+"/orders")
	if err != nil {
		return nil, err
	}
	return connectRestateSample(ctx, h)
}

// restateConcurrency returns how many invocations Restate runs at a time. With fast APIs, 64 use about 10% less CPU
// than its default does. With slow ones, they would limit its throughput.
func restateConcurrency(apiLatency time.Duration) int {
	if apiLatency <= defaultAPILatency {
		return 64
	}
	return 1000
}

// downloadRestate returns the absolute path of Restate's server. It keeps the binary from Restate's npm package in bin.
func downloadRestate(ctx context.Context) (string, error) {
	dir, err := filepath.Abs(filepath.Join(repository, "bin", "restate-"+restateVersion))
	if err != nil {
		return "", err
	}
	name := "@restatedev/restate-server-linux-arm64"
	if runtime.GOARCH == "amd64" {
		name = "@restatedev/restate-server-linux-x64"
	}
	server := filepath.Join(dir, "node_modules", name, "bin", "restate-server")
	if _, err := os.Stat(server); err == nil {
		return server, nil
	}
	install := exec.CommandContext(ctx, "npm", "install", "--prefix", dir, "--ignore-scripts", "--no-audit", name+"@"+restateVersion)
	if out, err := install.CombinedOutput(); err != nil {
		return "", fmt.Errorf("download Restate with npm: %w\n%s", err, out)
	}
	return server, nil
}

// createTopic creates a topic with as many partitions as those of the Compose stack.
func createTopic(ctx context.Context, h *host, topic string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(h.broker))
	if err != nil {
		return err
	}
	defer client.Close()
	_, err = kadm.NewClient(client).CreateTopic(ctx, 12, 1, nil, topic)
	return err
}

// startConnector starts the sample's connector. It creates the publication and the slot, as Ebb would.
func startConnector(ctx context.Context, h *host) error {
	text, err := os.ReadFile(filepath.Join(h.ebb.tree, "debezium", "connector.json"))
	if err != nil {
		return err
	}
	var connector struct {
		Name   string            `json:"name"`
		Config map[string]string `json:"config"`
	}
	if err := json.Unmarshal(text, &connector); err != nil {
		return fmt.Errorf("read the sample's connector: %w", err)
	}
	connector.Config["database.sslmode"] = "disable"
	publication := connector.Config["publication.name"]
	_, err = h.db.Exec(ctx, "CREATE PUBLICATION "+publication+" FOR TABLE orders.outbox WITH (publish = 'insert', publish_via_partition_root)")
	if err != nil {
		return fmt.Errorf("create the publication: %w", err)
	}
	_, err = h.db.Exec(ctx, "SELECT pg_create_logical_replication_slot($1, 'pgoutput')", connector.Config["slot.name"])
	if err != nil {
		return fmt.Errorf("create the slot: %w", err)
	}
	return h.register(ctx, "connect", "8083", "/connectors", connector)
}

// object is a JSON object.
type object = map[string]any

// register posts a value to a Compose service that may still be starting, until the service accepts it.
func (h *host) register(ctx context.Context, service, port, path string, value any) error {
	address, err := h.docker(ctx, "compose", "port", service, port)
	if err != nil {
		return err
	}
	var refusal error
	err = until(ctx, "accepted requests", func() bool {
		refusal = postJSON(ctx, "http://"+address+path, value)
		return refusal == nil
	})
	if err != nil {
		return fmt.Errorf("%w: %w", err, refusal)
	}
	return nil
}

// postClient keeps a connection for each order in flight.
var postClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: ordersInFlight}}

func postJSON(ctx context.Context, url string, value any) error {
	body, err := json.Marshal(value)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := postClient.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	reason, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s: %s: %s", url, resp.Status, reason)
	}
	return err
}
