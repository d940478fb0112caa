package relay

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgtype"
)

// convertFunc converts the binary form of a column value into the bytes that Debezium's converters
// would write. It is not called for NULL. It may return its argument.
type convertFunc func(value []byte) ([]byte, error)

// textOf returns the function that converts a type to text for keys and headers, or nil if the type
// is unsupported.
func textOf(oid uint32) convertFunc {
	switch oid {
	case pgtype.TextOID, pgtype.VarcharOID, pgtype.BPCharOID, pgtype.NameOID, pgtype.JSONOID:
		return raw
	case pgtype.JSONBOID:
		return jsonbText
	case pgtype.UUIDOID:
		return uuidText
	case pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID:
		return integerText
	case pgtype.NumericOID:
		return numericText
	}
	return nil
}

// payloadOf returns the conversion function for a payload type. Bytes and text pass through
// unchanged.
func payloadOf(oid uint32) convertFunc {
	if oid == pgtype.ByteaOID {
		return raw
	}
	return textOf(oid)
}

func raw(v []byte) ([]byte, error) { return v, nil }

// errFormat returns the error for a malformed value. The error never includes the value.
func errFormat(kind string, value []byte) error {
	return fmt.Errorf("%d bytes are not a valid binary %s", len(value), kind)
}

func jsonbText(v []byte) ([]byte, error) {
	if len(v) < 1 || v[0] != 1 {
		return nil, errFormat("jsonb", v)
	}
	return v[1:], nil
}

func uuidText(v []byte) ([]byte, error) {
	if len(v) != 16 {
		return nil, errFormat("uuid", v)
	}
	return uuid.UUID(v).MarshalText()
}

func integerText(v []byte) ([]byte, error) {
	var n int64
	switch len(v) {
	case 2:
		n = int64(int16(binary.BigEndian.Uint16(v)))
	case 4:
		n = int64(int32(binary.BigEndian.Uint32(v)))
	case 8:
		n = int64(binary.BigEndian.Uint64(v))
	default:
		return nil, errFormat("number", v)
	}
	return strconv.AppendInt(nil, n, 10), nil
}

// numericText writes every digit, like Debezium with decimal.handling.mode=string.
func numericText(v []byte) ([]byte, error) {
	var n pgtype.Numeric
	var codec pgtype.NumericCodec
	if codec.PlanScan(nil, pgtype.NumericOID, pgtype.BinaryFormatCode, &n).Scan(v, &n) != nil {
		return nil, errFormat("numeric", v)
	}
	return codec.PlanEncode(nil, pgtype.NumericOID, pgtype.TextFormatCode, n).Encode(n, nil)
}

// timeOf returns the conversion function for an event time. Like Debezium, it writes timestamptz as
// RFC 3339, and timestamp as Unix time in UTC: milliseconds up to precision 3, else microseconds.
func timeOf(oid uint32, precision int32) convertFunc {
	if precision < 0 {
		precision = 6
	}
	switch {
	case oid == pgtype.TimestamptzOID:
		layout := strings.TrimSuffix("2006-01-02T15:04:05."+strings.Repeat("0", int(precision)), ".") + "Z"
		return timestampText(func(t time.Time) []byte { return t.AppendFormat(nil, layout) })
	case oid == pgtype.TimestampOID && precision <= 3:
		return timestampText(func(t time.Time) []byte { return strconv.AppendInt(nil, t.UnixMilli(), 10) })
	case oid == pgtype.TimestampOID:
		return timestampText(func(t time.Time) []byte { return strconv.AppendInt(nil, t.UnixMicro(), 10) })
	case oid == pgtype.UUIDOID:
		return nil
	}
	return textOf(oid)
}

func timestampText(format func(time.Time) []byte) convertFunc {
	return func(v []byte) ([]byte, error) {
		if len(v) != 8 {
			return nil, errFormat("timestamp", v)
		}
		switch micros := int64(binary.BigEndian.Uint64(v)); micros {
		case math.MaxInt64:
			return []byte("infinity"), nil
		case math.MinInt64:
			return []byte("-infinity"), nil
		default:
			return format(time.Unix(postgresEpoch.Unix()+micros/1e6, micros%1e6*1e3).UTC()), nil
		}
	}
}
