package schemas

import (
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

// Encode encodes an event in the Confluent wire format. The schema ID is fetched from the registry
// on first use and then cached. Call [Client.Warm] at startup so that encoding inside a transaction
// never waits for the registry.
//
// Encode returns an [EncodeError] if the schema cannot represent the value exactly.
func (c *Codec) Encode(ctx context.Context, e Event) ([]byte, error) {
	m, body, err := c.client.events.encodeBody(e)
	if err != nil {
		return nil, err
	}
	id, err := c.client.idOf(ctx, m)
	if err != nil {
		return nil, err
	}
	size := headerLen + len(body)
	if err := checkEncodedSize(m, size); err != nil {
		return nil, err
	}
	header := binary.BigEndian.AppendUint32(make([]byte, 1, size), uint32(id))
	return append(header, body...), nil
}

// encodeBody returns the type of an event, and its Avro encoding without a header.
func (c *Contract) encodeBody(e Event) (*message, []byte, error) {
	m := c.byType[e.EventType()]
	if m == nil {
		return nil, nil, &EncodeError{Type: fmt.Sprintf("%T", e), Detail: fmt.Sprintf("unknown event type %q", e.EventType())}
	}
	value := reflect.Indirect(reflect.ValueOf(e))
	if value.Type() != m.goType {
		return nil, nil, &EncodeError{Type: m.EventType, Detail: fmt.Sprintf("expected %s, got %T", m.goType, e)}
	}
	w := hamba.NewWriter(nil, 1024)
	if err := write(w, m.encodeSchema, value); err != nil {
		return nil, nil, &EncodeError{Type: m.EventType, Detail: err.Error()}
	}
	return m, w.Buffer(), nil
}

func checkEncodedSize(m *message, size int) error {
	if size > MaxPayload {
		return &EncodeError{Type: m.EventType, Detail: fmt.Sprintf("payload of %d bytes exceeds the limit of %d", size, MaxPayload)}
	}
	return nil
}

// write validates and writes v. Event structs are not marshaled directly because hamba ignores
// omitzero and would write "" instead of null.
func write(w *hamba.Writer, schema hamba.Schema, v reflect.Value) error {
	switch schema := schema.(type) {
	case *hamba.RecordSchema:
		return writeRecord(w, schema, v)
	case *hamba.ArraySchema:
		return writeItems(w, schema.Items(), v)
	case *hamba.MapSchema:
		return writeItems(w, schema.Values(), v)
	case *hamba.UnionSchema: // always ["null", T], which TestContract enforces
		if v.IsZero() {
			w.WriteLong(0)
			return nil
		}
		w.WriteLong(1)
		return write(w, schema.Types()[1], v)
	default:
		datum := v.Interface()
		if err := checkScalar(schema, datum); err != nil {
			return err
		}
		w.WriteVal(schema, datum)
		return w.Error
	}
}

// writeRecord writes a struct whose fields, except those tagged "-", are in schema order.
func writeRecord(w *hamba.Writer, schema *hamba.RecordSchema, v reflect.Value) error {
	fields := schema.Fields()
	for i := range v.NumField() {
		if v.Type().Field(i).Tag.Get("avro") == "-" {
			continue
		}
		if err := write(w, fields[0].Type(), v.Field(i)); err != nil {
			return fmt.Errorf("%s: %w", fields[0].Name(), err)
		}
		fields = fields[1:]
	}
	return nil
}

// writeItems writes a slice or a map as one block. It omits the optional byte size of the block, which
// not all Avro readers support.
func writeItems(w *hamba.Writer, item hamba.Schema, v reflect.Value) error {
	if v.Len() > 0 {
		w.WriteLong(int64(v.Len()))
	}
	for key, value := range v.Seq2() {
		if v.Kind() == reflect.Map {
			if err := checkScalar(nil, key.String()); err != nil {
				return err
			}
			w.WriteString(key.String())
		}
		if err := write(w, item, value); err != nil {
			return err
		}
	}
	w.WriteLong(0)
	return nil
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
