package inbox

import (
	"context"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/kafka/groupconsumer"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// Headers returns a record's headers. Per the contract, the last value for a name wins. A null
// header is treated as missing.
func Headers(r *kgo.Record) map[string]string {
	out := make(map[string]string, len(r.Headers))
	for _, h := range r.Headers {
		if h.Value == nil {
			delete(out, h.Key)
			continue
		}
		out[h.Key] = string(h.Value)
	}
	return out
}

// Decoder decodes record values into JSON, as *schemas.Codec does.
type Decoder interface {
	Decode(ctx context.Context, payload []byte) (schemas.Decoded, error)
}

// RegistryTimeout limits the time spent waiting for the schema registry per transaction.
const RegistryTimeout = 2 * time.Second

// Records converts Kafka records to saga store records. Records with a null value are skipped, and
// those without a valid ID, type or key become dead letters. If a body cannot be decoded yet, the
// event is returned without it, and its steps wait until decoding succeeds.
func (e Envelope) Records(ctx context.Context, d Decoder, records []*kgo.Record) []sagastore.Record {
	out := make([]sagastore.Record, len(records))
	var events []*sagastore.Event
	for i, r := range records {
		out[i].Position = PositionOf(r)
		if r.Value == nil {
			out[i].Skip = true
			continue
		}
		event, reason := e.Event(r)
		if reason != "" {
			out[i].DeadLetter = DeadLetter(r, reason)
			continue
		}
		out[i].Event = event
		out[i].Reject = func(reason string) *sagastore.DeadLetter { return DeadLetter(r, reason) }
		events = append(events, event)
	}
	DecodeBodies(ctx, d, events)
	return out
}

// DecodeBodies decodes the bodies of events on a best-effort basis.
func DecodeBodies(ctx context.Context, d Decoder, events []*sagastore.Event) {
	ctx, cancel := context.WithTimeout(ctx, RegistryTimeout)
	defer cancel()
	for _, e := range events {
		if decoded, err := d.Decode(ctx, e.Payload); err == nil {
			e.SchemaID, e.Body = decoded.SchemaID, decoded.JSON
		}
	}
}

// Event returns the record's event without its body. Like Read, it returns a reason if the key or
// headers are invalid.
func (e Envelope) Event(r *kgo.Record) (*sagastore.Event, string) {
	m, reason := e.Read(r)
	if reason != "" {
		return nil, reason
	}
	published, _ := headerText(Headers(r), e.withDefaults().ID)
	_, versioned := headerText(Headers(r), e.withDefaults().Version)
	return &sagastore.Event{
		ID: m.ID, Type: m.Type, Aggregate: sagastore.Key{Type: strings.TrimPrefix(r.Topic, schemas.TopicPrefix), ID: m.Key}, Version: m.Version,
		Payload: r.Value, TraceParent: m.TraceParent, CreatedAt: m.Time, Unversioned: !versioned, PublishedID: published,
		Origin: sagastore.Origin{Position: PositionOf(r), Timestamp: r.Timestamp},
	}, ""
}

// PositionOf returns the record's position.
func PositionOf(r *kgo.Record) sagastore.Position {
	return sagastore.Position{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset}
}

// DeadLetter returns the record as a dead letter, byte for byte.
func DeadLetter(r *kgo.Record, reason string) *sagastore.DeadLetter {
	headers := make([]sagastore.Header, len(r.Headers))
	for i, h := range r.Headers {
		headers[i] = sagastore.Header{Name: h.Key, Value: h.Value}
	}
	return &sagastore.DeadLetter{Reason: reason, Key: r.Key, Headers: headers, Value: r.Value, Time: r.Timestamp}
}

// Offsets returns a reader's offsets from the saga store.
func Offsets(ctx context.Context, s *sagastore.Store, reader string) (map[groupconsumer.TopicPartition]groupconsumer.Offset, error) {
	stored, err := s.Offsets(ctx, reader)
	if err != nil {
		return nil, err
	}
	out := make(map[groupconsumer.TopicPartition]groupconsumer.Offset, len(stored))
	for p, at := range stored {
		out[groupconsumer.TopicPartition(p)] = groupconsumer.Offset{TopicID: at.TopicID, Next: at.Next}
	}
	return out, nil
}
