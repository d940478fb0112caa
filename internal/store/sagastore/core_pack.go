package sagastore

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/saga"
)

// table accumulates rows for a single statement argument: an array of an ebb composite type,
// encoded directly in PostgreSQL's binary format. One array per column would cost the server a
// function scan each (80 µs of fixed overhead for a step's columns) and cost this process an
// allocation per value passed through an interface.
type table struct {
	of   string // unqualified composite type name
	n    int
	rows []byte // length-prefixed rows
	at   int    // offset of the current row
	cols uint32 // values in the current row so far
}

// Composite type names. A release that changes the columns must create a new type, because the
// previous release still uses the old one.
const (
	sagaRow         = "saga_row"
	stepRow         = "step_row_2"
	newEvent        = "new_event"
	newRequest      = "new_request"
	newCall         = "new_call"
	newOffset       = "new_offset"
	newDeadLetter   = "new_dead_letter"
	newCancelMarker = "new_cancel_marker"
)

// empty returns an empty table that reuses t's buffer.
func (t *table) empty() table { return table{rows: t.rows[:0]} }

// row starts a new row. Values must be written in the type's column order.
func (t *table) row(of string) *table {
	t.end()
	t.of = of
	t.at = len(t.rows)
	t.cols = 0
	t.n++
	t.rows = append(t.rows, 0, 0, 0, 0, 0, 0, 0, 0) // placeholders for length and column count
	return t
}

// end completes the current row.
func (t *table) end() {
	if t.n > 0 {
		binary.BigEndian.PutUint32(t.rows[t.at:], uint32(len(t.rows)-t.at-4))
		binary.BigEndian.PutUint32(t.rows[t.at+4:], t.cols)
	}
}

// next writes the header for a value of size bytes. A size of -1 means NULL.
func (t *table) next(oid uint32, size int) {
	t.cols++
	t.rows = binary.BigEndian.AppendUint32(t.rows, oid)
	t.rows = binary.BigEndian.AppendUint32(t.rows, uint32(size))
}

// text sanitizes and writes a string. PostgreSQL rejects NUL and invalid UTF-8, but every result
// must be stored.
func (t *table) text(s string) { t.name(sanitize(s)) }

// name writes a string that needs no sanitizing.
func (t *table) name(s string) {
	t.next(pgtype.TextOID, len(s))
	t.rows = append(t.rows, s...)
}

// optionalText writes a string that needs no sanitizing, or NULL.
func (t *table) optionalText(s pgtype.Text) {
	if !s.Valid {
		t.next(pgtype.TextOID, -1)
		return
	}
	t.name(s.String)
}

// texts writes an array of strings that need no sanitizing, or NULL if it is empty.
func (t *table) texts(list []string) {
	var b []byte
	if len(list) > 0 {
		b = appendArrayHeader(b, pgtype.TextOID, len(list))
	}
	for _, s := range list {
		b = append(binary.BigEndian.AppendUint32(b, uint32(len(s))), s...)
	}
	t.encoded(pgtype.TextArrayOID, b)
}

// int64s writes an array of integers, or NULL if it is empty.
func (t *table) int64s(list []int64) {
	var b []byte
	if len(list) > 0 {
		b = appendArrayHeader(b, pgtype.Int8OID, len(list))
	}
	for _, v := range list {
		b = binary.BigEndian.AppendUint32(b, 8)
		b = binary.BigEndian.AppendUint64(b, uint64(v))
	}
	t.encoded(pgtype.Int8ArrayOID, b)
}

func (t *table) numeric(n pgtype.Numeric) {
	// Encode returns nil for NULL, and does not fail for a Numeric.
	b, _ := pgtype.NumericCodec{}.PlanEncode(nil, pgtype.NumericOID, pgtype.BinaryFormatCode, n).Encode(n, nil)
	t.encoded(pgtype.NumericOID, b)
}

// bytes writes a bytea value, or NULL if b is nil.
func (t *table) bytes(b []byte) { t.encoded(pgtype.ByteaOID, b) }

// encoded writes a value in binary format, or NULL if b is nil.
func (t *table) encoded(oid uint32, b []byte) {
	if b == nil {
		t.next(oid, -1)
		return
	}
	t.next(oid, len(b))
	t.rows = append(t.rows, b...)
}

func (t *table) uuid(id [16]byte) {
	t.next(pgtype.UUIDOID, len(id))
	t.rows = append(t.rows, id[:]...)
}

// optionalUUID writes a UUID; zero is NULL.
func (t *table) optionalUUID(id [16]byte) {
	if id == [16]byte{} {
		t.next(pgtype.UUIDOID, -1)
		return
	}
	t.uuid(id)
}

func (t *table) bool(v bool) {
	t.next(pgtype.BoolOID, 1)
	b := byte(0)
	if v {
		b = 1
	}
	t.rows = append(t.rows, b)
}

func (t *table) int16(v int16) {
	t.next(pgtype.Int2OID, 2)
	t.rows = binary.BigEndian.AppendUint16(t.rows, uint16(v))
}

func (t *table) int32(v int32) {
	t.next(pgtype.Int4OID, 4)
	t.rows = binary.BigEndian.AppendUint32(t.rows, uint32(v))
}

func (t *table) int64(v int64) {
	t.next(pgtype.Int8OID, 8)
	t.rows = binary.BigEndian.AppendUint64(t.rows, uint64(v))
}

// epoch is PostgreSQL's timestamp epoch, in Unix microseconds.
const epoch = 946_684_800_000_000

// time writes an instant; zero is NULL.
func (t *table) time(at saga.Instant) {
	if at == 0 {
		t.next(pgtype.TimestamptzOID, -1)
		return
	}
	t.next(pgtype.TimestamptzOID, 8)
	t.rows = binary.BigEndian.AppendUint64(t.rows, uint64(at-epoch))
}

const maxText = 2000

func sanitize(s string) string {
	if len(s) > maxText {
		s = s[:maxText]
	}
	return strings.ReplaceAll(strings.ToValidUTF8(s, "\uFFFD"), "\x00", "\uFFFD")
}

// typesSQL selects the composite types and their array types.
const typesSQL = `SELECT typname, oid, typarray FROM pg_type WHERE typnamespace = 'ebb'::regnamespace
	AND typtype = 'c' AND typname = ANY ($1::text[])`

var types = []string{sagaRow, stepRow, newEvent, newRequest, newCall, newOffset, newDeadLetter, newCancelMarker}

// registerTypes registers the codecs that let conn accept a table as an argument.
func registerTypes(ctx context.Context, conn *pgx.Conn) error {
	m := conn.TypeMap()
	if _, known := m.TypeForName(types[0]); known {
		return nil
	}
	rows, _ := conn.Query(ctx, typesSQL, types) // ForEachRow returns the error
	var found []*pgtype.Type
	var name string
	var oid, array uint32
	_, err := pgx.ForEachRow(rows, []any{&name, &oid, &array}, func() error {
		found = append(found, &pgtype.Type{Name: name, OID: array, Codec: packed{&pgtype.ByteaCodec{}, name, oid}})
		return nil
	})
	if err != nil {
		return fmt.Errorf("load types of schema ebb: %w", err)
	}
	if len(found) < len(types) {
		return fmt.Errorf("schema ebb has %d of the %d required types; run `ebb admin migrate`", len(found), len(types))
	}
	for _, t := range found {
		m.RegisterType(t)
	}
	return nil
}

// errTypesChanged is transient, because new connections reload the types.
var errTypesChanged = errors.New("types in schema ebb were recreated; reconnecting")

// typesChanged reports whether a write failed because its arguments could not be encoded. This
// happens only if the connection's type OIDs are stale, for example after a dump is restored in
// place.
func typesChanged(err error) bool {
	_, preprocessing := errors.AsType[pgx.ErrPreprocessingBatch](err)
	_, fromServer := errors.AsType[*pgconn.PgError](err)
	return preprocessing && !fromServer && !Retryable(err) && !errors.Is(err, context.Canceled)
}

// packed is a write-only codec that encodes a table as an array.
type packed struct {
	pgtype.Codec
	name    string
	element uint32
}

// PlanEncode implements pgtype.Codec.
func (p packed) PlanEncode(_ *pgtype.Map, _ uint32, format int16, value any) pgtype.EncodePlan {
	if t, ok := value.(*table); ok && format == pgtype.BinaryFormatCode && t.of == p.name {
		return p
	}
	return nil
}

// Encode implements pgtype.EncodePlan. It encodes a one-dimensional, 1-based array without NULLs.
func (p packed) Encode(value any, buf []byte) ([]byte, error) {
	t := value.(*table)
	t.end()
	buf = slices.Grow(buf, 20+len(t.rows))
	return append(appendArrayHeader(buf, p.element, t.n), t.rows...), nil
}

func appendArrayHeader(buf []byte, element uint32, n int) []byte {
	for _, word := range [...]uint32{1, 0, element, uint32(n), 1} {
		buf = binary.BigEndian.AppendUint32(buf, word)
	}
	return buf
}
