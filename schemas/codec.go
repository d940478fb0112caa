package schemas

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"hash/maphash"
	"sync"
	"sync/atomic"

	twmb "github.com/twmb/avro"
)

// Limits of a Codec.
const (
	MaxPayload = 1 << 20 // largest payload to encode or decode, bytes
	MaxJSON    = 8 << 20 // largest JSON made from one payload, bytes
)

// Codec encodes event values as Kafka payloads and decodes them. It is safe for concurrent use.
type Codec struct {
	client   *Client
	resolved sync.Map // *writer -> *twmb.Schema
	seed     maphash.Seed
	recent   [1 << 10]atomic.Pointer[recentPayload] // by hash
}

// recentPayload is a payload that was decoded: the consumers of all destinations of a process decode the same ones.
type recentPayload struct {
	payload    []byte
	decoded    Decoded
	generation int64 // of the client
}

// maxRecent is the largest payload that is cached, and the largest JSON made of one, in bytes.
const maxRecent = 4 << 10

// NewCodec returns a codec that finds schemas through client.
func NewCodec(client *Client) *Codec { return &Codec{client: client, seed: maphash.MakeSeed()} }

// Decoded is a payload as JSON.
type Decoded struct {
	SchemaID int    // id of the writer's schema, 0 for a plain JSON payload
	Name     string // full name of the writer's record, "" for plain JSON
	JSON     []byte // one JSON object; plain JSON as it is in the payload
}

// Decode decodes a payload into one JSON object, with the writer's schema. The package comment describes the format of values;
// fields keep the order of the schema, map keys are sorted. If a converter of Kafka Connect has wrapped the payload in a JSON or Avro string,
// in bytes, or in an object with its schema, Decode takes it out. Errors are [UnavailableError], [UnknownSchemaError] and [DecodeError].
//
// A null payload is not an event; callers must skip it. The result is shared: callers must not change its bytes.
func (c *Codec) Decode(ctx context.Context, payload []byte) (Decoded, error) {
	if len(payload) > maxRecent {
		return c.decode(ctx, payload, 0)
	}
	at := &c.recent[maphash.Bytes(c.seed, payload)%uint64(len(c.recent))]
	generation := c.client.generation.Load()
	if r := at.Load(); r != nil && r.generation == generation && bytes.Equal(r.payload, payload) {
		return r.decoded, nil
	}
	payload = bytes.Clone(payload) // a record's value shares the memory of all records that were fetched with it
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
	if wraps > maxWraps {
		return Decoded{}, &DecodeError{Reason: ReasonNotObject, Offset: -1, Detail: "it is wrapped too often"}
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

// DecodeMessage decodes an Avro payload into the event type that its schema
// names and returns a pointer to it, for example *SagaEvent. A record type that
// is not ours is a [DecodeError] with [ReasonIncompatible].
func (c *Codec) DecodeMessage(ctx context.Context, payload []byte) (Event, error) {
	w, body, err := c.writerOf(ctx, payload)
	if err != nil {
		return nil, err
	}
	m := contract().byName[w.root.name]
	if m == nil {
		return nil, &DecodeError{Reason: ReasonIncompatible, SchemaID: w.id, Offset: -1, Detail: "the writer's record type is not known here"}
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

// resolve returns the schema that reads the writer's bytes as our type.
func (c *Codec) resolve(w *writer, m *message) (*twmb.Schema, error) {
	if schema, ok := c.resolved.Load(w); ok {
		return schema.(*twmb.Schema), nil
	}
	schema, err := twmb.Resolve(w.schema, m.schema)
	if err != nil {
		return nil, err
	}
	if err := sameMeaning(m, w); err != nil {
		return nil, err
	}
	c.resolved.Store(w, schema)
	return schema, nil
}

// sameMeaning refuses a writer whose values would be misread, for example milliseconds as microseconds: schema resolution does
// not check that.
func sameMeaning(m *message, w *writer) error {
	reader, err := compile(m.schema.Root())
	if err != nil {
		return err
	}
	return (&meaning{seen: map[[2]*node]bool{}}).same(reader, w.root, reader.name)
}

// writerOf splits an Avro payload and finds its schema.
func (c *Codec) writerOf(ctx context.Context, payload []byte) (*writer, []byte, error) {
	if err := checkSize(payload); err != nil {
		return nil, nil, err
	}
	if payload[0] != 0 {
		return nil, nil, &DecodeError{Reason: ReasonFormat, Offset: 0, Detail: "an Avro payload begins with a zero byte"}
	}
	if len(payload) < headerLen {
		return nil, nil, &DecodeError{Reason: ReasonTruncated, Offset: len(payload), Detail: "the schema id takes 4 bytes"}
	}
	id := binary.BigEndian.Uint32(payload[1:headerLen])
	if id == 0 || id > 1<<31-1 {
		return nil, nil, &DecodeError{Reason: ReasonFormat, Offset: 1, Detail: "schema ids are between 1 and 2147483647"}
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
		return &DecodeError{Reason: ReasonTooLarge, Offset: -1, Detail: "a payload may have 1048576 bytes"}
	}
	return nil
}

// decodeBody decodes all of body. The decoder's messages quote values, so only their kind and position are kept.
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
