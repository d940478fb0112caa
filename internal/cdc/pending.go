package cdc

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/sources"
)

// PendingRows calls each with the value of [RowKeySQL] for the rows that a source's slot has yet to
// deliver, without consuming them. There are none if the slot is missing or in use. slot is the slot of
// Ebb's own stream.
func PendingRows(ctx context.Context, conn pgsession.Database, spec *sources.Spec, slot string, each func(key []byte) error) error {
	relations := map[uint32]*pglogrepl.RelationMessage{}
	return SourceStream(spec, slot).peek(ctx, conn, "RI", func(message pglogrepl.Message) error {
		switch m := message.(type) {
		case *pglogrepl.RelationMessage:
			relations[m.RelationID] = m
		case *pglogrepl.InsertMessage:
			if r := relations[m.RelationID]; r != nil && r.Namespace+"."+r.RelationName == spec.Outbox.Table {
				return each(rowKey(spec, r, m.Tuple))
			}
		}
		return nil
	})
}

// PendingLayouts returns the Relation messages of the rows that the slot has yet to deliver, and the Type messages
// of their columns by OID. It consumes nothing, and returns none if the slot is missing or in use. conn is connected
// to the table's database.
func (s Stream) PendingLayouts(
	ctx context.Context, conn pgsession.Database,
) (relations []*pglogrepl.RelationMessage, types map[uint32]*pglogrepl.TypeMessage, err error) {
	types = map[uint32]*pglogrepl.TypeMessage{}
	err = s.peek(ctx, conn, "RY", func(message pglogrepl.Message) error {
		switch m := message.(type) {
		case *pglogrepl.RelationMessage:
			relations = append(relations, m)
		case *pglogrepl.TypeMessage:
			types[m.DataType] = m
		}
		return nil
	})
	return relations, types, err
}

// peek calls each for the slot's pending messages of some types. types holds their first bytes, such as R for a
// Relation message and I for an Insert message (PostgreSQL, "Logical Replication Message Formats").
func (s Stream) peek(ctx context.Context, conn pgsession.Database, types string, each func(pglogrepl.Message) error) error {
	// ForEachRow returns the error
	rows, _ := conn.Query(ctx, `SELECT data FROM pg_replication_slots s,
		pg_logical_slot_peek_binary_changes(s.slot_name, NULL, NULL, 'proto_version', '1', 'publication_names', $2)
		WHERE s.slot_name = $1 AND NOT s.active AND strpos($3::text, chr(get_byte(data, 0))) > 0`,
		s.Slot, pgx.Identifier{s.Publication}.Sanitize(), types)
	var data []byte
	_, err := pgx.ForEachRow(rows, []any{&data}, func() error {
		message, err := pglogrepl.Parse(data)
		if err != nil {
			return err
		}
		return each(message)
	})
	if err != nil {
		return fmt.Errorf("read the pending rows of slot %s: %w", s.Slot, err)
	}
	return nil
}

// rowKey evaluates [RowKeySQL] for a tuple in text format.
func rowKey(spec *sources.Spec, r *pglogrepl.RelationMessage, tuple *pglogrepl.TupleData) []byte {
	text := func(f sources.Field) []byte {
		name := cmp.Or(f.Name, spec.Fields.Payload.Name)
		i := slices.IndexFunc(r.Columns, func(c *pglogrepl.RelationMessageColumn) bool { return c.Name == name })
		if i < 0 || tuple.Columns[i].DataType != pglogrepl.TupleDataTypeText {
			return nil
		}
		return tuple.Columns[i].Data
	}
	return RowKey(text(spec.Fields.ID), text(spec.Fields.Key))
}
