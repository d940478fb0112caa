package retention

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// deadLetter is a record that could not be read as an event, so it is matched by whatever parts of
// it are readable.
type deadLetter struct {
	id    int64
	topic string
	// source is set for an unmentioned event, which may be the source's own under another aggregate value.
	source     string
	key, value []byte
	headers    []kgo.RecordHeader
}

func forEachDeadLetter(ctx context.Context, tx pgx.Tx, f func(deadLetter)) error {
	// ForEachRow returns the error
	rows, _ := tx.Query(ctx, "SELECT id, topic, source, key, value, headers FROM ebb.dead_letters WHERE digest IS NULL ORDER BY id")
	var d deadLetter
	var headers []byte
	_, err := pgx.ForEachRow(rows, []any{&d.id, &d.topic, &d.source, &d.key, &d.value, &headers}, func() error {
		d.headers, _ = sagastore.DecodeHeaders(headers) // the key and value are matched regardless
		f(d)
		return nil
	})
	return err
}

// text returns the value of a field, or "" if it is unreadable.
func (d deadLetter) text(f sources.Field) string {
	var data []byte
	switch i := slices.IndexFunc(d.headers, func(h kgo.RecordHeader) bool { return h.Key == f.Name }); {
	case f.Name == sources.RecordKey:
		data = d.key
	case f.Name == "" && f.Path != nil:
		data = d.value
	case i >= 0:
		data = d.headers[i].Value
	}
	text := strings.Trim(string(data), `"`)
	if f.Path != nil {
		doc, _ := sources.ParseDocument(data) // an invalid document has no fields
		text, _ = f.Text(doc)
	}
	if !utf8.ValidString(text) || strings.ContainsRune(text, 0) { // PostgreSQL rejects such text
		return ""
	}
	return text
}

// belongsTo reports whether the record may be one of the source's.
func (d deadLetter) belongsTo(ns names.Namespace, v *sources.Version) bool {
	if d.topic != v.Topic(ns) {
		return false
	}
	aggregate := d.text(v.RecordFields().Aggregate)
	return aggregate == "" || v.Owns(aggregate)
}

func (d deadLetter) aggregate(v *sources.Version) sagastore.Key {
	f := v.RecordFields().Key
	if f.IsZero() {
		f.Name = sources.RecordKey
	}
	return sagastore.Key{Type: v.Aggregate, ID: d.text(f)}
}

// customer returns the value at the source's customer path, or "".
func (d deadLetter) customer(v *sources.Version) string {
	if payload := v.RecordFields().Payload; payload.Path != nil {
		doc, _ := sources.ParseDocument(d.value)
		d.value, _ = payload.JSON(doc)
	}
	return d.text(v.Customer)
}

// contains reports whether the value has id as a length-prefixed Avro string or as a JSON string,
// which may be nested in another or in base64. The value may be truncated or malformed.
func (d deadLetter) contains(id string) bool {
	doc, _ := sources.ParseDocument(d.value) // an invalid document has no strings
	if doc.HasString(id) {
		return true
	}
	return slices.ContainsFunc([][]byte{
		append(binary.AppendVarint(nil, int64(len(id))), id...), []byte(strconv.Quote(id)), []byte(`\"` + id + `\"`),
	}, func(form []byte) bool { return bytes.Contains(d.value, form) })
}

// addDeadLetterAggregates adds the aggregates whose create event is a dead letter of the customer.
func (p *Plan) addDeadLetterAggregates(ctx context.Context, tx pgx.Tx) error {
	return forEachDeadLetter(ctx, tx, func(d deadLetter) {
		for _, v := range p.scope {
			if d.belongsTo(p.ns, v) && d.customer(v) == p.customer && d.aggregate(v).ID != "" {
				p.add(v.Aggregate, d.aggregate(v).ID)
			}
		}
	})
}

// addDeadLetters adds the dead letters of the aggregates, and others that name the customer. Those
// of skipped aggregates are kept, because they may still have to be retried.
func (p *Plan) addDeadLetters(ctx context.Context, tx pgx.Tx) error {
	return forEachDeadLetter(ctx, tx, func(d deadLetter) {
		if a := p.ownerOf(d); a != nil {
			a.deadLetters = append(a.deadLetters, d.id)
			if a.SkipReason == "" {
				p.DeadLetters = append(p.DeadLetters, d.id)
			}
		} else if p.customer != "" && p.matchStray(d) {
			p.strays = append(p.strays, d.id)
			p.DeadLetters = append(p.DeadLetters, d.id)
		}
	})
}

// isOwn reports whether the record is from a topic of Ebb's own events, which name their saga.
func (d deadLetter) isOwn(ns names.Namespace) bool {
	return slices.Contains(schemas.OwnTopics(ns), d.topic)
}

func (p *Plan) ownerOf(d deadLetter) *Aggregate {
	for _, v := range p.scope {
		if d.belongsTo(p.ns, v) {
			if a := p.find(d.aggregate(v)); a != nil {
				return a
			}
		}
	}
	if !d.isOwn(p.ns) {
		return nil
	}
	for _, a := range p.Aggregates {
		if slices.ContainsFunc(a.events, func(id uuid.UUID) bool { return bytes.Contains(d.value, []byte(id.String())) }) {
			return a
		}
	}
	return nil
}

// matchStray reports whether a dead letter without a known aggregate names the customer, and notes
// its source as a match.
func (p *Plan) matchStray(d deadLetter) (found bool) {
	for _, v := range p.scope {
		if !d.belongsTo(p.ns, v) && d.source != v.Aggregate {
			continue
		}
		if customer := d.customer(v); customer == p.customer || customer == "" && d.contains(p.customer) {
			p.matched = append(p.matched, v.Aggregate)
			found = true
		}
	}
	return found || d.isOwn(p.ns) && d.contains(p.customer)
}
