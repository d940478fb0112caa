package inbox_test

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// record returns a record with the given key, value and "name=value" headers. "" stands for null.
func record(key, value string, headers ...string) *kgo.Record {
	r := withHeaders(headers...)
	r.Key = nil
	r.Value = nil
	r.Timestamp = time.Now()
	if key != "" {
		r.Key = []byte(key)
	}
	if value != "" {
		r.Value = []byte(value)
	}
	return r
}

// avro registers a schema and returns strings framed with its ID.
func avro(t *testing.T, kafka *stream.Stream, subject, schema string, fields ...string) string {
	t.Helper()
	out := binary.BigEndian.AppendUint32([]byte{0}, uint32(kafka.Register(subject, schema)))
	for _, f := range fields {
		out = append(binary.AppendVarint(out, int64(len(f))), f...)
	}
	return string(out)
}

const avroEnvelope = `{"type":"record","name":"Envelope","fields":[{"name":"id","type":"string"},{"name":"kind","type":"string"},
{"name":"body","type":"string"}]}`

func TestMapping_Records(t *testing.T) {
	t.Parallel()
	kafka := stream.New(t, 1)
	const (
		body     = `{"total":9007199254740993.10}`
		inValue  = "fields: {id: $.id, type: $.kind, payload: $.body}"
		envelope = `{"id":7,"kind":"Placed","body":` + body + `}`
		ce       = "format: cloudevents"
		ceStart  = `{"specversion":"1.0","id":"7","type":"Placed","subject":"bk-1",`
		filtered = "fields: {aggregate: $.of}"
	)
	encode := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	usual := []string{"id=7", "eventType=Placed"}
	for name, c := range map[string]struct {
		keys   string
		record *kgo.Record
		want   string // the body, "skip", or the start of the dead letter's reason
	}{
		"paths into the value": {inValue, record("bk-1", envelope), body},
		"Connect envelope":     {inValue, record("bk-1", `{"schema":{"type":"struct"},"payload":`+envelope+`}`), body},
		"value as a string":    {inValue, record("bk-1", strconv.Quote(envelope)), body},
		"payload as a string":  {inValue, record("bk-1", `{"id":7,"kind":"Placed","body":`+strconv.Quote(body)+`}`), body},
		"paths into a base64 envelope": {
			"fields: {id: $.m.id, type: $.m.kind, key: 'meta:$.k', payload: $.m.body}",
			record("", `{"m":"`+encode(envelope)+`"}`, "meta="+encode(`{"k":"bk-1"}`)), body,
		},
		"Avro value and key": {
			inValue, record(avro(t, kafka, "key", `"string"`, "bk-1"), avro(t, kafka, "value", avroEnvelope, "7", "Placed", body)), body,
		},
		"path into an Avro key": {
			"fields: {key: '$key:$.id'}", record(avro(t, kafka, "value", avroEnvelope, "bk-1", "", ""), body, usual...), body,
		},
		"paths into key and header": {
			"fields: {key: '$key:$.id', id: 'meta:$.n', type: 'meta:$.t'}",
			record(`{"schema":{},"payload":{"id":"bk-1"}}`, body, "meta="+strconv.Quote(`{"n":7,"t":"Placed"}`)), body,
		},
		"binary CloudEvent":          {ce, record("bk-1", body, "ce_id=7", "ce_type=Placed", "ce_subject=other"), body},
		"binary CloudEvent, no data": {ce, record("", "", "ce_id=7", "ce_type=Placed", "ce_subject=bk-1"), "{}"},
		"structured CloudEvent":      {ce, record("", ceStart+`"data":`+body+`}`), body},
		"data_base64":                {ce, record("", ceStart+`"data_base64":"`+encode(body)+`"}`), body},
		"CloudEvent without an ID":   {ce, record("bk-1", `{"type":"Placed"}`), "CloudEvents attribute id is missing"},
		"own aggregate":              {filtered, record("bk-1", `{"of":"Booking"}`, usual...), `{"of":"Booking"}`},
		"other aggregate":            {filtered, record("", `{"of":"invoice"}`), "skip"},
		"no aggregate":               {filtered, record("bk-1", `{}`, usual...), "field $.of is missing"},
		"tombstone":                  {inValue, record("bk-1", ""), "skip"},
		"malformed value":            {inValue, record("bk-1", "{"), "record value: cannot decode"},
		"no payload":                 {inValue, record("bk-1", `{"id":7,"kind":"Placed"}`), "field $.body is missing"},
		"payload is not an object":   {inValue, record("bk-1", `{"id":7,"kind":"Placed","body":[]}`), "field $.body: cannot decode"},
		"header is not JSON":         {"fields: {id: 'meta:$.n'}", record("bk-1", body, "meta=x"), "header meta is not valid JSON"},
	} {
		m := topic(t, c.keys)
		m.Decoder = kafka.Codec
		list, err := m.Records(t.Context(), []*kgo.Record{c.record})
		require.NoError(t, err, name)
		switch got := list[0]; {
		case got.Skip:
			require.Equal(t, "skip", c.want, name)
		case got.DeadLetter != nil:
			require.Contains(t, got.DeadLetter.Reason, c.want, name)
		case got.Event.NoPayload != nil:
			require.ErrorContains(t, got.Event.NoPayload, c.want, name)
		default:
			e := got.Event
			require.Equal(t, []any{inbox.EventID(names.Default, "booking", "7"), "7", "Placed", sagastore.Key{Type: "booking", ID: "bk-1"}, c.want},
				[]any{e.ID, e.PublishedID, e.Type, e.Aggregate, string(e.Body)}, name)
		}
	}
}

func TestMapping_IdentifiesCloudEventsBySourceAndID(t *testing.T) {
	t.Parallel()
	m := topic(t, "format: cloudevents")
	m.Decoder = stream.New(t, 1).Codec
	sagaID := func(r *kgo.Record) string {
		meta, err := m.Meta(t.Context(), r)
		require.NoError(t, err)
		return meta.ID.String()
	}
	for _, id := range []string{"7", stream.EventID(7)} {
		eu := sagaID(record("bk-1", "{}", "ce_id="+id, "ce_type=Placed", "ce_source=/eu"))
		us := sagaID(record("bk-1", "{}", "ce_id="+id, "ce_type=Placed", "ce_source=/us"))
		require.NotEqual(t, eu, us)
		require.Equal(t, eu, sagaID(record("bk-1", `{"id":"`+id+`","type":"Placed","source":"/eu"}`)), "in structured mode")
	}
}

func TestMapping_WaitsForRegistry(t *testing.T) {
	t.Parallel()
	kafka := stream.New(t, 1)
	m := topic(t, "fields: {id: $.id, type: $.kind}")
	m.Decoder = kafka.NewCodec()
	records := []*kgo.Record{record("bk-1", avro(t, kafka, "value", avroEnvelope, "7", "Placed", ""))}
	kafka.Fail(503)
	_, err := m.Records(t.Context(), records)
	require.ErrorContains(t, err, "schema registry unavailable")
	require.False(t, errors.As(err, new(inbox.InvalidError)))
}

// A table's stream has no tombstones, so a null value is never skipped.
func TestMapping_ReadsRowWithoutPayload(t *testing.T) {
	t.Parallel()
	spec, err := sources.Parse("booking.yaml", []byte("aggregate: booking\noutbox: {table: hotel.outbox}\n"+
		"created_by: Placed\ncanceled_by: Canceled\nunique_by: {Placed: id, Canceled: id}"))
	require.NoError(t, err)
	e, err := inbox.NewMapping("", spec, nil).Event(t.Context(), record("bk-1", "", "id=7", "eventType=Canceled"))
	require.NoError(t, err)
	require.ErrorIs(t, e.NoPayload, inbox.ErrMissing, "the saga store decides whether a cancel needs one")
	e, err = inbox.NewMapping("", spec, nil).Event(t.Context(), record("bk-1", "", "id=7", "eventType=Placed"))
	require.NoError(t, err)
	require.ErrorIs(t, e.NoPayload, inbox.ErrMissing)
	_, err = inbox.NewMapping("", spec, nil).Event(t.Context(), record("bk-1", "", "id=7"))
	require.ErrorAs(t, err, new(inbox.InvalidError))
}

func TestParseTime(t *testing.T) {
	t.Parallel()
	want := time.Date(2026, 1, 2, 3, 4, 5, 678_000_000, time.UTC)
	for _, text := range []string{
		"2026-01-02T03:04:05.678Z", "2026-01-02T03:04:05.678", "2026-01-02 03:04:05.678", "2026-01-02 05:04:05.678+02",
		"2026-01-02 08:34:05.678+05:30", "2026-01-01T22:04:05.678-0500", "1767323045.678", "1767323045678",
	} {
		got, ok := inbox.ParseTime(text)
		require.True(t, ok, text)
		require.Equal(t, want, got, text)
	}
	for _, text := range []string{"", "infinity", "2026-01-02", "1.7e9"} {
		_, ok := inbox.ParseTime(text)
		require.False(t, ok, text)
	}
}
