package mapping_test

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/ops/mapping"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

func TestMain(m *testing.M) { testkit.Main(m) }

func newDatabase(t *testing.T) mapping.Config {
	t.Helper()
	dsn := testkit.DB(t)
	env := testkit.Env(testkit.Pool(t, dsn))
	env.DSN = dsn
	return mapping.Config{Env: env}
}

func exec(t *testing.T, cfg mapping.Config, sql string, args ...any) {
	t.Helper()
	_, err := cfg.Pool.Exec(t.Context(), sql, args...)
	require.NoError(t, err)
}

func parse(t *testing.T, text string) *sources.Spec {
	t.Helper()
	spec, err := sources.Parse("purchase.yaml", []byte(text))
	require.NoError(t, err)
	return spec
}

// describe formats the rows of a report as "ID key type result".
func describe(report *mapping.Report) (out []string) {
	for _, r := range report.Rows {
		out = append(out, fmt.Sprintf("%s %s %s %s", r.EventID, r.Key, r.EventType, r.Result))
	}
	return out
}

func TestPreview_JudgesRows(t *testing.T) {
	t.Parallel()
	cfg := newDatabase(t)
	exec(t, cfg, "CREATE TABLE outbox (id int, aggregateid text, type text, payload bytea, kind text)")
	const (
		body     = `'{"ref":"r1","card":"secret"}'`
		placed   = "(1, 'a', 'placed', " + body + ", 'purchase')"
		again    = "(3, 'a', 'placed', " + body + ", 'purchase')"
		canceled = "(2, 'a', 'canceled', NULL, 'purchase')"
		empty    = "(2, 'a', 'canceled', '{}', 'purchase')"
		viewed   = "(4, NULL, 'viewed', 'secret', 'invoice')"
		pickled  = `(1, 'a', 'placed', '\x80049506000000000000007d942e', 'purchase')`
		roles    = "created_by: placed\ncanceled_by: canceled\n"
		garbled  = "fields.payload (payload): cannot decode payload: neither Avro wire format nor a JSON object"
	)
	for name, c := range map[string]struct{ keys, outbox, rows, err, warning string }{
		"match":       {keys: roles + "customer: $.ref", rows: placed + "," + canceled},
		"empty table": {keys: "fields: {key: $.none}"},
		"wrong key": {
			keys: "fields: {key: $.none}", rows: placed,
			err: "matches 0 of 1 recent rows of table public.outbox: fields.key ($.none): the path selects no string or number",
		},
		"wrong ID":               {keys: "fields: {id: $.none}", rows: placed, err: "fields.id ($.none)"},
		"wrong type":             {keys: "fields: {type: 'kind:$.none'}", rows: placed, err: "fields.type (kind:$.none)"},
		"wrong aggregate":        {keys: "fields: {aggregate: $.none}", rows: placed, err: "fields.aggregate ($.none)"},
		"wrong version":          {keys: "fields: {version: kind}", rows: placed, err: "fields.version (kind)"},
		"wrong time":             {keys: "fields: {time: $.card}", rows: placed, err: "fields.time ($.card)"},
		"payload is not JSON":    {keys: "fields: {payload: 'payload:$.card'}", rows: placed, err: "fields.payload (payload:$.card)"},
		"pickle":                 {rows: pickled, err: garbled},
		"pickle with a key path": {keys: "fields: {key: $.ref}", rows: pickled, err: garbled},
		"protobuf":               {rows: `(1, 'a', 'placed', '\x0a02723110f001')`, err: garbled},
		"only a cancel needs no payload": {
			keys: roles + "fields: {payload: 'payload:$.none'}", rows: placed + ", (2, 'a', 'canceled', '{}', NULL)",
			err: "fields.payload (payload:$.none): the value is missing",
		},
		"Avro without a registry": {rows: `(1, 'a', 'placed', '\x000000000702')`, warning: "no registry is configured"},
		"deleted rows":            {outbox: ", rows: deleted", rows: pickled, warning: garbled},
		"some rows match":         {rows: placed + "," + viewed, warning: "list those under ignore: viewed"},
		"ignored type":            {keys: "ignore: view*", rows: placed + "," + viewed},
		"only ignored types":      {keys: "ignore: viewed", rows: viewed, warning: "skips all recent rows"},
		"other aggregate":         {keys: "fields: {aggregate: kind}", rows: placed + "," + viewed},
		"only other aggregates":   {keys: "fields: {aggregate: kind}", rows: viewed, warning: "aggregate type purchase (found invoice)"},
		"misspelled create":       {keys: "created_by: Placed", rows: placed, warning: "created_by lists Placed, which no recent row has"},
		"misspelled cancel": {
			keys: "created_by: placed\ncanceled_by: dropped", rows: placed + "," + empty, warning: "canceled_by lists dropped",
		},
		"no cancel yet":  {keys: roles, rows: placed},
		"shared ID":      {keys: "fields: {id: aggregateid}", rows: placed + "," + empty, warning: "different events have the ID a"},
		"wrong customer": {keys: roles + "customer: $.none", rows: placed, warning: "customer ($.none) has no valid value"},
		"second create": {
			keys: roles + "unique_by: {placed: id}", rows: placed + `, (3, 'a', 'placed', '{}', NULL)`,
			warning: "second create without a cancel (key a)",
		},
		"missed repeat": {keys: roles + "unique_by: {placed: id}", rows: placed + "," + again, warning: "(id) takes them for separate events"},
		"repeat":        {keys: roles + "unique_by: {placed: $.ref}", rows: placed + "," + again, warning: "repeat an earlier payload (key a)"},
		"repeat with another payload": {
			keys: roles + "unique_by: {placed: once}", rows: placed + `, (3, 'a', 'placed', '{}', NULL)`, warning: "payloads differ (key a)",
		},
		"same value in another aggregate": {keys: roles + "unique_by: {placed: $.ref}", rows: placed + `, (3, 'b', 'placed', ` + body + `, NULL)`},
		"no unique value": {
			keys: roles + "unique_by: {canceled: $.ref}", rows: placed + "," + empty,
			warning: "1 of 1 recent rows of canceled have no value at $.ref (key a)",
		},
		"no payload for the unique value": {
			keys: roles + "unique_by: {canceled: $.ref}", rows: placed + "," + canceled, warning: "matches 1 of 2 recent rows",
		},
		"duplicate row":         {keys: roles, rows: placed + "," + placed},
		"create after a cancel": {keys: roles, rows: placed + "," + canceled + "," + again},
	} {
		exec(t, cfg, "DELETE FROM outbox")
		if c.rows != "" {
			exec(t, cfg, "INSERT INTO outbox VALUES "+c.rows)
		}
		report := mapping.Preview(t.Context(), cfg, parse(t, "aggregate: purchase\noutbox: {table: public.outbox"+c.outbox+"}\n"+c.keys))
		if c.err == "" {
			assert.NoError(t, report.Err, name)
		} else {
			assert.ErrorContains(t, report.Err, c.err, name)
		}
		if c.warning == "" {
			assert.Empty(t, report.Warnings, name)
		} else if assert.Len(t, report.Warnings, 1, name) {
			assert.Contains(t, report.Warnings[0], c.warning, name)
		}
		assert.NotContains(t, fmt.Sprintf("%+v", report), "secret", name)
	}
}

// The table is that of watermill-sql's DefaultPostgreSQLSchema, and the envelope that of the forwarder.
func TestPreview_ReadsWatermillForwarderAsDocumented(t *testing.T) {
	t.Parallel()
	example, err := os.ReadFile("../../../examples/outbox-libraries/watermill-forwarder.yaml")
	require.NoError(t, err)
	cfg := newDatabase(t)
	exec(t, cfg, `CREATE TABLE watermill_forwarder_topic ("offset" bigserial, uuid varchar(36) NOT NULL,
		created_at timestamp NOT NULL DEFAULT now(), payload json, metadata json, transaction_id xid8, PRIMARY KEY (transaction_id, "offset"))`)
	envelope, err := json.Marshal(map[string]any{
		"destination_topic": "events", "uuid": "m-1", "metadata": map[string]string{"name": "PurchasePlaced"},
		"payload": base64.StdEncoding.EncodeToString([]byte(`{"purchase_id":9007199254740993,"total":12.50}`)),
	})
	require.NoError(t, err)
	exec(t, cfg, "INSERT INTO watermill_forwarder_topic VALUES (DEFAULT, 'outer', DEFAULT, $1, '{}', pg_current_xact_id())", envelope)
	spec := parse(t, string(example)+"created_by: PurchasePlaced\namount: $.total\ncurrency: {const: EUR}")
	report := mapping.Preview(t.Context(), cfg, spec)
	require.Empty(t, report.Warnings)
	require.Equal(t, []string{"m-1 9007199254740993 PurchasePlaced create"}, describe(report))
}

func TestPreview_ReadsLatestRows(t *testing.T) {
	t.Parallel()
	cfg := newDatabase(t)
	const (
		columns = "aggregateid text, type text DEFAULT 't', payload text DEFAULT '{}' || repeat(' ', 1000), at timestamptz"
		fill    = "INSERT INTO %s (id, aggregateid, at) SELECT n, n, to_timestamp(n) FROM generate_series(%s) n"
	)
	for table, c := range map[string]struct{ ddl, fields, series string }{
		"unindexed":  {"(id int, " + columns + ")", "", "1, 3000"},
		"by_id":      {"(id serial PRIMARY KEY, " + columns + ")", "", "3000, 1, -1"},
		"by_time":    {"(id int, " + columns + " UNIQUE)", "time: at", "3000, 1, -1"},
		"partitions": {"(id int, " + columns + ") PARTITION BY RANGE (id);" + partitions, "", "1, 3000"},
	} {
		exec(t, cfg, "CREATE TABLE "+table+c.ddl)
		exec(t, cfg, fmt.Sprintf(fill, table, c.series))
		report := mapping.Preview(t.Context(), cfg, parse(t, "aggregate: purchase\noutbox: {table: public."+table+"}\nfields: {"+c.fields+"}"))
		require.Empty(t, report.Warnings, table)
		require.Equal(t, 500, report.Read, table)
		require.Len(t, report.Rows, 5, table)
		require.Equal(t, "2996", report.Rows[0].EventID, table)
		require.Equal(t, "3000", report.Rows[4].EventID, table)
	}
}

const partitions = `CREATE TABLE past PARTITION OF partitions FOR VALUES FROM (0) TO (2400);
	CREATE TABLE present PARTITION OF partitions FOR VALUES FROM (2400) TO (4000);
	CREATE TABLE future PARTITION OF partitions FOR VALUES FROM (4000) TO (5000)`

func TestPreview_OnlyWarnsOfUnreachableDatabase(t *testing.T) {
	t.Parallel()
	spec := parse(t, "aggregate: purchase\noutbox: {table: public.outbox}")
	for _, dsn := range []string{"postgres://u:secret@%2Fnone/db", "postgres://u:secret@host:port/db"} {
		env := testkit.Env(nil)
		env.DSN = dsn
		report := mapping.Preview(t.Context(), mapping.Config{Env: env}, spec)
		require.NoError(t, report.Err)
		require.Len(t, report.Warnings, 1)
		require.NotContains(t, report.Warnings[0], "secret")
	}
}

func TestPreview_ReadsAvroTopic(t *testing.T) {
	t.Parallel()
	kafka := stream.New(t, 1)
	id := kafka.Register("value", `{"type":"record","name":"Placed","fields":[{"name":"ref","type":"string"}]}`)
	value := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), "\x04r1"...)
	headers := []kgo.RecordHeader{{Key: "id", Value: []byte("7")}, {Key: "eventType", Value: []byte("placed")}}
	tombstone := &kgo.Record{Topic: testkit.TopicOrder, Key: []byte("r0")}
	kafka.Write(&kgo.Record{Topic: testkit.TopicOrder, Value: value, Headers: headers}, tombstone)
	cfg := mapping.Config{Env: testkit.Env(nil, kafka.Brokers...), Decoder: kafka.Codec}
	file := func(key string) *sources.Spec {
		return parse(t, "aggregate: purchase\ntopic: "+testkit.TopicOrder+"\nfields: {key: "+key+"}")
	}
	require.Equal(t, []string{"7 r1 placed change"}, describe(mapping.Preview(t.Context(), cfg, file("$.ref"))))
	require.ErrorContains(t, mapping.Preview(t.Context(), cfg, file("$.none")).Err, "fields.key ($.none)")

	cfg.Decoder = nil
	report := mapping.Preview(t.Context(), cfg, file("$.ref"))
	require.NoError(t, report.Err)
	require.Equal(t, mapping.Unchecked, report.Rows[0].Result)
}

func TestPreviewRegistered_ReadsStreamOfEmptiedTable(t *testing.T) {
	t.Parallel()
	kafka := stream.New(t, 1)
	cfg := newDatabase(t)
	cfg.Kafka.Brokers = kafka.Brokers
	exec(t, cfg, "CREATE TABLE outbox (id int, aggregateid text, type text, payload json)")
	v := &sources.Version{Spec: parse(t, "aggregate: order\noutbox: {table: public.outbox, rows: deleted}"), AppliedAt: time.Now()}
	headers := []kgo.RecordHeader{{Key: "id", Value: []byte("7")}, {Key: "eventType", Value: []byte("placed")}}
	later := v.AppliedAt.Add(time.Second)
	kafka.Write(
		&kgo.Record{Topic: testkit.TopicOrder, Value: []byte("{}"), Timestamp: v.AppliedAt.Add(-time.Minute)},
		&kgo.Record{Topic: testkit.TopicOrder, Value: []byte("{}"), Timestamp: later, Key: []byte("a"), Headers: headers},
	)
	require.Equal(t, []string{"7 a placed change"}, describe(mapping.PreviewRegistered(t.Context(), cfg, v)))
}
