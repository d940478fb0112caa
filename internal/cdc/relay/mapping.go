package relay

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/wording/suggest"
	"github.com/ebbline/ebb/schemas"
)

// mappedField is a field of a source that is read from a column.
type mappedField struct {
	sources.Field
	key    string // in the source file, below "fields"
	header string // empty for the record key and the payload
}

// Values of mappedField.key with their own conversion.
const (
	fieldKey     = "key"
	fieldPayload = "payload"
	fieldTime    = "time"
)

// mappedFields returns the record key, the payload and then the headers in order, for a table with
// the given columns.
func mappedFields(spec *sources.Spec, columns []tableColumn) []mappedField {
	f := spec.Fields
	f.Key.Name = cmp.Or(f.Key.Name, f.Payload.Name)
	byHeader := map[string]mappedField{
		schemas.HeaderID:               {Field: f.ID, key: "id"},
		schemas.HeaderEventType:        {Field: f.Type, key: "type"},
		schemas.HeaderAggregateVersion: {Field: f.Version, key: "version"},
		schemas.HeaderTraceParent:      {Field: f.TraceParent, key: "traceparent"},
		schemas.HeaderAggregateType:    {Field: f.Aggregate, key: "aggregate"},
		schemas.HeaderEventTime:        {Field: f.Time, key: fieldTime},
		schemas.HeaderSchemaVersion:    {key: "schema_version"},
	}
	out := []mappedField{{Field: f.Key, key: fieldKey}, {Field: f.Payload, key: fieldPayload}}
	columnNames := make([]string, len(columns))
	for i, c := range columns {
		columnNames[i] = c.Name
	}
	for _, h := range cdc.Headers(spec, columnNames) {
		field := byHeader[h.Name]
		field.Name = h.Column
		field.header = h.Name
		out = append(out, field)
	}
	return out
}

// holdsDocument reports whether the field's column holds a document rather than a single value.
func (f mappedField) holdsDocument() bool { return f.Path != nil || f.key == fieldPayload }

// converter returns the field's conversion for a column, or nil if its type is unsupported.
func (f mappedField) converter(c tableColumn) convertFunc {
	documentTypes := []uint32{pgtype.ByteaOID, pgtype.TextOID, pgtype.VarcharOID, pgtype.BPCharOID, pgtype.JSONOID, pgtype.JSONBOID}
	switch {
	case f.holdsDocument() && !slices.Contains(documentTypes, c.OID):
		return nil
	case f.key == fieldKey && f.Path != nil:
		return keyAtPath(f.Field, payloadOf(c.OID))
	case f.holdsDocument():
		return payloadOf(c.OID)
	case f.key == fieldTime:
		return timeOf(c.OID, c.Modifier)
	}
	return textOf(c.OID)
}

func (f mappedField) supportedTypes() string {
	switch {
	case f.holdsDocument():
		return "json, jsonb, text or bytea"
	case f.key == fieldTime:
		return "timestamptz, timestamp, an integer type or text"
	}
	return "text, uuid, numeric, an enum or an integer type"
}

// keyAtPath evaluates the key's path on write, because the key determines the partition. A row
// without a value at the path gets a null key.
func keyAtPath(f sources.Field, document convertFunc) convertFunc {
	return func(value []byte) ([]byte, error) {
		data, err := document(value)
		if err != nil {
			return nil, err
		}
		doc, _ := sources.ParseDocument(data) // invalid JSON yields null
		if key, ok := f.Text(doc); ok {
			return []byte(key), nil
		}
		return nil, nil
	}
}

// find returns the field's column, or false if it is missing or has an unsupported type.
func (f mappedField) find(columns []tableColumn) (column, bool) {
	i := columnIndex(columns, f.Name)
	if i < 0 {
		return column{}, false
	}
	c := column{index: i, convert: f.converter(columns[i])}
	return c, c.convert != nil
}

// newPlan returns the plan for rows with the given columns, and the mapped fields that find did not
// locate. Their values are null.
func newPlan(
	ns names.Namespace, spec *sources.Spec, columns []tableColumn, find func(mappedField) (column, bool),
) (p *plan, missing []mappedField) {
	p = &plan{table: spec.Outbox.Table, topic: spec.Topic(ns), columns: len(columns)}
	for _, f := range mappedFields(spec, columns) {
		c, ok := find(f)
		if !ok {
			missing = append(missing, f)
		}
		c.header = f.header
		switch f.key {
		case fieldKey:
			p.key = c
		case fieldPayload:
			p.payload = c
		default:
			p.headers = append(p.headers, c)
		}
	}
	return p, missing
}

// findEarlier locates the field in rows that were written when the table had other columns than it
// has now.
func (f mappedField) findEarlier(then, now []tableColumn, earlier []*sources.Spec) (column, bool) {
	if c, ok := f.find(then); ok {
		return c, true
	}
	for _, spec := range earlier {
		for _, old := range mappedFields(spec, then) {
			// Readers apply the current path to everything but the key.
			if old.key != f.key || f.key != fieldKey && old.path() != f.path() {
				continue
			}
			if c, ok := old.find(then); ok {
				return c, true
			}
		}
	}
	f.Name = formerName(f.Name, then, now)
	return f.find(then)
}

func (f mappedField) path() string {
	if f.Path == nil {
		return ""
	}
	return f.Path.String()
}

// formerName returns the name that a column had before it was renamed, or "" if that is uncertain.
// Renaming keeps a column's position, but dropping an earlier column shifts it.
func formerName(name string, then, now []tableColumn) string {
	now = slices.DeleteFunc(slices.Clone(now), func(c tableColumn) bool { return c.Generated })
	i := columnIndex(now, name)
	if i < 0 || i >= len(then) || then[i].OID != now[i].OID || columnIndex(now, then[i].Name) >= 0 {
		return ""
	}
	if now[i].Number == i+1 || i+1 < min(len(then), len(now)) && then[i+1].Name == now[i+1].Name {
		return then[i].Name
	}
	return ""
}

// noteSourceRelation handles a Relation message in a source's stream. The server repeats those messages after each
// VACUUM or ANALYZE, and all rows wait while one is handled.
//
// The plan for any table but the source's takes several connections, so it waits for a row of that table. A partition
// usually has none, because its rows are published as those of its root.
func (s *stream) noteSourceRelation(ctx context.Context, m *pglogrepl.RelationMessage) error {
	if m.Namespace+"."+m.RelationName != s.engine.relay.cfg.Source.Outbox.Table {
		s.unplanned[m.RelationID] = m
		return nil
	}
	delete(s.unplanned, m.RelationID)
	return s.sourceRelation(ctx, m)
}

// planRelationOf builds the plan for an inserted row, if noteSourceRelation has put that off.
func (s *stream) planRelationOf(ctx context.Context, insert []byte) error {
	if len(insert) < 4 {
		return errShortInsert
	}
	m := s.unplanned[binary.BigEndian.Uint32(insert)]
	if m == nil {
		return nil
	}
	delete(s.unplanned, m.RelationID)
	return s.sourceRelation(ctx, m)
}

// sourceRelation builds the plan for a relation in a source's stream. The message describes the
// table as it was when the next row was written.
func (s *stream) sourceRelation(ctx context.Context, m *pglogrepl.RelationMessage) error {
	cfg := s.engine.relay.cfg
	name := m.Namespace + "." + m.RelationName
	columns, err := relationColumns(s.baseType, m)
	if err != nil {
		return err
	}
	p, missing := newPlan(cfg.Namespace, cfg.Source, columns, func(f mappedField) (column, bool) { return f.find(columns) })
	s.router.plans[m.RelationID] = p
	if name == cfg.Source.Outbox.Table && len(missing) == 0 {
		return nil
	}
	now, err := s.awaitTable(ctx)
	if err != nil {
		return err
	}
	p, lacking, err := cfg.relationPlan(s.queryRow, m, columns, now)
	if err != nil {
		return err
	}
	s.router.plans[m.RelationID] = p
	if p == nil {
		cfg.Logger.WarnContext(ctx, "relay: ignoring a published table that is not the source's outbox", "table", name)
		return nil
	}
	return s.requireColumns(lacking)
}

// relationPlan returns the plan for a relation with the given columns, or nil if it is not the source's table. Its rows must
// not be published if lacking names any columns.
func (c Config) relationPlan(
	query rowQuery, m *pglogrepl.RelationMessage, columns []tableColumn, now *table,
) (p *plan, lacking []string, err error) {
	owned, err := c.ownsRelation(query, m, now)
	if err != nil {
		return nil, nil, err
	}
	if !owned {
		return nil, nil, nil
	}
	p, lacking = c.earlierPlan(columns, now)
	if c.Source.Outbox.RowsDeleted() {
		// No table could supply these rows. They are published with null values, so that readers reject those that lack a
		// required field.
		return p, nil, nil
	}
	return p, lacking, nil
}

// relationColumns returns the columns of a Relation message, with their wire types.
func relationColumns(baseType func(oid uint32) (uint32, error), m *pglogrepl.RelationMessage) ([]tableColumn, error) {
	columns := make([]tableColumn, len(m.Columns))
	for i, c := range m.Columns {
		columns[i] = tableColumn{Name: c.Name, OID: c.DataType, Modifier: c.TypeModifier}
		if c.DataType < firstUserOID {
			continue
		}
		base, err := baseType(c.DataType)
		if err != nil {
			return nil, fmt.Errorf("read type of column %s: %w", c.Name, err)
		}
		columns[i].OID = base
	}
	return columns, nil
}

// ownsRelation reports whether a relation is the source's table, under any name, or one of its partitions.
func (c Config) ownsRelation(query rowQuery, m *pglogrepl.RelationMessage, now *table) (owned bool, err error) {
	hasName := func(spec *sources.Spec) bool { return spec.Outbox.Table == m.Namespace+"."+m.RelationName }
	if hasName(c.Source) || slices.ContainsFunc(c.Earlier, hasName) {
		return true, nil
	}
	err = query("SELECT $1::oid = $2::oid OR $1::oid IN (SELECT relid FROM pg_partition_tree($2::oid))", []any{m.RelationID, now.oid}, &owned)
	return owned, err
}

// earlierPlan returns the plan for rows that were written with the given columns. The rows are incomplete if lacking
// names any mapped columns, which were then absent or had an unsupported type.
func (c Config) earlierPlan(columns []tableColumn, now *table) (p *plan, lacking []string) {
	p, missing := newPlan(c.Namespace, c.Source, columns, func(f mappedField) (column, bool) {
		return f.findEarlier(columns, now.columns, c.Earlier)
	})
	for _, f := range missing {
		if !f.addedSince(c.Earlier, columns) {
			lacking = append(lacking, f.Name)
		}
	}
	return p, lacking
}

// addedSince reports whether an earlier mapping did without the field. Rows that were written under it cannot
// be expected to have the column.
func (f mappedField) addedSince(earlier []*sources.Spec, columns []tableColumn) bool {
	return slices.ContainsFunc(earlier, func(spec *sources.Spec) bool {
		return !slices.ContainsFunc(mappedFields(spec, columns), func(old mappedField) bool { return old.key == f.key })
	})
}

// awaitTable blocks until the source's table matches its mapping. It keeps the stream open, because
// reconnecting would resend the transaction's records.
func (s *stream) awaitTable(ctx context.Context) (t *table, err error) {
	spec := s.engine.relay.cfg.Source
	for {
		err = s.withConn(func(ctx context.Context, conn *pgx.Conn) (err error) {
			t, err = checkedTable(ctx, conn, spec)
			return err
		})
		mismatch, ok := errors.AsType[*TableError](err)
		if !ok {
			return t, err
		}
		blocked := &RowError{Table: spec.Outbox.Table, LSN: s.commit.lsn, Err: err, fix: MappingFix(spec, mismatch).String()}
		s.engine.relay.setRowError(ctx, blocked)
		if !sleep.For(ctx, time.Second) || s.engine.failure() != nil {
			return nil, blocked
		}
	}
}

// MappingFix returns the advice for a table that no longer matches its source's mapping.
func MappingFix(spec *sources.Spec, err *TableError) suggest.Fix {
	if !err.Missing {
		note := fmt.Sprintf("change the table back, or correct %s and %s; no rows are lost", spec.File, suggest.ApplyUnlessWatched())
		return suggest.Fix{Note: note}
	}
	return cdc.MissingTableFix(spec.Aggregate, err.Table)
}
