package relay

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pglogrepl"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/schemas"
)

// headers lists, in order, the optional columns that become record headers after `id`.
var headers = []struct{ column, header string }{
	{"type", schemas.HeaderEventType},
	{"version", schemas.HeaderAggregateVersion},
	{"schema_version", schemas.HeaderSchemaVersion},
	{"traceparent", schemas.HeaderTraceParent},
}

// router converts rows to records, keeping one plan per relation in the current stream. It is not
// safe for concurrent use.
type router struct {
	// baseType returns the wire type of a user-defined type.
	baseType func(oid uint32) (uint32, error)
	plans    map[uint32]*plan // nil entry if the relation is not an outbox
	row      []cell           // buffer for the next row
	maxBytes int              // maximum record size in bytes
	prefix   string           // of the topics
}

func newRouter(cfg Config, baseType func(oid uint32) (uint32, error)) *router {
	return &router{
		baseType: baseType, plans: map[uint32]*plan{}, maxBytes: int(cfg.MaxRecordBytes) - batchOverhead, prefix: cfg.Namespace.Topic(""),
	}
}

// plan maps a table's columns to record fields.
type plan struct {
	table               string
	columns             int
	key, route, payload column
	headers             []column
	topic               string // set instead of route for a source
	prefix              string // precedes the route in the topic
}

// column is a column that is written to a record.
type column struct {
	index   int
	header  string
	convert convertFunc // nil if the row lacks the column
}

// errNoOutbox indicates that a table lacks the column that determines the topic.
var errNoOutbox = errors.New("not an outbox table: missing column aggregatetype")

// relation builds a table's plan from its Relation message, which the server sends before the first
// row and after each schema change.
func (r *router) relation(m *pglogrepl.RelationMessage) error {
	p := &plan{table: m.Namespace + "." + m.RelationName, columns: len(m.Columns), prefix: r.prefix}
	r.plans[m.RelationID] = nil
	has := func(name string) bool {
		return slices.ContainsFunc(m.Columns, func(c *pglogrepl.RelationMessageColumn) bool { return c.Name == name })
	}
	if !has("aggregatetype") {
		return &RowError{Table: p.table, Err: errNoOutbox}
	}
	var err error
	find := func(name, header string, conversion func(uint32) convertFunc) column {
		c, problem := r.column(m.Columns, name, conversion)
		if problem != nil && err == nil {
			err = problem
		}
		c.header = header
		return c
	}
	p.headers = []column{find("id", schemas.HeaderID, textOf)}
	p.key = find("aggregateid", "", textOf)
	p.route = find("aggregatetype", "", textOf)
	p.payload = find("payload", "", payloadOf)
	for _, h := range headers {
		if has(h.column) {
			p.headers = append(p.headers, find(h.column, h.header, textOf))
		}
	}
	if _, ok := errors.AsType[*columnError](err); ok {
		return &RowError{Table: p.table, Err: err}
	}
	if err == nil {
		r.plans[m.RelationID] = p
	}
	return err
}

// columnError indicates that a column is missing or has an unsupported type.
type columnError struct{ column, problem string }

func (e *columnError) Error() string { return "column " + e.column + " " + e.problem }

// firstUserOID is the first OID of user-defined objects.
const firstUserOID = 16384

func (r *router) column(columns []*pglogrepl.RelationMessageColumn, name string, conversion func(uint32) convertFunc) (column, error) {
	index := slices.IndexFunc(columns, func(c *pglogrepl.RelationMessageColumn) bool { return c.Name == name })
	if index < 0 {
		return column{}, &columnError{name, "does not exist or is not published"}
	}
	oid := columns[index].DataType
	if oid >= firstUserOID {
		var err error
		oid, err = r.baseType(oid)
		if err != nil {
			return column{}, fmt.Errorf("read type of column %s: %w", name, err)
		}
	}
	convert := conversion(oid)
	if convert == nil {
		return column{}, &columnError{name, "has an unsupported type; use text, json, uuid or an integer type, or bytea for the payload"}
	}
	return column{index: index, convert: convert}, nil
}

// record returns the record for an inserted row, or nil if the table is not an outbox.
//
// insert is the message without its type byte. It is copied, so the record does not alias it.
func (r *router) record(insert []byte) (*kgo.Record, error) {
	if len(insert) < 4 {
		return nil, errShortInsert
	}
	relation := binary.BigEndian.Uint32(insert)
	p, known := r.plans[relation]
	if !known {
		return nil, fmt.Errorf("received a row for unknown relation %d", relation)
	}
	if p == nil {
		return nil, nil
	}
	var err error
	_, r.row, err = decodeInsert(bytes.Clone(insert), r.row[:0])
	if err != nil {
		return nil, err
	}
	if len(r.row) != p.columns {
		return nil, fmt.Errorf("row in %s has %d columns, expected %d", p.table, len(r.row), p.columns)
	}
	return r.validate(p, r.row)
}

// validate converts a row to a record. It returns a RowError if the row is invalid or too large.
func (r *router) validate(p *plan, row []cell) (*kgo.Record, error) {
	record, err := p.record(row)
	if n := size(record); err == nil && n > r.maxBytes && !mayOmit(record) {
		err = fmt.Errorf("record size of %d bytes exceeds the limit of %d", n, r.maxBytes)
	}
	if err != nil {
		return nil, &RowError{Table: p.table, ID: recordID(record), Err: err}
	}
	return record, nil
}

func (p *plan) record(row []cell) (_ *kgo.Record, err error) {
	value := func(c column) []byte {
		v, problem := c.value(row)
		if problem != nil && err == nil {
			err = fmt.Errorf("column %d: %w", c.index+1, problem)
		}
		return v
	}
	record := &kgo.Record{Topic: p.topic, Key: value(p.key), Value: value(p.payload), Headers: make([]kgo.RecordHeader, 0, len(p.headers))}
	for _, h := range p.headers {
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: h.header, Value: value(h)})
	}
	if p.topic != "" {
		return record, err // readers turn a source's incomplete rows into dead letters
	}
	route := value(p.route)
	record.Topic = p.prefix + string(route)
	switch {
	case err != nil:
	case record.Headers[0].Value == nil:
		err = errors.New("column id is null")
	case len(route) == 0 || !validTopic(record.Topic):
		err = fmt.Errorf("aggregatetype %q is not valid in a topic name: use 1 to %d characters from a-z A-Z 0-9 . _ -",
			route, maxTopic-len(p.prefix))
	}
	return record, err
}

// value returns the column's text, or nil for NULL. An empty value is non-nil.
func (c column) value(row []cell) ([]byte, error) {
	if c.convert == nil {
		return nil, nil
	}
	switch cell := row[c.index]; cell.kind {
	case cellNull:
		return nil, nil
	case cellBinary:
		return c.convert(cell.data)
	default:
		return nil, fmt.Errorf("unexpected value format %q, expected binary", cell.kind)
	}
}

// size returns the number of bytes in a record.
func size(record *kgo.Record) int {
	n := len(record.Key) + len(record.Value)
	for _, h := range record.Headers {
		n += len(h.Key) + len(h.Value)
	}
	return n
}

// maxTopic is the maximum length of a topic name.
const maxTopic = 249

func validTopic(name string) bool {
	if len(name) == 0 || len(name) > maxTopic || name == "." || name == ".." {
		return false
	}
	for i := range len(name) {
		c := name[i]
		ok := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '_' || c == '-'
		if !ok {
			return false
		}
	}
	return true
}
