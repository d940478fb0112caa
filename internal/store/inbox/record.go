package inbox

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/store/sagastore"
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

// DecodeBodies decodes the bodies of events on a best-effort basis.
func DecodeBodies(ctx context.Context, d Decoder, events []*sagastore.Event) {
	ctx, cancel := context.WithTimeout(ctx, RegistryTimeout)
	defer cancel()
	for _, e := range events {
		if decoded, err := d.Decode(ctx, e.Payload); err == nil {
			e.SchemaID = decoded.SchemaID
			e.Body = decoded.JSON
		}
	}
}

// PositionOf returns the record's position.
func PositionOf(r *kgo.Record) sagastore.Position {
	return sagastore.Position{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset}
}

// DeadLetter returns the record as a dead letter, byte for byte.
func DeadLetter(r *kgo.Record, reason string) *sagastore.DeadLetter {
	return &sagastore.DeadLetter{Reason: reason, Key: r.Key, Headers: r.Headers, Value: r.Value, Time: r.Timestamp}
}
