package contract

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
)

// mutations each corrupt a stream in one place. All must be detected, both in the synthetic records
// here and in real records in the container tests.
var mutations = map[string]func(s []*kgo.Record) []*kgo.Record{
	"changed key":          at(keyed, func(r *kgo.Record) { r.Key[len(r.Key)-1] ^= 1 }),
	"changed header value": at(hasHeaders, func(r *kgo.Record) { r.Headers[1].Value[0] ^= 1 }),
	"changed ID":           at(anyRecord, func(r *kgo.Record) { r.Headers[0].Value[35] ^= 1 }),
	"changed header name":  at(anyRecord, func(r *kgo.Record) { r.Headers[1].Key = "E" + r.Headers[1].Key[1:] }),
	"changed value":        at(hasValue, func(r *kgo.Record) { r.Value[len(r.Value)/2] ^= 1 }),
	"extra byte":           at(hasValue, func(r *kgo.Record) { r.Value = append(r.Value, 0) }),
	"changed topic":        at(anyRecord, func(r *kgo.Record) { r.Topic += "x" }),
	"changed topic case":   at(anyRecord, func(r *kgo.Record) { r.Topic = strings.ToUpper(r.Topic) }),
	"a partition":          at(keyed, func(r *kgo.Record) { r.Partition ^= 1 }),
	"reordered headers":    at(anyRecord, func(r *kgo.Record) { slices.Reverse(r.Headers) }),
	"extra header":         at(anyRecord, func(r *kgo.Record) { r.Headers = append(r.Headers, kgo.RecordHeader{Key: "x"}) }),
	"missing header":       at(anyRecord, func(r *kgo.Record) { r.Headers = r.Headers[:len(r.Headers)-1] }),
	"empty instead of null header": at(func(r *kgo.Record) bool { return nullHeader(r) >= 0 }, func(r *kgo.Record) {
		r.Headers[nullHeader(r)].Value = []byte{}
	}),
	"null value": at(hasValue, func(r *kgo.Record) { r.Value = nil }),
	"empty key":  at(keyed, func(r *kgo.Record) { r.Key = []byte{} }),
	"missing event": func(s []*kgo.Record) []*kgo.Record {
		id := eventID(s[len(s)/2])
		return slices.DeleteFunc(s, func(r *kgo.Record) bool { return eventID(r) == id })
	},
	"extra event": func(s []*kgo.Record) []*kgo.Record {
		r := clone(s[0])
		r.Headers[0].Value = []byte("00000000-0000-0000-0000-000000000000")
		return append(s, r)
	},
	"mismatched duplicate": func(s []*kgo.Record) []*kgo.Record {
		r := clone(s[slices.IndexFunc(s, hasValue)])
		r.Value[0] ^= 1
		return append(s, r)
	},
	"reordered records of one key": func(s []*kgo.Record) []*kgo.Record {
		for i, a := range s {
			for j, b := range s[i+1:] {
				if a.Key != nil && same(a.Key, b.Key) && a.Topic == b.Topic && eventID(a) != eventID(b) {
					s[i] = b
					s[i+1+j] = a
					return s
				}
			}
		}
		panic("no two records share a key")
	},
}

func anyRecord(*kgo.Record) bool    { return true }
func keyed(r *kgo.Record) bool      { return len(r.Key) > 0 }
func hasHeaders(r *kgo.Record) bool { return len(r.Headers[1].Value) > 0 }
func hasValue(r *kgo.Record) bool   { return len(r.Value) > 0 }
func nullHeader(r *kgo.Record) int {
	return slices.IndexFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Value == nil })
}

// at returns a mutation that changes the first matching record.
func at(fits func(*kgo.Record) bool, change func(*kgo.Record)) func([]*kgo.Record) []*kgo.Record {
	return func(s []*kgo.Record) []*kgo.Record {
		i := slices.IndexFunc(s, fits)
		if i < 0 {
			panic("no matching record")
		}
		change(s[i])
		return s
	}
}

func clone(r *kgo.Record) *kgo.Record {
	out := *r
	out.Key = slices.Clone(r.Key)
	out.Value = slices.Clone(r.Value)
	out.Headers = nil
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: h.Key, Value: slices.Clone(h.Value)})
	}
	return &out
}

func cloneAll(records []*kgo.Record) []*kgo.Record {
	out := make([]*kgo.Record, len(records))
	for i, r := range records {
		out[i] = clone(r)
	}
	return out
}

// requireMismatch applies each mutation to the relay's records and requires the comparison to
// detect it.
func requireMismatch(t *testing.T, debezium, relay Stream, crashed bool) {
	t.Helper()
	require.Empty(t, Compare(debezium, relay, crashed), "unspoiled")
	for name, spoil := range mutations {
		spoiled := Stream{Name: relay.Name, Records: spoil(cloneAll(relay.Records))}
		require.NotEmpty(t, Compare(debezium, spoiled, crashed), "%s was not detected", name)
	}
}

func record(n int, key, value []byte) *kgo.Record {
	return &kgo.Record{
		Topic: "outbox.event.order", Partition: 4, Key: key, Value: value,
		Headers: []kgo.RecordHeader{
			{Key: "id", Value: fmt.Appendf(nil, "00000000-0000-7000-8000-%012d", n)},
			{Key: "eventType", Value: []byte("OrderCreated")}, {Key: "traceparent"},
		},
	}
}

func TestCompare_DetectsEveryMutation(t *testing.T) {
	t.Parallel()
	records := []*kgo.Record{
		record(1, []byte("42"), []byte{1, 2, 3}), record(2, []byte("42"), []byte{}), record(3, []byte("42"), nil), record(4, nil, []byte{4}),
	}
	debezium := Stream{"debezium", records}
	relay := Stream{"relay", cloneAll(records)}
	requireMismatch(t, debezium, relay, false)
	requireMismatch(t, debezium, relay, true)
}

func TestCompare_AllowsKnownDifferences(t *testing.T) {
	t.Parallel()
	a := record(1, nil, []byte{1})
	b := record(1, nil, []byte{1})
	b.Partition = 7
	require.Empty(t, Compare(Stream{"debezium", []*kgo.Record{a}}, Stream{"relay", []*kgo.Record{b}}, false),
		"a keyless record may be in any partition")
	twice := Stream{"relay", []*kgo.Record{a, clone(a)}}
	require.Empty(t, Compare(Stream{"debezium", []*kgo.Record{a}}, twice, true))
	require.NotEmpty(t, Compare(Stream{"debezium", []*kgo.Record{a}}, twice, false), "duplicates require a crash")
}

func TestRekeyed(t *testing.T) {
	t.Parallel()
	again := record(2, []byte("k"), nil)
	again.Headers = append([]kgo.RecordHeader{{Key: "__debezium.oldkey", Value: []byte("x")}}, again.Headers...)
	first := record(1, []byte("k"), nil)
	rest, taken := Stream{"debezium", []*kgo.Record{first, again}}.rekeyed()
	require.Equal(t, []*kgo.Record{first}, rest.Records)
	require.Equal(t, []*kgo.Record{again}, taken)
	require.NotEmpty(t, Compare(rest, Stream{"relay", []*kgo.Record{clone(first), clone(again)}}, true), "the relay never writes that header")
}

func TestVerify(t *testing.T) {
	t.Parallel()
	one := record(1, []byte("k"), nil)
	two := record(2, []byte("k"), nil)
	want := []string{eventID(one), eventID(two)}
	require.Empty(t, Stream{"relay", []*kgo.Record{one, two, one, two}}.Verify(want))
	for name, records := range map[string][]*kgo.Record{
		"lost": {one}, "reordered": {two, one}, "invented": {one, two, record(3, nil, nil)},
	} {
		require.NotEmpty(t, Stream{"relay", records}.Verify(want), name)
	}
}
