package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// startJSONOffice starts a ticket office without a registry. Only its first migration is told the format.
func startJSONOffice(t *testing.T) *ticketOffice {
	t.Helper()
	return startTicketOfficeOn(t, []string{harness.StartBroker(t)}, "--event-format=json")
}

// awaitOutcome waits until the webhook has received an outcome with the given state.
func (o *ticketOffice) awaitOutcome(t *testing.T, state string) {
	t.Helper()
	testkit.Eventually(t, func() (bool, string) {
		_, received := o.outcomes.Load(state)
		return received, "the webhook has no outcome " + state
	})
}

func (o *ticketOffice) eventFormat(t *testing.T) string {
	t.Helper()
	format, err := sagastore.ReadEventFormat(t.Context(), o.cluster.Connect("ebb"))
	require.NoError(t, err)
	return string(format)
}

func (o *ticketOffice) awaitCleanStatus() string {
	return o.ebb.AwaitCLI(func(_ string, code int) bool { return code == 0 }, "status")
}

func TestJSONEvents_NeedNoRegistry(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	o := startJSONOffice(t)
	o.startHandler(t)
	o.writeAndAwait(t, "sold", "add reserve")
	o.awaitOutcome(t, "COMPLETED")
	o.ebb.Run(0, "saga", "cancel", "ticket/1", "--reason", "the show is canceled", "--yes")
	o.awaitEffects(t, "add reserve release remove")
	o.awaitOutcome(t, "COMPENSATED")
	require.NotContains(t, o.awaitCleanStatus(), "registry")

	db := o.cluster.Connect("ebb")
	var types []string
	const query = `SELECT array_agg(DISTINCT convert_from(payload, 'UTF8')::jsonb ->> 'type') FROM ebb.outbox WHERE aggregatetype <> 'ebb-journal'`
	require.NoError(t, db.QueryRow(t.Context(), query).Scan(&types))
	require.Subset(t, types, []string{"StepSucceeded", "StepUndone", "SagaCompleted", "SagaCompensated"})

	var admitsEarlierBuilds bool
	require.NoError(t, db.QueryRow(t.Context(), "SELECT '0.3' = ANY (ebb.supported_releases())").Scan(&admitsEarlierBuilds))
	require.False(t, admitsEarlierBuilds)

	require.Contains(t, o.ebb.Run(0, "admin", "migrate"), "events are JSON")
	require.Contains(t, o.ebb.With("EBB_EVENT_FORMAT=avro").Run(harness.ExitUsage, "admin", "migrate"), "cannot change to Avro")
	require.Equal(t, "json", o.eventFormat(t))
}

func TestJSONEvents_SurviveLossOfDatabase(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	o := startJSONOffice(t)
	o.cluster.Exec("ebb", "CREATE DATABASE avro")
	stopHandler := o.startStoppableHandler(t)
	o.writeAndAwait(t, "sold", "add reserve")
	o.awaitOutcome(t, "COMPLETED")
	stopHandler()
	o.services.Stop()
	o.cluster.Drop("ebb")
	o.cluster.Exec("tickets", "CREATE DATABASE ebb")
	owner := testkit.TakeoverAddress(t, o.ebb.Run(harness.ExitRejected, "recover"))

	migratedAsAvro := o.ebb.With("EBB_DSN=" + o.cluster.DSN("avro"))
	migratedAsAvro.Run(0, "admin", "migrate", "--brokers=", "--slot=avro")
	require.Contains(t, migratedAsAvro.Run(harness.ExitRejected, "recover", "--takeover", owner), "that owns Kafka writes JSON")
	require.Contains(t, o.ebb.Run(harness.ExitUsage, "recover", "--takeover", owner, "--event-format=avro"), "cannot change to Avro")
	require.Contains(t, o.ebb.Run(harness.ExitFailed, "recover", "--takeover", owner, "--dry-run"), "--event-format json")

	o.ebb.Run(0, "recover", "--takeover", owner, "--reason", "no backup")
	require.Equal(t, "json", o.eventFormat(t))
	o.services.Launch()
	o.startHandler(t)
	o.awaitCleanStatus()
	require.Contains(t, o.ebb.Run(0, "why", "1"), "Completed. 2 steps succeeded.")
	o.awaitEffects(t, "add reserve")
}

func TestJSONEvents_AddRegistryForAvroSource(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	o := startJSONOffice(t)
	registry := harness.StartRegistry(t)
	stopHandler := o.startStoppableHandler(t)
	o.writeAvroSale(t, registry)
	o.ebb.AwaitCLI(func(out string, _ int) bool { return strings.Contains(out, "EBB_REGISTRY_URL") }, "status")
	require.Empty(t, o.ledger.Effects("1"))

	stopHandler()
	o.restart(registry)
	o.config.RegistryURLs = []string{settingValue(registry)}
	o.startHandler(t)
	o.awaitEffects(t, "add reserve")
	o.awaitOutcome(t, "COMPLETED")
	o.awaitCleanStatus()

	o.ebb.With(registry).Run(0, "admin", "migrate")
	subjects, err := registryClient(t, registry).Subjects(t.Context())
	require.NoError(t, err)
	require.Equal(t, []string{"sold"}, subjects, "Ebb registers no schemas")
}

func TestAvroEvents_RestartWhileRegistryIsDown(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	registry := harness.StartRegistry(t)
	proxy := testkit.NewProxy(t)
	proxy.SetTarget(settingValue(registry))
	o := startTicketOfficeOn(t, []string{harness.StartBroker(t), "EBB_REGISTRY_URL=" + proxy.URL})
	stopHandler := o.startStoppableHandler(t)
	sale := o.writeAvroSale(t, registry)
	o.awaitEffects(t, "add reserve")
	stopHandler()

	proxy.Fail(http.StatusServiceUnavailable)
	o.ebb.Run(0, "admin", "migrate")
	o.ebb.Run(0, "apply")
	o.restart()
	o.startHandler(t)
	o.ebb.Run(0, "saga", "cancel", "ticket/1", "--reason", "the show is canceled", "--yes")
	o.awaitEffects(t, "add reserve release remove")
	o.awaitOutcome(t, "COMPENSATED")
	o.writeSale(t, "2", sale)
	testkit.Eventually(t, func() (bool, string) { return len(o.ledger.Effects("2")) > 0, "ticket 2 has no effects" })
	require.Contains(t, o.ebb.Run(harness.ExitFailed, "status"), "Schema registry unreachable")

	withoutRegistry := o.ebb.With("EBB_REGISTRY_URL=")
	for _, service := range []string{"compensator", "monitor"} {
		require.Contains(t, withoutRegistry.Run(harness.ExitUsage, "run", service, "--ops=127.0.0.1:0"), "set EBB_REGISTRY_URL")
	}
	require.Contains(t, o.ebb.With(harness.JSONEvents).Run(harness.ExitUsage, "admin", "migrate"), "cannot change to JSON")
	require.Equal(t, "avro", o.eventFormat(t))
}

// restart stops all services, and starts them with additional settings.
func (o *ticketOffice) restart(env ...string) {
	o.services.Stop()
	for _, p := range o.services {
		p.Launch(env...)
	}
	o.services.AwaitReady()
}

// writeAvroSale registers a schema, and writes the sale of ticket 1 with it. It returns the payload.
func (o *ticketOffice) writeAvroSale(t *testing.T, registry string) []byte {
	t.Helper()
	const schema = `{"type":"record","name":"Sold","fields":[{"name":"id","type":"string"}]}`
	created, err := registryClient(t, registry).CreateSchema(t.Context(), "sold", sr.Schema{Schema: schema})
	require.NoError(t, err)
	o.cluster.Exec("tickets", "ALTER TABLE outbox ALTER payload TYPE bytea USING ''")
	payload := framed(created.ID, []byte("\x021"))
	o.writeSale(t, "1", payload)
	return payload
}

func (o *ticketOffice) writeSale(t *testing.T, ticket string, payload []byte) {
	t.Helper()
	o.cluster.Exec("tickets", fmt.Sprintf(`INSERT INTO outbox (ticket, type, payload) VALUES ('%s', 'sold', '\x%x')`, ticket, payload))
}

func (o *ticketOffice) recordOutcome(r fakeapi.Request) fakeapi.Response {
	var outcome struct{ State string }
	if err := json.Unmarshal([]byte(r.Body), &outcome); err != nil {
		return fakeapi.Response{Status: http.StatusBadRequest}
	}
	o.outcomes.Store(outcome.State, true)
	return fakeapi.Response{}
}

func registryClient(t *testing.T, setting string) *sr.Client {
	t.Helper()
	client, err := sr.NewClient(sr.URLs(settingValue(setting)))
	require.NoError(t, err)
	return client
}

// settingValue returns the value of NAME=value.
func settingValue(setting string) string {
	_, value, _ := strings.Cut(setting, "=")
	return value
}
