package cdc

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/sources"
)

// PendingRows calls each with the value of [RowKeySQL] for the rows that a source's slot has yet to
// deliver, without consuming them. There are none if the slot is missing or in use. slot is the slot of
// Ebb's own stream.
func PendingRows(ctx context.Context, conn pgsession.Database, spec *sources.Spec, slot string, each func(key []byte) error) error {
	stream := spec.Stream(slot)
	// ForEachRow returns the error
	rows, _ := conn.Query(ctx, `SELECT data FROM pg_replication_slots s,
		pg_logical_slot_peek_binary_changes(s.slot_name, NULL, NULL, 'proto_version', '1', 'publication_names', $2)
		WHERE s.slot_name = $1 AND NOT s.active`, stream.Slot, pgx.Identifier{stream.Publication}.Sanitize())
	relations := map[uint32]*pglogrepl.RelationMessage{}
	var data []byte
	_, err := pgx.ForEachRow(rows, []any{&data}, func() error {
		message, err := pglogrepl.Parse(data)
		switch m := message.(type) {
		case *pglogrepl.RelationMessage:
			relations[m.RelationID] = m
		case *pglogrepl.InsertMessage:
			if r := relations[m.RelationID]; r != nil && r.Namespace+"."+r.RelationName == spec.Outbox.Table {
				return each(rowKey(spec, r, m.Tuple))
			}
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("read the pending rows of slot %s: %w", stream.Slot, err)
	}
	return nil
}

// rowKey evaluates [RowKeySQL] for a tuple in text format.
func rowKey(spec *sources.Spec, r *pglogrepl.RelationMessage, tuple *pglogrepl.TupleData) []byte {
	var key []byte
	var parts [][]byte
	for _, f := range []sources.Field{spec.Fields.ID, spec.Fields.Key} {
		name := cmp.Or(f.Name, spec.Fields.Payload.Name)
		i := slices.IndexFunc(r.Columns, func(c *pglogrepl.RelationMessageColumn) bool { return c.Name == name })
		if i >= 0 && tuple.Columns[i].DataType == pglogrepl.TupleDataTypeText {
			parts = append(parts, tuple.Columns[i].Data)
		}
		sum := sha256.Sum256(bytes.Join(parts, []byte("/")))
		key = append(key, sum[:hashSize]...)
	}
	return key
}
