package sagastore

import (
	"encoding/binary"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/saga"
)

// record decodes a row's values sequentially from PostgreSQL's binary format. It is the counterpart
// of table. The statement fixes the column types, so individual values are not checked; see
// requireBinaryFormat.
type record struct {
	values [][]byte
	at     int
	err    error // first decoding error
}

// requireBinaryFormat returns an error if the connection delivers rows in text format.
func requireBinaryFormat(fields []pgconn.FieldDescription) error {
	for _, f := range fields {
		if f.Format != pgtype.BinaryFormatCode && f.DataTypeOID != pgtype.TextOID { // text is identical in both formats
			return fmt.Errorf("column %s is in text format; remove default_query_exec_mode from the DSN: prepared statements are required", f.Name)
		}
	}
	return nil
}

func (r *record) next() []byte {
	v := r.values[r.at]
	r.at++
	return v
}

func (r *record) text() string { return string(r.next()) }

func (r *record) bool() bool { return r.next()[0] != 0 }

func (r *record) int16() int16 { return int16(binary.BigEndian.Uint16(r.next())) }

func (r *record) int32() int { return int(int32(binary.BigEndian.Uint32(r.next()))) }

func (r *record) int64() int64 { return int64(binary.BigEndian.Uint64(r.next())) }

// time returns zero for NULL.
func (r *record) time() saga.Instant {
	v := r.next()
	if v == nil {
		return 0
	}
	return saga.Instant(binary.BigEndian.Uint64(v)) + epoch
}

// parseEnum decodes a text column as an enum using parse.
func parseEnum[T any](r *record, parse func(string) (T, error)) T {
	v, err := parse(r.text())
	if err != nil && r.err == nil {
		r.err = err
	}
	return v
}
