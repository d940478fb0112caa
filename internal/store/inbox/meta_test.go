package inbox_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
)

const eventID = "01987a3c-0d5e-7a11-9c3f-2b1a5d6e7f80"

// contract is the mapping of an aggregate type without a file.
var contract = inbox.NewMapping("", sources.Set{}.Get("order").Spec, nil)

// topic returns the mapping of a booking source with its own topic and the given keys.
func topic(t testing.TB, keys string) inbox.Mapping {
	t.Helper()
	spec, err := sources.Parse("booking.yaml", []byte("aggregate: booking\ntopic: hotel\n"+keys))
	require.NoError(t, err)
	return inbox.NewMapping("", spec, nil)
}

// withHeaders returns a record at offset 41 with the given "name=value" headers.
func withHeaders(list ...string) *kgo.Record {
	r := &kgo.Record{Key: []byte("42"), Value: []byte("{}"), Offset: 41}
	for _, h := range list {
		name, value, _ := strings.Cut(h, "=")
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
	}
	return r
}

func TestMapping_Meta(t *testing.T) {
	t.Parallel()
	id, err := saga.ParseID(eventID)
	require.NoError(t, err)
	at := time.Date(2026, 1, 2, 3, 4, 5, 678_000_000, time.UTC)
	foreign := topic(t, "fields: {id: eventId, type: kind, version: rev, time: at, traceparent: tp}")
	const schema = `{"type":"string","optional":false,"name":"io.debezium.data.Uuid","version":1}`
	for _, c := range []struct {
		name    string
		mapping inbox.Mapping
		record  *kgo.Record
		want    inbox.Meta
	}{
		{
			"contract", contract, withHeaders("id="+eventID, "eventType=T", "aggregateVersion=7", "traceparent=00-x"),
			inbox.Meta{ID: id, Type: "T", Key: "42", Version: 7, TraceParent: "00-x"},
		},
		{"no version", contract, withHeaders("id="+eventID, "eventType=T"), inbox.Meta{ID: id, Type: "T", Key: "42", Version: 42}},
		{
			"last header wins", contract, withHeaders("id=x", "id="+eventID, "eventType=A", "eventType=B"),
			inbox.Meta{ID: id, Type: "B", Key: "42", Version: 42},
		},
		{
			"custom header names", foreign,
			withHeaders("eventId="+eventID, "kind=T", "rev=0", "at=2026-01-02T03:04:05.678Z", "tp=p", "id=other", "aggregateVersion=9"),
			inbox.Meta{ID: id, Type: "T", Key: "42", Version: 0, OccurredAt: at, TraceParent: "p"},
		},
		{"no time", foreign, withHeaders("eventId="+eventID, "kind=T", "rev=1"), inbox.Meta{ID: id, Type: "T", Key: "42", Version: 1}},
		{
			"time with a zone", foreign, withHeaders("eventId="+eventID, "kind=T", "rev=1", "at=2026-01-02T05:04:05.678+02:00"),
			inbox.Meta{ID: id, Type: "T", Key: "42", Version: 1, OccurredAt: at},
		},
		{
			"milliseconds", foreign, withHeaders("eventId="+eventID, "kind=T", "rev=1", "at=1767323045678"),
			inbox.Meta{ID: id, Type: "T", Key: "42", Version: 1, OccurredAt: at},
		},
		{
			"microseconds", foreign, withHeaders("eventId="+eventID, "kind=T", "rev=1", "at=1767323045678000"),
			inbox.Meta{ID: id, Type: "T", Key: "42", Version: 1, OccurredAt: at},
		},
		{
			"nanoseconds", foreign, withHeaders("eventId="+eventID, "kind=T", "rev=1", "at=1767323045678000000"),
			inbox.Meta{ID: id, Type: "T", Key: "42", Version: 1, OccurredAt: at},
		},
		{
			"seconds", foreign, withHeaders("eventId="+eventID, "kind=T", "rev=1", "at=1767323045"),
			inbox.Meta{ID: id, Type: "T", Key: "42", Version: 1, OccurredAt: at.Truncate(time.Second)},
		},
		{
			"quoted by a JSON converter", contract,
			withHeaders(`id="`+eventID+`"`, `eventType="T"`, "aggregateVersion=3", "traceparent=null"),
			inbox.Meta{ID: id, Type: "T", Key: "42", Version: 3},
		},
		{
			"wrapped by a JSON converter", contract,
			withHeaders(`id={"schema":`+schema+`,"payload":"`+eventID+`"}`, `eventType={"schema":{},"payload":"T"}`,
				`aggregateVersion={"schema":{},"payload":9007199254740993}`),
			inbox.Meta{ID: id, Type: "T", Key: "42", Version: 9007199254740993},
		},
		{
			"null version of a JSON converter", contract,
			withHeaders("id="+eventID, "eventType=T", `aggregateVersion={"schema":{},"payload":null}`),
			inbox.Meta{ID: id, Type: "T", Key: "42", Version: 42},
		},
		{
			"key of a JSON converter", contract,
			func() *kgo.Record {
				r := withHeaders("id="+eventID, "eventType=T")
				r.Key = []byte(`{"schema":{"type":"int64"},"payload":9007199254740993}`)
				return r
			}(),
			inbox.Meta{ID: id, Type: "T", Key: "9007199254740993", Version: 42},
		},
		{
			"constant event type", topic(t, "fields: {type: {const: Only}}"), withHeaders("id="+eventID, "eventType=T", "aggregateVersion=1"),
			inbox.Meta{ID: id, Type: "Only", Key: "42", Version: 42},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			got, err := c.mapping.Meta(t.Context(), c.record)
			require.NoError(t, err)
			require.Equal(t, eventID, got.PublishedID)
			c.want.PublishedID = eventID
			c.want.Unversioned = c.want.Version == 42
			require.Equal(t, c.want, got)
		})
	}
}

// A new order must not be mistaken for an old one when the ID generator's clock is behind.
func TestRead_ToleratesClockSkew(t *testing.T) {
	t.Parallel()
	made := time.Date(2025, 8, 5, 12, 36, 52, 702_000_000, time.UTC) // the time in eventID
	for late, want := range map[time.Duration]time.Time{
		-time.Minute: made.Add(-time.Minute), time.Minute: made.Add(time.Minute), 48 * time.Hour: made,
	} {
		r := withHeaders("id="+eventID, "eventType=T")
		r.Timestamp = made.Add(late)
		got, reason := inbox.Read(r)
		require.Empty(t, reason)
		require.Equal(t, want, got.Time, late)
	}
}

func TestMapping_RejectsInvalidRecords(t *testing.T) {
	t.Parallel()
	key := func(r *kgo.Record, key []byte) *kgo.Record { r.Key = key; return r }
	nameless := withHeaders("id=x", "eventType=T")
	nameless.Headers[0].Value = nil
	foreign := topic(t, "fields: {id: eventId, type: kind, version: rev, time: at}")
	good := []string{"eventId=" + eventID, "kind=T"}
	for _, c := range []struct {
		name    string
		mapping inbox.Mapping
		record  *kgo.Record
		want    string
	}{
		{"no id", contract, withHeaders("eventType=T"), "header id is missing"},
		{"null id", contract, nameless, "header id is missing"},
		{"null id of a JSON converter", contract, withHeaders("id=null", "eventType=T"), "header id is missing"},
		{"empty id", contract, withHeaders("id=", "eventType=T"), "header id is missing"},
		{"oversized id", contract, withHeaders("id=secret"+strings.Repeat("7", 200), "eventType=T"), "header id is 206 bytes long"},
		{"missing custom id header", foreign, withHeaders("id="+eventID, "kind=T", "rev=1"), "header eventId is missing"},
		{"no type", contract, withHeaders("id=" + eventID), "header eventType is missing"},
		{"empty type", contract, withHeaders("id="+eventID, "eventType="), "header eventType is missing"},
		{"invalid UTF-8 type", contract, withHeaders("id="+eventID, "eventType=\xff"), "header eventType is not valid UTF-8"},
		{
			"oversized type", contract, withHeaders("id="+eventID, "eventType="+strings.Repeat("x", 1025)),
			"header eventType is 1025 bytes long",
		},
		{"no key", contract, key(withHeaders("id="+eventID, "eventType=T"), nil), "record key is missing"},
		{"null key of a JSON converter", contract, key(withHeaders("id="+eventID, "eventType=T"), []byte("null")), "key is missing or null"},
		{"empty key", contract, key(withHeaders("id="+eventID, "eventType=T"), []byte{}), "record key is missing"},
		{"invalid UTF-8 key", contract, key(withHeaders("id="+eventID, "eventType=T"), []byte{0xff}), "key is not valid UTF-8"},
		{
			"key with a NUL", contract, key(withHeaders("id="+eventID, "eventType=T"), []byte("4\x002")),
			"record key contains control characters",
		},
		{"type with a line feed", contract, withHeaders("id="+eventID, "eventType=T\n"), "header eventType contains control characters"},
		{"oversized key", contract, key(withHeaders("id="+eventID, "eventType=T"), make([]byte, 1025)), "record key is 1025 bytes long"},
		{
			"non-numeric version", contract, withHeaders("id="+eventID, "eventType=T", "aggregateVersion=secret"),
			"header aggregateVersion is not a number (6 characters)",
		},
		{"version with an exponent", contract, withHeaders("id="+eventID, "eventType=T", "aggregateVersion=1e3"), "not a number"},
		{
			"version overflows int64", contract, withHeaders("id="+eventID, "eventType=T", "aggregateVersion=9223372036854775808"),
			"not a number",
		},
		{"negative version", contract, withHeaders("id="+eventID, "eventType=T", "aggregateVersion=-1"), "not a number"},
		{"missing required version", foreign, withHeaders(good...), "header rev is missing"},
		{"invalid time", foreign, withHeaders(append(good, "rev=1", "at=yesterday")...), "header at is not an RFC 3339 or Unix timestamp"},
		{
			"year out of range", foreign, withHeaders(append(good, "rev=1", "at=0000-01-01T00:00:00Z")...),
			"header at is not an RFC 3339 or Unix timestamp",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			got, err := c.mapping.Meta(t.Context(), c.record)
			require.ErrorAs(t, err, new(inbox.InvalidError))
			require.ErrorContains(t, err, c.want)
			require.NotContains(t, err.Error(), "secret")
			require.Zero(t, got)
		})
	}
}

// Event IDs may also be numbers, ULIDs or prefixed strings, which are unique only within their
// topic.
func TestRead_AcceptsNonUUIDEventIDs(t *testing.T) {
	t.Parallel()
	seen := map[saga.ID]string{}
	for _, id := range []string{"1", "01", "9007199254740993", "01J0ZK3V5W8Q2R7T9Y4B6N1M3C", "evt_1PqR", "Ä/ö", strings.Repeat("x", 200)} {
		for _, topic := range []string{"outbox.event.order", "outbox.event.invoice"} {
			for _, header := range []string{id, `"` + id + `"`} {
				r := withHeaders("id="+header, "eventType=order.created")
				r.Topic = topic
				r.Timestamp = time.Unix(1_767_323_045, 0)
				got, reason := inbox.Read(r)
				require.Empty(t, reason)
				require.Equal(t, inbox.EventID(names.Default, strings.TrimPrefix(topic, "outbox.event."), id), got.ID, "the ID is deterministic")
				require.Equal(t, r.Timestamp.UTC(), got.Time, "the ID has no timestamp")
				require.Contains(t, []string{"", topic + id}, seen[got.ID])
				seen[got.ID] = topic + id
				require.Regexp(t, "^[89a-f].{12}-8.{3}-[89ab]", got.ID.String(), "a valid UUID that sorts after all daily partitions")
			}
		}
	}
	require.Len(t, seen, 14)
}

// FuzzMapping checks that arbitrary headers yield an event or a rejection reason, and never a
// panic.
func FuzzMapping(f *testing.F) {
	f.Add(eventID, "T", "1", "2026-01-02T03:04:05Z", []byte("42"))
	f.Add(`"`+eventID+`"`, `"T"`, "null", "1767323045678", []byte("42"))
	f.Add(`{"schema":{},"payload":"x"}`, "{", `{"schema":{},"payload":[]}`, "-1", []byte{0xff})
	mapping := topic(f, "fields: {time: at, version: aggregateVersion}")
	f.Fuzz(func(t *testing.T, id, eventType, version, at string, key []byte) {
		r := &kgo.Record{Key: key, Headers: []kgo.RecordHeader{
			{Key: "id", Value: []byte(id)}, {Key: "eventType", Value: []byte(eventType)},
			{Key: "aggregateVersion", Value: []byte(version)}, {Key: "at", Value: []byte(at)},
		}}
		m, err := mapping.Meta(t.Context(), r)
		if err == nil && (m.ID == saga.ID{} && !strings.Contains(id, "00000000") || m.Type == "" || m.Key == "" || m.Version < 0) {
			t.Fatalf("got neither an event nor a reason: %+v", m)
		}
	})
}

// Idempotency keys derive from these IDs, so equal ones would make an API replay another
// installation's response.
func TestEventID_DiffersBetweenNamespaces(t *testing.T) {
	require.NotEqual(t, inbox.EventID("eu", "booking", "7"), inbox.EventID("us", "booking", "7"))
}
