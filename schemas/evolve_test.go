package schemas_test

import (
	"flag"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	twmb "github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"
	"pgregory.net/rapid"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/schemas"
)

const (
	fieldA   = `{"name":"a","type":"string"}`
	optional = `{"name":"b","type":["null","string"],"default":null}`
)

func enum(rest string) string {
	return record(`{"name":"e","type":{"type":"enum","name":"E",` + rest + `}}`)
}

func typed(avro string) string { return record(`{"name":"a","type":` + avro + `}`) }

func long(logical string) string { return typed(`{"type":"long","logicalType":"` + logical + `"}`) }

// pair describes a schema change.
type pair struct {
	name        string
	old, new    string
	reason      string // expected error substring; empty if allowed
	avro        bool   // Avro resolution allows it in both directions
	explanation string // why the change is allowed or rejected
}

// evolutions lists allowed and rejected schema changes.
var evolutions = []pair{
	{"doc changed", record(fieldA), record(`{"name":"a","type":"string","doc":"x"}`), "", true, "registries still store it as a new version"},
	{"field with default added", record(fieldA), record(fieldA + "," + optional), "", true, "old readers skip it, new ones use the default"},
	{
		"default added to a field", record(fieldA), record(`{"name":"a","type":"string","default":""}`),
		"", true, "not used: every version writes the field",
	},
	{"field moved", record(fieldA + "," + optional), record(optional + "," + fieldA), "", true, "fields are matched by name"},
	{
		"symbol added, with a default symbol", enum(`"symbols":["NEW","PAID"],"default":"NEW"`),
		enum(`"symbols":["NEW","PAID","REFUNDED"],"default":"NEW"`), "", true, "old readers use the default symbol, as the schema defines",
	},
	{"uuid to string", typed(`{"type":"string","logicalType":"uuid"}`), typed(`"string"`), "", true, "both are strings"},

	{
		"field without default added", record(fieldA), record(fieldA + `,{"name":"b","type":"string"}`),
		"b: reader field has no default", false, "old data does not have it",
	},
	{
		"required field dropped", record(fieldA + `,{"name":"b","type":"string"}`), record(fieldA),
		"b: reader field has no default", false, "old readers need it",
	},
	{
		"optional field dropped", record(fieldA + "," + optional), record(fieldA), "removed or renamed", true,
		"old readers would mistake the default for a value; keep the field and deprecate it in its doc",
	},
	{
		"field renamed without alias", record(fieldA), record(`{"name":"b","type":"string"}`),
		"reader field has no default", false, "old readers need the old name",
	},
	{
		"optional field renamed without alias", record(optional), record(`{"name":"c","type":["null","string"],"default":null}`),
		"removed or renamed", true, "each version would read its default instead of the other's value",
	},
	{
		"field renamed with alias", record(fieldA), record(`{"name":"b","type":"string","aliases":["a"]}`),
		"reader field has no default", false, "old readers do not know the alias",
	},
	{
		"optional field renamed with alias", record(optional), record(`{"name":"c","type":["null","string"],"default":null,"aliases":["b"]}`),
		"renamed to c", true, "old readers do not know the alias and would use their default",
	},
	{"record renamed", record(fieldA), strings.Replace(record(fieldA), `"R"`, `"S"`, 1), "names do not match", false, "different type"},
	{
		"namespace changed", record(fieldA), strings.Replace(record(fieldA), `"t"`, `"u"`, 1),
		"renamed from t.R", true, "records are identified by full name",
	},
	{
		"symbol added", enum(`"symbols":["NEW","PAID"]`), enum(`"symbols":["NEW","PAID","REFUNDED"]`), `"REFUNDED" not in reader`,
		false, "old readers fail on the new symbol, often long after the release",
	},
	{"symbol dropped", enum(`"symbols":["NEW","PAID"]`), enum(`"symbols":["NEW"]`), `"PAID" not in reader`, false, "old data contains it"},
	{
		"symbol dropped, with a default symbol", enum(`"symbols":["NEW","PAID"],"default":"NEW"`), enum(`"symbols":["NEW"],"default":"NEW"`),
		"PAID was removed", true, "old data would be read as the default symbol",
	},
	{
		"default symbol changed", enum(`"symbols":["NEW","PAID"],"default":"NEW"`), enum(`"symbols":["NEW","PAID"],"default":"PAID"`),
		"default symbol changed", true, "an unknown symbol would decode differently",
	},
	{"int to long", typed(`"int"`), typed(`"long"`), "int", false, "values may overflow in old readers"},
	{"long to int", typed(`"long"`), typed(`"int"`), "long", false, "old data does not fit"},
	{"long to double", typed(`"long"`), typed(`"double"`), "double", false, "loses precision"},
	{"string to bytes", typed(`"string"`), typed(`"bytes"`), "base64", true, "text would become base64 in JSON"},
	{"null allowed", typed(`"string"`), typed(`["null","string"]`), "null", false, "old readers cannot read null"},
	{"null forbidden", typed(`["null","string"]`), typed(`"string"`), "null", false, "old data contains null"},
	{"branch added", typed(`["null","string"]`), typed(`["null","string","long"]`), "branch", false, "old readers cannot read the new branch"},
	{
		"branches reordered", typed(`["null","string"]`), typed(`["string","null"]`), "were reordered",
		true, "a field's default must match the first branch",
	},
	{
		"numeric branches reordered", typed(`["float","double"]`), typed(`["double","float"]`), "were reordered",
		true, "a number may resolve to a different branch and lose precision",
	},
	{
		"default changed", record(`{"name":"a","type":"int","default":1}`), record(`{"name":"a","type":"int","default":2}`),
		"default changed", true, "data without the field would decode differently",
	},
	{
		"default removed", record(`{"name":"a","type":"int","default":1}`), record(`{"name":"a","type":"int"}`),
		"default changed", true, "data without the field could not be read",
	},
	{"scale changed", decimal(2), decimal(3), "precision or scale", false, "12.34 would become 1.234"},
	{
		"precision changed", decimal(2), strings.Replace(decimal(2), `:9`, `:12`, 1), "precision or scale",
		false, "Avro requires equal precision; old readers reject more digits",
	},
	{"decimal to bytes", decimal(2), typed(`"bytes"`), "logical type changed", true, "an amount would become base64"},
	{"decimal to text", decimal(2), typed(`"string"`), "logical type changed", true, "an amount would become unreadable text"},
	{
		"microseconds to milliseconds", long("timestamp-micros"), long("timestamp-millis"),
		"logical type changed", true, "times would be off by a factor of 1000",
	},
	{
		"instant to local time", long("timestamp-micros"), long("local-timestamp-micros"),
		"logical type changed", true, "times would be off by a time zone",
	},
	{"instant to number", long("timestamp-micros"), typed(`"long"`), "logical type changed", true, "a time would become a number in JSON"},
	{
		"amount to plain decimal", decimal(2), strings.Replace(decimal(2), `"scale"`, `"ebb.money":false,"scale"`, 1),
		"ebb.money", true, "12.30 would become 12.3000",
	},
	{
		"fixed size changed", typed(`{"type":"fixed","name":"F","size":4}`), typed(`{"type":"fixed","name":"F","size":5}`),
		"size", false, "subsequent bytes would be misread",
	},
	{"array to map", typed(`{"type":"array","items":"int"}`), typed(`{"type":"map","values":"int"}`), "array", false, "different type"},
	{
		"null default as a string", record(fieldA), record(fieldA + `,{"name":"b","type":["string","null"],"default":"null"}`),
		`the string "null"`, true, "the default is a string instead of null",
	},
}

// Unsafe changes are rejected even if Avro's resolution rules allow them.
func TestEvolutions(t *testing.T) {
	t.Parallel()
	for _, p := range evolutions {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			err := schemas.CheckReleases("s", []schemas.Release{{Version: 1, Schema: p.old}}, p.new)
			if p.reason == "" {
				var unreleased *schemas.UnreleasedError
				require.ErrorAs(t, err, &unreleased, p.explanation)
				require.Equal(t, 2, unreleased.Version)
				roundTrips(t, p.old, p.new)
				roundTrips(t, p.new, p.old)
			} else {
				var conflict *schemas.IncompatibleError
				require.ErrorAs(t, err, &conflict, p.explanation)
				require.ErrorContains(t, err, p.reason)
			}
			require.Equal(t, p.avro, avroAllows(p.old, p.new), "resolution rules")
		})
	}
}

func avroAllows(before, after string) bool {
	o := twmb.MustParse(before)
	n := twmb.MustParse(after)
	return twmb.CheckCompatibility(o, n) == nil && twmb.CheckCompatibility(n, o) == nil
}

// roundTrips cross-checks the compatibility checker by decoding random writer values with the
// reader schema.
func roundTrips(t *testing.T, writer, reader string) {
	t.Helper()
	w := twmb.MustParse(writer)
	resolved, err := twmb.Resolve(w, twmb.MustParse(reader))
	require.NoError(t, err)
	rapid.Check(t, func(t *rapid.T) {
		body, err := w.AppendEncode(nil, randomValue(t, w.Root(), "v"))
		require.NoError(t, err)
		var got any
		rest, err := resolved.Decode(body, &got)
		require.NoError(t, err)
		require.Empty(t, rest)
	})
}

var update = flag.Bool("update", false, "regenerate the released schemas")

func TestReleased(t *testing.T) {
	t.Parallel()
	if *update {
		written, err := schemas.WriteReleases("released")
		require.NoError(t, err)
		t.Log("released", written)
		return
	}
	require.NoError(t, schemas.CheckReleased())
	for _, m := range schemas.AllEvents().Messages() {
		all := schemas.Releases(m.Subject(names.Default))
		require.LessOrEqual(t, len(all), schemas.Version, "a schema change requires a new version")
		for i, later := range all {
			for _, earlier := range all[:i] {
				require.NoError(t, schemas.Evolves(earlier.Schema, later.Schema))
			}
		}
	}
	require.Empty(t, schemas.Releases("nope"))
}

// An unreleased schema change fails the check with an error that names the command to run.
func TestCheckReleases_RequiresRelease(t *testing.T) {
	t.Parallel()
	m := message(t, "OrderCreated")
	released := schemas.Releases(m.Subject(names.Default))
	changed := strings.Replace(m.Schema, `"doc": "Order number`, `"doc": "The order number`, 1)
	require.NotEqual(t, m.Schema, changed)
	err := schemas.CheckReleases(m.Subject(names.Default), released, changed)
	require.ErrorContains(t, err, "go test ./schemas -run Released -update")
	require.ErrorContains(t, err, "schemas/released/outbox.event.order-ebb.OrderCreated/v2.avsc")
	require.NoError(t, schemas.CheckReleases(m.Subject(names.Default), released, strings.ReplaceAll(m.Schema, "\n", "\n ")),
		"whitespace is not a change")
	require.Error(t, schemas.CheckReleases(m.Subject(names.Default), nil, m.Schema))
}

// Every release is checked, not only the latest, so that a removed name cannot be reused with a
// different meaning.
func TestCheckReleases_ComparesAllVersions(t *testing.T) {
	t.Parallel()
	all := []schemas.Release{{Version: 1, Schema: record(fieldA + "," + optional)}, {Version: 2, Schema: record(fieldA)}}
	err := schemas.CheckReleases("s", all, record(fieldA+`,{"name":"b","type":["null","long"],"default":null}`))
	var conflict *schemas.IncompatibleError
	require.ErrorAs(t, err, &conflict)
	require.Equal(t, 1, conflict.Version)
}

func TestWriteReleases(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	written, err := schemas.WriteReleases(dir)
	require.NoError(t, err)
	require.Len(t, written, len(schemas.AllEvents().Messages()))
	written, err = schemas.WriteReleases(dir)
	require.NoError(t, err)
	require.Empty(t, written, "the update is idempotent")

	m := message(t, "OrderCreated")
	first := filepath.Join(dir, m.Subject(names.Default), "v1.avsc")
	text, err := os.ReadFile(first)
	require.NoError(t, err)
	require.Equal(t, m.Schema, string(text))

	older := strings.Replace(m.Schema, `"doc": "Order number`, `"doc": "The order number`, 1)
	require.NoError(t, os.WriteFile(first, []byte(older), 0o600))
	written, err = schemas.WriteReleases(dir)
	require.NoError(t, err)
	require.Equal(t, []string{filepath.Join(dir, m.Subject(names.Default), "v2.avsc")}, written)

	other := message(t, "SagaParked")
	require.NoError(t, os.WriteFile(filepath.Join(dir, m.Subject(names.Default), "v1.avsc"), []byte(other.Schema), 0o600))
	require.NoError(t, os.Remove(filepath.Join(dir, other.Subject(names.Default), "v1.avsc")))
	written, err = schemas.WriteReleases(dir)
	var conflict *schemas.IncompatibleError
	require.ErrorAs(t, err, &conflict)
	require.Empty(t, written, "nothing is written if there is a conflict")

	require.NoError(t, os.Remove(filepath.Join(dir, m.Subject(names.Default), "v1.avsc")))
	_, err = schemas.WriteReleases(dir)
	require.ErrorContains(t, err, "v1.avsc to v1.avsc", "gap in version numbers")
	_, err = schemas.WriteReleases(filepath.Join(dir, "nowhere"))
	require.Error(t, err)
}

// A writer schema with different semantics is rejected with its ID rather than misread, so 12.34
// stays 12.34 and milliseconds never become microseconds.
func TestDecodeMessage_RejectsChangedSemantics(t *testing.T) {
	t.Parallel()
	m := message(t, "OrderCreated")
	for i, c := range []struct{ name, from, to, reason string }{
		{"scale", `"scale": 4`, `"scale": 3`, "precision or scale"},
		{"unit", "timestamp-micros", "timestamp-millis", "logical type changed"},
		{"amount without logical type", `"logicalType": "decimal",`, ``, "logical type changed"},
		{"text as bytes", `"name": "shippingType",
      "type": "string"`, `"name": "shippingType",
      "type": "bytes"`, "base64"},
		{"field missing", `"name": "currency"`, `"name": "coin"`, "missing"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			codec, registry := newCodec(t)
			foreign := strings.Replace(m.Schema, c.from, c.to, 1)
			require.NotEqual(t, m.Schema, foreign)
			id := 600 + i
			registry.seed(t, id, foreign)
			w := twmb.MustParse(foreign)
			value := map[string]any{"orderId": int64(1), "customerId": "c", "shippingType": "x", "createdAt": at.UnixMilli()}
			value["totalAmount"] = rat(t, "12.34")
			value["currency"] = "USD"
			value["coin"] = "USD"
			if c.name == "amount without logical type" {
				value["totalAmount"] = []byte{1}
			}
			if c.name == "text as bytes" {
				value["shippingType"] = []byte("x")
			}
			body, err := w.AppendEncode(nil, value)
			require.NoError(t, err)
			_, err = codec.DecodeMessage(t.Context(), wire(id, body))
			var decode *schemas.DecodeError
			require.ErrorAs(t, err, &decode)
			require.Equal(t, schemas.ReasonIncompatible, decode.Reason)
			require.Equal(t, id, decode.SchemaID)
			require.ErrorContains(t, err, c.reason)

			got, err := codec.Decode(t.Context(), wire(id, body)) // uses the writer's schema
			require.NoError(t, err)
			if c.name == "scale" {
				require.Contains(t, string(got.JSON), `"totalAmount":12.34,`)
			}
		})
	}
}

// Decode uses the writer's schema, so it preserves enum symbols that a reader does not know.
func TestDecode_PreservesUnknownSymbol(t *testing.T) {
	t.Parallel()
	codec, registry := newCodec(t)
	registry.seed(t, 620, enum(`"symbols":["NEW","PAID","REFUNDED"],"default":"NEW"`))
	got, err := codec.Decode(t.Context(), wire(620, []byte{4}))
	require.NoError(t, err)
	require.JSONEq(t, `{"e":"REFUNDED"}`, string(got.JSON))
	_, err = codec.Decode(t.Context(), wire(620, []byte{6}))
	var decode *schemas.DecodeError
	require.ErrorAs(t, err, &decode)
	require.Equal(t, 620, decode.SchemaID)
}

func TestCheck_DetectsRegistryConflicts(t *testing.T) {
	t.Parallel()
	registry := newRegistry(t)
	c := newClient(t, registry.url)
	require.NoError(t, c.Check(t.Context()), "an empty registry has no conflict")
	_, err := c.Register(t.Context())
	require.NoError(t, err)
	require.NoError(t, c.Check(t.Context()))

	m := message(t, "OrderCreated")
	other := strings.Replace(m.Schema, `"scale": 4`, `"scale": 3`, 1)
	registry.register(t, m.Subject(names.Default), sr.Schema{Schema: other})
	var conflict *schemas.IncompatibleError
	require.ErrorAs(t, c.Check(t.Context()), &conflict)
	require.Equal(t, m.Subject(names.Default), conflict.Subject)
	require.Equal(t, 2, conflict.Version)

	registry.failWith(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	var unavailable *schemas.UnavailableError
	require.ErrorAs(t, c.Check(t.Context()), &unavailable)
}
