package schemas

import (
	"encoding/json"
	"errors"
	"fmt"

	twmb "github.com/twmb/avro"
)

// Format is the encoding in which an installation writes Ebb's own events. Readers accept both.
type Format string

// The formats. Their values are stored in the database and in Kafka.
const (
	Avro Format = "avro"
	JSON Format = "json"
)

// UnmarshalText accepts the value of a format, or an empty text for none.
func (f *Format) UnmarshalText(text []byte) error {
	switch format := Format(text); format {
	case Avro, JSON, "":
		*f = format
		return nil
	}
	return errors.New("must be json or avro")
}

// Name returns the format's name in a sentence.
func (f Format) Name() string {
	if f == JSON {
		return "JSON"
	}
	return "Avro"
}

// typeKey is the member of a JSON event that names its type, as the schema ID does for Avro.
const typeKey = "type"

// EncodeJSON encodes one of Ebb's own events as a JSON object. Its first member is "type", and the others are what
// [Codec.Decode] returns for the same event in Avro. The schemas thus define both formats.
//
// It returns an [EncodeError] if the schema cannot represent the value exactly.
func EncodeJSON(e Event) ([]byte, error) {
	m, body, err := OwnEvents().encodeBody(e)
	if err != nil {
		return nil, err
	}
	var value any
	if err := decodeBody(0, m.schema, body, &value, twmb.TaggedUnions()); err != nil {
		return nil, &EncodeError{Type: m.EventType, Detail: err.Error()}
	}
	fields, failure := appendRecordJSON(make([]byte, 0, 2*len(body)+32*len(m.root.fields)), m.root, value)
	if failure != nil {
		return nil, &EncodeError{Type: m.EventType, Detail: failure.Error()}
	}
	payload := fmt.Appendf(nil, "{%q:%q,%s", typeKey, m.EventType, fields[len("{"):])
	if err := checkEncodedSize(m, len(payload)); err != nil {
		return nil, err
	}
	return payload, nil
}

// decodeJSONMessage is the inverse of [EncodeJSON]. Like an Avro reader, it ignores the fields of a later release, and
// requires those that have no default.
func decodeJSONMessage(payload []byte) (Event, error) {
	if err := checkJSONObject(payload); err != nil {
		return nil, err
	}
	var members map[string]json.RawMessage
	_ = json.Unmarshal(payload, &members) // already validated
	var eventType string
	_ = json.Unmarshal(members[typeKey], &eventType) // anything but a string leaves it empty
	m := OwnEvents().byType[eventType]
	if m == nil {
		return nil, &DecodeError{Reason: ReasonInvalid, Path: typeKey, Offset: -1, Detail: "expected one of Ebb's event types"}
	}
	for _, field := range m.encodeSchema.Fields() {
		value, present := members[field.Name()]
		if !field.HasDefault() && (!present || string(value) == "null") {
			return nil, &DecodeError{Reason: ReasonInvalid, Path: field.Name(), Offset: -1, Detail: "a value is required"}
		}
	}
	e := m.newEvent()
	if err := json.Unmarshal(payload, e); err != nil {
		failure := &DecodeError{Reason: ReasonInvalid, Offset: -1} // err may quote the payload
		if mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
			failure.Path = mismatch.Field
		}
		return nil, failure
	}
	if e.EventType() != eventType { // encoding/json also reads a member named "Type"
		return nil, &DecodeError{Reason: ReasonDuplicate, Path: typeKey, Offset: -1}
	}
	return e, nil
}
