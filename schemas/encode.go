package schemas

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/big"
	"reflect"
	"time"
	"unicode/utf8"

	hamba "github.com/hamba/avro/v2"
)

// headerLen is the length of the Confluent wire header, a zero byte followed by the schema ID.
const headerLen = 5

// encoder omits the optional byte size of array blocks, which not all Avro readers support.
var encoder = hamba.Config{DisableBlockSizeHeader: true}.Freeze()

// Encode encodes an event in the Confluent wire format. The schema ID is fetched from the registry
// on first use and then cached. Call [Client.Warm] at startup so that encoding inside a transaction
// never waits for the registry.
//
// Encode returns an [EncodeError] if the schema cannot represent the value exactly.
func (c *Codec) Encode(ctx context.Context, e Event) ([]byte, error) {
	m := contract().byType[e.EventType()]
	if m == nil {
		return nil, &EncodeError{Type: fmt.Sprintf("%T", e), Detail: fmt.Sprintf("unknown event type %q", e.EventType())}
	}
	value := reflect.Indirect(reflect.ValueOf(e))
	if value.Type() != m.goType {
		return nil, &EncodeError{Type: m.EventType, Detail: fmt.Sprintf("expected %s, got %T", m.goType, e)}
	}
	datum, err := toDatum(m.encodeSchema, value)
	if err != nil {
		return nil, &EncodeError{Type: m.EventType, Detail: err.Error()}
	}
	id, err := c.client.idOf(ctx, m)
	if err != nil {
		return nil, err
	}
	body, err := encoder.Marshal(m.encodeSchema, datum)
	if err != nil {
		return nil, &EncodeError{Type: m.EventType, Detail: err.Error()}
	}
	size := headerLen + len(body)
	if size > MaxPayload {
		return nil, &EncodeError{Type: m.EventType, Detail: fmt.Sprintf("payload of %d bytes exceeds the limit of %d", size, MaxPayload)}
	}
	header := binary.BigEndian.AppendUint32(make([]byte, 1, size), uint32(id))
	return append(header, body...), nil
}

// toDatum validates v and converts it to hamba's generic representation. Event structs are not
// marshaled directly because hamba ignores omitzero and would write "" instead of null.
func toDatum(schema hamba.Schema, v reflect.Value) (any, error) {
	switch schema := schema.(type) {
	case *hamba.RecordSchema:
		return toRecord(schema, v)
	case *hamba.ArraySchema:
		items := make([]any, v.Len())
		for i := range items {
			var err error
			if items[i], err = toDatum(schema.Items(), v.Index(i)); err != nil {
				return nil, err
			}
		}
		return items, nil
	case *hamba.MapSchema:
		return toMap(schema, v)
	case *hamba.UnionSchema: // always ["null", T], which TestContract enforces
		if v.IsZero() {
			return nil, nil
		}
		return toDatum(schema.Types()[1], v)
	default:
		datum := v.Interface()
		return datum, checkScalar(schema, datum)
	}
}

// toRecord converts a struct whose fields, except those tagged "-", are in schema order.
func toRecord(schema *hamba.RecordSchema, v reflect.Value) (map[string]any, error) {
	fields := schema.Fields()
	record := make(map[string]any, len(fields))
	for i := range v.NumField() {
		if v.Type().Field(i).Tag.Get("avro") == "-" {
			continue
		}
		field := fields[len(record)]
		datum, err := toDatum(field.Type(), v.Field(i))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", field.Name(), err)
		}
		record[field.Name()] = datum
	}
	return record, nil
}

func toMap(schema *hamba.MapSchema, v reflect.Value) (map[string]any, error) {
	entries := make(map[string]any, v.Len())
	for key, value := range v.Seq2() {
		datum, err := toDatum(schema.Values(), value)
		if err = cmp.Or(err, checkScalar(nil, key.String())); err != nil {
			return nil, err
		}
		entries[key.String()] = datum
	}
	return entries, nil
}

// checkScalar rejects values that hamba would accept but that would not survive a round trip.
func checkScalar(schema hamba.Schema, v any) error {
	switch v := v.(type) {
	case string:
		if !utf8.ValidString(v) {
			return fmt.Errorf("string of %d bytes is not valid UTF-8", len(v))
		}
	case time.Time:
		if y := v.UTC().Year(); v.IsZero() || y < 1 || y > 9999 {
			return errors.New("time is unset or outside the years 1 to 9999")
		}
	case *big.Rat: // hamba silently drops excess fraction digits
		decimal := schema.(hamba.LogicalTypeSchema).Logical().(*hamba.DecimalLogicalSchema)
		return checkDecimal(v, decimal.Precision(), decimal.Scale())
	}
	return nil
}
