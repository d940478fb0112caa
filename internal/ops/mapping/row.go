package mapping

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// Result is what a mapping makes of a row.
type Result string

// Result values. The first three are events.
const (
	Create   Result = "create"
	Change   Result = "change"
	Cancel   Result = "cancel"
	Mismatch Result = "mismatch"
	// Skipped marks a tombstone, or a row of another aggregate type or of an ignored event type.
	Skipped Result = "skipped"
	// Unchecked marks a row that cannot be decoded without a schema that the registry did not supply.
	Unchecked Result = "unchecked"
)

// Row is what a mapping derives from one row. A value that it cannot derive is empty.
type Row struct {
	EventID   string `json:"eventId"`
	Key       string `json:"key"` // the aggregate ID
	EventType string `json:"eventType"`
	Result    Result `json:"result"`
	// Problems names the fields that do not match, each with the reason.
	Problems []string `json:"problems,omitempty"`
}

// row is a Row with the details that the warnings need.
type row struct {
	Row
	timestamp time.Time // zero for a row of a table
	// otherAggregate is the value of the aggregate field, if it is not the source's.
	otherAggregate string
	hasPayload     bool
	body           []byte        // the payload as JSON
	facts          sources.Facts // of a create
	registryErr    error         // of an unchecked row
}

func (r row) isEvent() bool { return r.Result == Create || r.Result == Change || r.Result == Cancel }

// examine applies the mapping to a record.
func (r *reader) examine(ctx context.Context, record *kgo.Record) row {
	out := row{timestamp: record.Timestamp}
	// An unknown schema is a mismatch for an old record, and a registry error for a new one. The record
	// must count as new, because this command may be using a different registry from the service.
	record.Timestamp = time.Now()
	err := r.derive(ctx, record, &out)
	if err != nil {
		out.Result = Unchecked
		out.registryErr = err
	}
	if _, unavailable := errors.AsType[*schemas.UnavailableError](err); unavailable {
		r.mapping.Decoder = schemas.NewCodec(nil) // do not wait again for each row
	}
	return out
}

// derive fills in out. Its only errors are those of the schema registry.
func (r *reader) derive(ctx context.Context, record *kgo.Record, out *row) error {
	if err := r.identify(ctx, record, out); err != nil {
		return err
	}
	event, err := r.mapping.Event(ctx, record)
	out.Result = r.resultOf(out.EventType)
	if errors.Is(err, inbox.ErrNoEvent) || out.Result == Skipped {
		out.Result = Skipped
		return nil
	}
	if invalid, ok := errors.AsType[*inbox.FieldError](err); ok {
		out.Result = Mismatch
		out.Problems = r.explain(ctx, record, invalid)
		return nil
	}
	if err != nil {
		return err
	}
	return r.derivePayload(ctx, record, event, out)
}

// derivePayload marks out as a mismatch if the event's payload is unusable, and otherwise sets its facts.
func (r *reader) derivePayload(ctx context.Context, record *kgo.Record, event *sagastore.Event, out *row) error {
	needed := out.Result != Cancel || r.spec.CancelNeedsPayload(event.Type, slices.Contains(r.subscribed, event.Type))
	if !needed && errors.Is(event.NoPayload, inbox.ErrMissing) {
		return nil
	}
	if event.NoPayload != nil {
		out.Result = Mismatch
		out.Problems = []string{r.problem("payload", event.NoPayload)}
		return nil
	}
	body, err := r.decode(ctx, event.Payload)
	if _, malformed := errors.AsType[*schemas.DecodeError](err); malformed {
		out.Result = Mismatch
		out.Problems = []string{r.problem("payload", err)}
		return nil
	}
	if err != nil {
		return err
	}
	out.hasPayload = len(record.Value) > 0
	out.body = body
	if out.Result == Create {
		out.facts = r.spec.Facts(body)
	}
	return nil
}

// identify sets the values that can be derived, even if others cannot.
func (r *reader) identify(ctx context.Context, record *kgo.Record, out *row) error {
	meta, err := r.mapping.Identify(ctx, record)
	if err != nil {
		return err
	}
	out.EventID = meta.PublishedID
	out.Key = meta.Key
	label, err := r.mapping.Label(ctx, record)
	if err != nil {
		return err
	}
	if label == nil {
		return nil
	}
	out.EventType = label.Type
	if !r.spec.Owns(label.Aggregate) {
		out.otherAggregate = label.Aggregate
	}
	return nil
}

// resultOf returns the result for a row of the given event type, provided that the row matches.
func (r *reader) resultOf(eventType string) Result {
	switch {
	case slices.Contains(r.spec.CreatedBy, eventType):
		return Create
	case slices.Contains(r.spec.CanceledBy, eventType):
		return Cancel
	case r.spec.Ignores(eventType):
		return Skipped
	}
	return Change
}

func (r *reader) decode(ctx context.Context, payload []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, inbox.RegistryTimeout)
	defer cancel()
	decoded, err := r.mapping.Decoder.Decode(ctx, payload)
	return decoded.JSON, err
}

// explain returns the problems of a record with an invalid field. They include an undecodable payload,
// which is the cause if the field is a path into it.
func (r *reader) explain(ctx context.Context, record *kgo.Record, invalid *inbox.FieldError) []string {
	problems := []string{r.problem(invalid.Field, invalid)}
	if len(record.Value) == 0 {
		return problems
	}
	_, err := r.decode(ctx, record.Value)
	if _, malformed := errors.AsType[*schemas.DecodeError](err); malformed {
		problems = append(problems, r.problem("payload", err))
	}
	return problems
}

// problem describes an error in the terms of the source file.
func (r *reader) problem(key string, err error) string {
	f := r.spec.Fields
	field := map[string]sources.Field{
		"id": f.ID, "key": f.Key, "type": f.Type, "payload": f.Payload, "aggregate": f.Aggregate, "version": f.Version, "time": f.Time,
	}[key]
	switch {
	case field.IsZero():
		return fmt.Sprintf("fields.%s (not set): %v", key, err)
	case errors.Is(err, inbox.ErrMissing) && field.Path != nil && key != "payload":
		return fmt.Sprintf("fields.%s (%s): the path selects no string or number", key, field)
	case errors.Is(err, inbox.ErrMissing):
		return fmt.Sprintf("fields.%s (%s): the value is missing", key, field)
	}
	return fmt.Sprintf("fields.%s (%s): %v", key, field, err)
}
