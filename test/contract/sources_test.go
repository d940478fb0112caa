//go:build containers

package contract

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/producer/outbox"
)

// ownSlot is the slot of Ebb's own outbox, with which the names of the sources' slots begin.
const ownSlot = "source"

// sourceOf returns the scenario for a source file, and creates its table.
func sourceOf(t *testing.T, file, ddl string, actions []action) source {
	t.Helper()
	spec, err := sources.Parse("source.yaml", []byte(file))
	require.NoError(t, err)
	dsn, err := containers.dsn(t.Context(), admin)
	require.NoError(t, err)
	conn := connect(t, dsn)
	_, err = conn.Exec(t.Context(), ddl+"; GRANT SELECT ON "+spec.Outbox.Identifier()+" TO "+cdcUser)
	require.NoError(t, err)
	layout, err := cdc.ReadLayout(t.Context(), conn, spec)
	require.NoError(t, err)
	config, err := connector.Settings{Slot: ownSlot}.ForSource(layout)
	require.NoError(t, err)
	return source{config: config, file: file, topics: []string{spec.Aggregate}, actions: actions}
}

// standardTable returns the SQL that creates the table of package outbox in a schema.
func standardTable(schema string) string {
	return outbox.Table{Schema: schema, Name: "outbox"}.DDL() + "GRANT USAGE ON SCHEMA " + schema + " TO PUBLIC"
}

// orderSource returns the scenario for a table like the sample's, and creates it as shop.outbox.
func orderSource(t *testing.T) source {
	t.Helper()
	const file = `
aggregate: order
outbox: { table: shop.outbox }
fields: { version: version, traceparent: traceparent }`
	return sourceOf(t, file, standardTable("shop"), orderActions())
}

// The table is partitioned, and shared with aggregate types that must not reach other topics.
func TestRelay_MatchesEventRouterOnStandardTable(t *testing.T) {
	const file = `
aggregate: parcel
aggregate_value: Shipment
outbox: { table: depot.outbox }
fields: { aggregate: aggregatetype, version: version, traceparent: traceparent, time: created_at }`
	ddl := standardTable("depot")
	const insert = "INSERT INTO depot.outbox VALUES "
	src := sourceOf(t, file, ddl, []action{
		{"a full row", []string{insert + `('{1}', 'Shipment', 'Größe', 'Sent', '\x000000000702ff', 9007199254740993, 2, '00-ab-cd-01',
			'2026-01-31 09:00:00.12+02')`}, []int{1}},
		{"no trace and an empty payload", []string{insert + "('{1}', 'shipment', '7', 'Sent', '', 0, 1)"}, []int{1}},
		{"another aggregate type", []string{insert + "('{1}', 'invoice', '7', 'Paid', 'p', 1, 1)"}, []int{1}},
		{"one of Ebb's aggregate types", []string{insert + "('{1}', 'saga', '7', 'Paid', 'p', 1, 1)"}, []int{1}},
	})
	options := src.config.Render()
	require.Equal(t, "io.debezium.transforms.outbox.EventRouter", options["transforms.outbox.type"])
	compare(t, src)
}

// Covers quoted names, column defaults, a column that is used twice, and types that need conversion.
func TestRelay_MatchesDebeziumOnMappedColumns(t *testing.T) {
	const file = `
aggregate: stay
outbox: { table: Hotel.Outbox Events }
fields: { id: EventId, key: stay.no, type: "Meta:$.type", aggregate: "Meta:$.aggregate", version: "v:1", payload: Body, time: at }`
	const ddl = `CREATE SCHEMA "Hotel"; GRANT USAGE ON SCHEMA "Hotel" TO PUBLIC;
		CREATE TABLE "Hotel"."Outbox Events" ("EventId" uuid, "stay.no" numeric(20) DEFAULT 5, "Meta" jsonb DEFAULT '{}', "v:1" smallint,
			"Body" text DEFAULT 'default', at timestamp, unused point)`
	const insert = `INSERT INTO "Hotel"."Outbox Events" VALUES `
	compare(t, sourceOf(t, file, ddl, []action{
		{"a full row", []string{insert + `('{1}', 18446744073709551617, '{"type": "Größe"}', 1, '{"a": 1.50}', '2026-01-31 09:00:00.123456')`},
			[]int{1}},
		{"nulls in columns with defaults", []string{insert + "('{1}', NULL, NULL, NULL, NULL, NULL)"}, []int{1}},
		{"a message of the service", []string{"SELECT pg_logical_emit_message(true, 'audit', 'x');" + insert + "('{1}', 7)"}, []int{1}},
	}))
}

// The table has no text column, no aggregate type and no event type, so EventRouter could not route it.
func TestRelay_MatchesDebeziumOnMinimalTable(t *testing.T) {
	const file = `
aggregate: meter
outbox: { table: public.readings }
fields: { key: meter, type: { const: Read }, payload: data, time: at }`
	const ddl = "CREATE TABLE public.readings (id uuid, meter bigint, data bytea, at timestamptz)"
	compare(t, sourceOf(t, file, ddl, []action{
		{"microseconds", []string{`INSERT INTO readings VALUES ('{1}', 9007199254740993, '\x00ff', '2026-01-31 09:00:00.12+02')`}, []int{1}},
		{"whole seconds", []string{`INSERT INTO readings VALUES ('{1}', 1, '', '2026-01-31 09:00:00Z')`}, []int{1}},
	}))
}
