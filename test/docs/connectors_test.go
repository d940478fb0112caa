package docs

import (
	"encoding/json"
	"flag"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/producer/sample/postgres"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

// sampleConnector returns the options of the connector for sources/orders.yaml and the sample's real
// table.
func sampleConnector(t *testing.T) map[string]string {
	t.Helper()
	spec, err := sources.Parse("orders.yaml", []byte(read(t, "sources/orders.yaml")))
	require.NoError(t, err)
	layout, err := cdc.ReadLayout(t.Context(), testkit.Pool(t, testkit.DB(t, postgres.Migrate)), spec)
	require.NoError(t, err)
	t.Setenv("SAMPLE_DSN", "postgres://orders_cdc@postgres:5432/orders?sslmode=require")
	config, err := connector.Settings{}.ForSource(layout)
	require.NoError(t, err)
	return config.Render()
}

func TestSampleConnector_UsesEventRouter(t *testing.T) {
	require.Subset(t, sampleConnector(t), map[string]string{
		"database.dbname":        "orders",
		"slot.name":              "ebb_outbox_order",
		"transforms":             "outbox",
		"transforms.outbox.type": "io.debezium.transforms.outbox.EventRouter",
		"transforms.outbox.route.topic.replacement": "outbox.event.order",
		"value.converter": "io.debezium.converters.BinaryDataConverter", // passes the Avro bytes through
	})
}

var update = flag.Bool("update", false, "write debezium/connector.json")

func TestSampleConnector_MatchesFile(t *testing.T) {
	const file = "debezium/connector.json"
	want, err := json.MarshalIndent(struct {
		Name   string            `json:"name"`
		Config map[string]string `json:"config"`
	}{connector.Settings{}.NameOf("order"), sampleConnector(t)}, "", "  ")
	require.NoError(t, err)
	if *update {
		require.NoError(t, os.WriteFile("../../"+file, append(want, '\n'), 0o644))
	}
	require.JSONEq(t, string(want), read(t, file), "run go test ./test/docs -run SampleConnector -update to regenerate it")
}

// localConnector returns the options of a connector for a table in Ebb's database.
func localConnector(t *testing.T) map[string]string {
	t.Helper()
	spec, err := sources.Parse("booking.yaml", []byte("{aggregate: booking, outbox: {table: public.outbox}}"))
	require.NoError(t, err)
	config, err := connector.Settings{}.ForSource(cdc.Layout{Spec: spec})
	require.NoError(t, err)
	return config.Render()
}
