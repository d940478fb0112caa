package schemas

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"sync"
	"sync/atomic"

	twmb "github.com/twmb/avro"
)

// Codec size limits, in bytes.
const (
	MaxPayload = 1 << 20 // largest payload to encode or decode
	MaxJSON    = 8 << 20 // largest JSON output for one payload
)

// Codec encodes event values as Kafka payloads and decodes them. It is safe for concurrent use.
type Codec struct {
	client   *Client
	resolved sync.Map // *writer -> *twmb.Schema
	seed     maphash.Seed
	recent   [1 << 10]atomic.Pointer[recentPayload] // by hash
}

// recentPayload caches a decoded payload, because every destination's consumer in a process decodes
// the same records.
type recentPayload struct {
	payload    []byte
	decoded    Decoded
	generation int64 // Client.generation when decoded
}

// maxRecent is the maximum size in bytes of a cached payload and of its JSON.
const maxRecent = 4 << 10

// NewCodec returns a codec that finds schemas through client. If client is nil, the codec can only
// decode JSON.
func NewCodec(client *Client) *Codec { return &Codec{client: client, seed: maphash.MakeSeed()} }

// Decoded is a payload converted to JSON.
type Decoded struct {
	SchemaID int    // writer schema ID, or 0 for plain JSON
	Name     string // full name of the writer's record, "" for plain JSON
	JSON     []byte // one JSON object; plain JSON is passed through unchanged
}

// Decode converts a payload to a JSON object using the writer's schema. Fields are in schema order
// and map keys are sorted. See the package documentation for value formats. Decode unwraps payloads
// that a Kafka Connect converter has wrapped in a JSON or Avro string, bytes, or a schema envelope,
// and JSON in base64. It may return an [UnavailableError], [UnknownSchemaError] or [DecodeError].
//
// Callers must skip null payloads, which are not events. The result is shared and must not be
// modified.
func (c *Codec) Decode(ctx context.Context, payload []byte) (Decoded, error) {
	// The result may refer to the payload, which is copied to avoid retaining the whole fetch buffer.
	if len(payload) > maxRecent {
		return c.decode(ctx, bytes.Clone(payload), 0)
	}
	at := &c.recent[maphash.Bytes(c.seed, payload)%uint64(len(c.recent))]
	var generation int64
	if c.client != nil {
		generation = c.client.generation.Load()
	}
	if r := at.Load(); r != nil && r.generation == generation && bytes.Equal(r.payload, payload) {
		return r.decoded, nil
	}
	payload = bytes.Clone(payload)
	out, err := c.decode(ctx, payload, 0)
	if err == nil && len(out.JSON) <= maxRecent {
		at.Store(&recentPayload{payload, out, generation})
	}
	return out, err
}

func (c *Codec) decode(ctx context.Context, payload []byte, wraps int) (Decoded, error) {
	if err := checkSize(payload); err != nil {
		return Decoded{}, err
	}
	if wraps > maxEnvelopes {
		return Decoded{}, &DecodeError{Reason: ReasonNotObject, Offset: -1, Detail: "too many nested envelopes"}
	}
	if payload[0] != 0 {
		return c.decodeJSON(ctx, payload, wraps)
	}
	w, body, err := c.writerOf(ctx, payload)
	if err != nil {
		return Decoded{}, err
	}
	if kind := w.root.kind; kind != "record" && kind != "string" && kind != "bytes" && kind != "union" {
		return Decoded{}, &DecodeError{Reason: ReasonNotObject, SchemaID: w.id, Offset: -1, Detail: "the schema is " + kind + ", not a record"}
	}
	var v any
	if err := decodeBody(w.id, w.schema, body, &v, twmb.TaggedUnions()); err != nil {
		return Decoded{}, err
	}
	if w.root.kind != "record" {
		return c.unwrapAvro(ctx, w.id, v, wraps)
	}
	out, failure := appendRecordJSON(make([]byte, 0, 2*len(body)+32*len(w.root.fields)), w.root, v)
	if failure != nil {
		failure.SchemaID = w.id
		return Decoded{}, failure
	}
	return Decoded{SchemaID: w.id, Name: w.root.name, JSON: out}, nil
}

// DecodeMessage decodes a payload in either [Format] into the event type that it names, and returns
// a pointer such as *SagaEvent. For an Avro record type that is neither Ebb's nor in
// [ClientConfig.Events], it returns a [DecodeError] with [ReasonIncompatible].
func (c *Codec) DecodeMessage(ctx context.Context, payload []byte) (Event, error) {
	if err := checkSize(payload); err != nil {
		return nil, err
	}
	if payload[0] != 0 {
		return decodeJSONMessage(payload)
	}
	if c.client == nil { // the installation writes JSON, so waiting for a registry would only block the topic
		return nil, &DecodeError{Reason: ReasonSchema, Offset: -1, Detail: "the payload is Avro, but no schema registry is configured"}
	}
	w, body, err := c.writerOf(ctx, payload)
	if err != nil {
		return nil, err
	}
	m := c.client.messageNamed(w.root.name)
	if m == nil {
		return nil, &DecodeError{Reason: ReasonIncompatible, SchemaID: w.id, Offset: -1, Detail: "unknown record type in writer schema"}
	}
	schema, err := c.resolve(w, m)
	if err != nil {
		return nil, &DecodeError{Reason: ReasonIncompatible, SchemaID: w.id, Offset: -1, Detail: schemaDetail(err)}
	}
	e := m.newEvent()
	if err := decodeBody(w.id, schema, body, e); err != nil {
		return nil, err
	}
	return e, nil
}

// resolve resolves the writer's schema against the schema of m.
func (c *Codec) resolve(w *writer, m *message) (*twmb.Schema, error) {
	if schema, ok := c.resolved.Load(w); ok {
		return schema.(*twmb.Schema), nil
	}
	schema, err := twmb.Resolve(w.schema, m.schema)
	if err != nil {
		return nil, err
	}
	if err := sameSemantics(m.schema, w.root); err != nil {
		return nil, err
	}
	c.resolved.Store(w, schema)
	return schema, nil
}

// writerOf returns the writer schema and body of an Avro payload.
func (c *Codec) writerOf(ctx context.Context, payload []byte) (*writer, []byte, error) {
	if err := checkSize(payload); err != nil {
		return nil, nil, err
	}
	if payload[0] != 0 {
		return nil, nil, &DecodeError{Reason: ReasonFormat, Offset: 0, Detail: "an Avro payload must start with a zero byte"}
	}
	if len(payload) < headerLen {
		return nil, nil, &DecodeError{Reason: ReasonTruncated, Offset: len(payload), Detail: "the schema ID requires 4 bytes"}
	}
	id := binary.BigEndian.Uint32(payload[1:headerLen])
	if id == 0 || id > 1<<31-1 {
		return nil, nil, &DecodeError{Reason: ReasonFormat, Offset: 1, Detail: "schema ID must be between 1 and 2147483647"}
	}
	if c.client == nil {
		return nil, nil, &UnavailableError{Op: fmt.Sprint("schema ID ", id), Err: ErrNoRegistry}
	}
	w, err := c.client.writerByID(ctx, int(id))
	if err != nil {
		return nil, nil, err
	}
	return w, payload[headerLen:], nil
}

func checkSize(payload []byte) error {
	if len(payload) == 0 {
		return &DecodeError{Reason: ReasonEmpty, Offset: -1}
	}
	if len(payload) > MaxPayload {
		return &DecodeError{Reason: ReasonTooLarge, Offset: -1, Detail: "payload exceeds 1048576 bytes"}
	}
	return checkOmitted(payload)
}

// decodeBody decodes all of body. Decoder errors may quote payload values, so only their kind and
// position are kept.
func decodeBody(id int, schema *twmb.Schema, body []byte, into any, opts ...twmb.Opt) error {
	rest, err := schema.Decode(body, into, opts...)
	if err == nil {
		if len(rest) > 0 {
			return &DecodeError{Reason: ReasonTrailing, SchemaID: id, Offset: headerLen + len(body) - len(rest)}
		}
		return nil
	}
	d := &DecodeError{Reason: ReasonInvalid, SchemaID: id, Offset: -1}
	if semantic, ok := errors.AsType[*twmb.SemanticError](err); ok {
		d.Path = semantic.Field
		if semantic.AvroType != "" {
			d.Detail = "expected Avro " + semantic.AvroType
		}
	}
	if short, ok := errors.AsType[*twmb.ShortBufferError](err); ok {
		d.Reason = ReasonTruncated
		d.Detail = "while reading " + short.Type
	}
	return d
}

// DecodeKey converts an Avro record key to JSON. Its schema must be a record, or a possibly nullable
// string or integer. The errors are those of Decode.
func (c *Codec) DecodeKey(ctx context.Context, key []byte) ([]byte, error) {
	w, body, err := c.writerOf(ctx, key)
	if err != nil {
		return nil, err
	}
	if w.root.kind == "record" {
		decoded, err := c.decode(ctx, key, 0)
		return decoded.JSON, err
	}
	var v any
	if err := decodeBody(w.id, w.schema, body, &v); err != nil {
		return nil, err
	}
	switch v.(type) {
	case nil, string, int32, int64:
		return json.Marshal(v)
	}
	return nil, &DecodeError{Reason: ReasonSchema, SchemaID: w.id, Offset: -1, Detail: "a key must be a record, a string or an integer"}
}
