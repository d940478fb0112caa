//go:build containers

package contract

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/sources"
)

// sourceOf returns the scenario for a source file.
func sourceOf(t *testing.T, file, ddl string, actions []action) source {
	t.Helper()
	spec, err := sources.Parse("source.yaml", []byte(file))
	require.NoError(t, err)
	config, err := connector.Config{Slot: "source"}.ForSource(spec)
	require.NoError(t, err)
	return source{config: config, file: file, ddl: ddl, topics: []string{spec.Aggregate}, actions: actions}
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
