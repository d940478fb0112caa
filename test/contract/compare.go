package contract

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Stream holds the records written by Debezium or the relay, in offset order within each partition.
type Stream struct {
	Name    string
	Records []*kgo.Record
}

// Compare returns one line for each mismatch that the package comment does not allow. Duplicate records
// are allowed only if crashed is true.
func Compare(debezium, relay Stream, crashed bool) []string {
	var problems []string
	for _, s := range []Stream{debezium, relay} {
		problems = append(problems, s.checkDuplicates(crashed)...)
	}
	want := debezium.deduplicated()
	have := relay.deduplicated()
	known := map[string]*kgo.Record{}
	for _, r := range have {
		known[eventID(r)] = r
	}
	for _, w := range want {
		id := eventID(w)
		h, found := known[id]
		if !found {
			problems = append(problems, fmt.Sprintf("%s: missing from %s", id, relay.Name))
			continue
		}
		delete(known, id)
		for _, field := range unequal(w, h) {
			problems = append(problems, fmt.Sprintf("%s: %s differs", id, field))
		}
	}
	for id := range known {
		problems = append(problems, fmt.Sprintf("%s: written only by %s", id, relay.Name))
	}
	return append(problems, compareOrder(want, have)...)
}

// eventID returns the value of the first header, which must be named id. Otherwise it returns "",
// and the record fails the comparison.
func eventID(r *kgo.Record) string {
	if len(r.Headers) == 0 || r.Headers[0].Key != "id" {
		return ""
	}
	return string(r.Headers[0].Value)
}

// deduplicated returns the records without duplicates.
func (s Stream) deduplicated() []*kgo.Record {
	seen := map[string]bool{}
	var out []*kgo.Record
	for _, r := range s.Records {
		if id := eventID(r); !seen[id] {
			seen[id] = true
			out = append(out, r)
		}
	}
	return out
}

// rekeyed separates out the records that Debezium writes when a row's primary key changes. They
// repeat the row with an extra leading header.
func (s Stream) rekeyed() (rest Stream, taken []*kgo.Record) {
	rest.Name = s.Name
	for _, r := range s.Records {
		if len(r.Headers) > 0 && r.Headers[0].Key == "__debezium.oldkey" {
			taken = append(taken, r)
		} else {
			rest.Records = append(rest.Records, r)
		}
	}
	return rest, taken
}

// checkDuplicates returns a problem for each duplicate that is not allowed or differs from the
// original.
func (s Stream) checkDuplicates(allowed bool) []string {
	first := map[string]*kgo.Record{}
	var problems []string
	for _, r := range s.Records {
		id := eventID(r)
		before, again := first[id]
		switch {
		case id == "":
			problems = append(problems, fmt.Sprintf("%s: first header of a record from %s is not id", r.Topic, s.Name))
		case !again:
			first[id] = r
		case !allowed:
			problems = append(problems, fmt.Sprintf("%s: duplicated by %s", id, s.Name))
		default:
			for _, field := range unequal(before, r) {
				problems = append(problems, fmt.Sprintf("%s: %s differs in a duplicate from %s", id, field, s.Name))
			}
		}
	}
	return problems
}

// unequal returns the fields in which two records of the same event differ. It distinguishes nil
// from empty.
func unequal(a, b *kgo.Record) []string {
	var out []string
	add := func(same bool, format string, args ...any) {
		if !same {
			out = append(out, fmt.Sprintf(format, args...))
		}
	}
	add(a.Topic == b.Topic, "topic (%q, %q)", a.Topic, b.Topic)
	add(a.Partition == b.Partition || a.Key == nil && b.Key == nil, "partition (%d, %d)", a.Partition, b.Partition)
	add(same(a.Key, b.Key), "key (%s, %s)", formatValue(a.Key), formatValue(b.Key))
	add(same(a.Value, b.Value), "value (%s, %s)", formatValue(a.Value), formatValue(b.Value))
	add(len(a.Headers) == len(b.Headers), "number of headers (%d, %d)", len(a.Headers), len(b.Headers))
	for i := range min(len(a.Headers), len(b.Headers)) {
		h := a.Headers[i]
		k := b.Headers[i]
		add(h.Key == k.Key, "name of header %d (%q, %q)", i, h.Key, k.Key)
		add(same(h.Value, k.Value), "header %s (%s, %s)", h.Key, formatValue(h.Value), formatValue(k.Value))
	}
	return out
}

func same(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }

// formatValue formats a short value as quoted text and a long one as its length.
func formatValue(b []byte) string {
	switch {
	case b == nil:
		return "null"
	case len(b) > 64:
		return fmt.Sprintf("%d bytes", len(b))
	default:
		return fmt.Sprintf("%q", b)
	}
}

// topicPartition identifies a topic partition, the scope within which records are ordered.
type topicPartition struct {
	topic     string
	partition int32
}

// compareOrder compares the order of events in each partition, ignoring events without a key.
func compareOrder(want, have []*kgo.Record) []string {
	a := ids(want)
	b := ids(have)
	var problems []string
	for p, list := range a {
		if !slices.Equal(list, b[p]) {
			problems = append(problems, fmt.Sprintf("%s partition %d: event order differs", p.topic, p.partition))
		}
	}
	return problems
}

func ids(records []*kgo.Record) map[topicPartition][]string {
	out := map[topicPartition][]string{}
	for _, r := range records {
		if r.Key != nil {
			p := topicPartition{r.Topic, r.Partition}
			out[p] = append(out[p], eventID(r))
		}
	}
	return out
}

// Verify returns the mismatches between s and want, the expected event IDs in commit order.
func (s Stream) Verify(want []string) []string {
	rank := map[string]int{}
	for i, id := range want {
		rank[id] = i + 1
	}
	type keyed struct{ topic, key string }
	latest := map[keyed]int{}
	var problems []string
	for _, r := range s.deduplicated() {
		id := eventID(r)
		n, wanted := rank[id]
		if !wanted {
			problems = append(problems, fmt.Sprintf("%s: unexpected record from %s", id, s.Name))
			continue
		}
		delete(rank, id)
		if r.Key == nil {
			continue
		}
		k := keyed{r.Topic, string(r.Key)}
		if n < latest[k] {
			problems = append(problems, fmt.Sprintf("%s: written out of key order by %s", id, s.Name))
		}
		latest[k] = n
	}
	for id := range rank {
		problems = append(problems, fmt.Sprintf("%s: missing from %s", id, s.Name))
	}
	return problems
}
