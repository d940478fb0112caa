package inbox

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/schemas"
)

// InvalidError is the reason why a record cannot be an event. It never includes record data.
type InvalidError string

func (e InvalidError) Error() string { return string(e) }

func invalidf(format string, args ...any) error { return InvalidError(fmt.Sprintf(format, args...)) }

// FieldError attributes an [InvalidError] to a field of the source file. It adds nothing to the message.
type FieldError struct {
	// Field is the key in the file's fields section, such as "id".
	Field string
	Err   error
}

func (e *FieldError) Error() string { return e.Err.Error() }

func (e *FieldError) Unwrap() error { return e.Err }

// inField wraps err in a FieldError if it is an InvalidError.
func inField(field string, err error) error {
	if _, invalid := errors.AsType[InvalidError](err); invalid {
		return &FieldError{Field: field, Err: err}
	}
	return err
}

// ErrMissing matches the [InvalidError] for a required field that has no value.
var ErrMissing = errors.New("field is missing")

type missingError struct{ error }

func (e missingError) Unwrap() []error { return []error{e.error, ErrMissing} }

// errNoDecoder is returned if a field is in the value and the Mapping has no Decoder.
var errNoDecoder = errors.New("a field is in the record value")

// registryLag is how long after a record was written its schema may still be missing from a
// registry replica.
const registryLag = time.Minute

// The CloudEvents Kafka binding stores attribute NAME in header ce_NAME in binary mode, and in
// member NAME of the value in structured mode.
const cloudEventsPrefix = "ce_"

var (
	cloudEventsData       = mustField("$.data")
	cloudEventsDataBase64 = mustField("$.data_base64")
)

func mustField(text string) sources.Field {
	f, err := sources.ParseField(text)
	if err != nil { // text is a constant
		panic(err)
	}
	return f
}

// parser reads the fields of one record. It decodes the value only if a field is in it.
type parser struct {
	Mapping
	record  *kgo.Record
	fields  sources.Fields
	headers map[string]string
	// structured is set for a CloudEvent in structured mode.
	structured bool
	value      *sources.Document
}

func (m Mapping) parser(r *kgo.Record) *parser {
	p := &parser{Mapping: m, record: r, fields: m.source.RecordFields(), headers: Headers(r)}
	setDefault := func(f *sources.Field, header string) {
		if f.IsZero() {
			f.Name = header
		}
	}
	f := &p.fields
	if m.source.Format == sources.CloudEvents {
		setDefault(&f.ID, "ce_id")
		setDefault(&f.Type, "ce_type")
		setDefault(&f.Time, "ce_time")
		if _, ok := p.headers[schemas.HeaderTraceParent]; !ok {
			setDefault(&f.TraceParent, "ce_traceparent")
		}
		if len(r.Key) == 0 {
			setDefault(&f.Key, "ce_subject")
		}
		_, binary := p.headers["ce_id"]
		p.structured = !binary || strings.HasPrefix(p.headers["content-type"], "application/cloudevents")
	}
	setDefault(&f.ID, schemas.HeaderID)
	setDefault(&f.Type, schemas.HeaderEventType)
	setDefault(&f.Key, sources.RecordKey)
	setDefault(&f.TraceParent, schemas.HeaderTraceParent)
	return p
}

// describe names a field in a dead letter's reason.
func (p *parser) describe(f sources.Field) string {
	switch {
	case f.Name == sources.RecordKey && f.Path == nil:
		return "record key"
	case p.inAttribute(f):
		return "CloudEvents attribute " + strings.TrimPrefix(f.String(), cloudEventsPrefix)
	case f.Name != "" && f.Path == nil:
		return "header " + f.Name
	}
	return "field " + f.String()
}

func (p *parser) inAttribute(f sources.Field) bool {
	return p.structured && strings.HasPrefix(f.Name, cloudEventsPrefix)
}

// text returns a field's value, or "" if it is missing or null.
func (p *parser) text(ctx context.Context, f sources.Field) (text string, err error) {
	switch {
	case f.IsZero() || f.Const != "":
		return f.Const, nil
	case f.Name == "":
		doc, err := p.document(ctx)
		text, _ = f.Text(doc)
		return text, err
	case f.Name == sources.RecordKey:
		text, err = p.key(ctx)
	case p.inAttribute(f):
		attribute, invalid := sources.ParseField("$." + strings.TrimPrefix(f.Name, cloudEventsPrefix))
		if invalid != nil {
			return "", invalidf("%s is not a CloudEvents attribute", f.Name)
		}
		text, err = p.text(ctx, attribute)
	default:
		text = plainText(p.headers[f.Name])
	}
	if err != nil {
		return text, err
	}
	if f.Path == nil || text == "" {
		return text, nil
	}
	doc, err := sources.ParseDocument([]byte(text))
	if err != nil {
		return "", invalidf("%s is not valid JSON", p.describe(sources.Field{Name: f.Name}))
	}
	text, _ = f.Text(doc)
	return text, nil
}

// key returns the record key as text. A key that is framed for the schema registry is decoded.
func (p *parser) key(ctx context.Context) (string, error) {
	key := p.record.Key
	if len(key) > 0 && key[0] == 0 && p.Decoder != nil && p.source.IsExternal() {
		ctx, cancel := context.WithTimeout(ctx, RegistryTimeout)
		defer cancel()
		var err error
		key, err = p.Decoder.DecodeKey(ctx, key)
		if err != nil {
			return "", p.decodeFailure("record key", err)
		}
	}
	return plainText(string(key)), nil
}

// document returns the decoded record value.
func (p *parser) document(ctx context.Context) (sources.Document, error) {
	switch {
	case p.value != nil:
		return *p.value, nil
	case p.record.Value == nil:
		return sources.Document{}, nil
	case p.Decoder == nil:
		return sources.Document{}, errNoDecoder
	}
	ctx, cancel := context.WithTimeout(ctx, RegistryTimeout)
	defer cancel()
	decoded, err := p.Decoder.Decode(ctx, p.record.Value)
	if err != nil {
		return sources.Document{}, p.decodeFailure("record value", err)
	}
	doc, err := sources.ParseDocument(decoded.JSON)
	if err != nil {
		return doc, InvalidError("record value is not valid JSON")
	}
	p.value = &doc
	return doc, nil
}

// decodeFailure returns an InvalidError unless a later attempt may succeed.
func (p *parser) decodeFailure(what string, err error) error {
	_, malformed := errors.AsType[*schemas.DecodeError](err)
	_, unknown := errors.AsType[*schemas.UnknownSchemaError](err)
	if malformed || unknown && time.Since(p.record.Timestamp).Abs() > registryLag {
		return invalidf("%s: %v", what, err)
	}
	return fmt.Errorf("decode %s: %w", what, err)
}

// payload returns the payload in a form that Decoder.Decode accepts.
func (p *parser) payload(ctx context.Context) ([]byte, error) {
	f := p.fields.Payload
	value := p.record.Value
	switch {
	case value == nil, len(value) == 0 && p.source.Format == sources.CloudEvents:
		return []byte("{}"), nil
	case f.Path == nil && !p.structured:
		return value, nil
	}
	doc, err := p.document(ctx)
	if err != nil {
		return nil, err
	}
	if f.Path != nil {
		if data, ok := f.JSON(doc); ok {
			return data, nil
		}
		return nil, missingError{invalidf("field %s is missing; it must contain the payload", f)}
	}
	for _, f := range []sources.Field{cloudEventsData, cloudEventsDataBase64} {
		if data, ok := f.JSON(doc); ok {
			return data, nil
		}
	}
	return []byte("{}"), nil
}

// plainText decodes the output of a JSON converter: a quoted string, a value in a schema envelope,
// or the literal null, for which it returns "". Other text is returned as is.
func plainText(v string) string {
	if strings.HasPrefix(v, "{") {
		var wrapped struct{ Schema, Payload json.RawMessage }
		if json.Unmarshal([]byte(v), &wrapped) == nil && wrapped.Schema != nil && wrapped.Payload != nil {
			v = string(wrapped.Payload)
		}
	}
	var plain string
	if v == "null" || strings.HasPrefix(v, `"`) && json.Unmarshal([]byte(v), &plain) == nil {
		return plain
	}
	return v
}
