package inbox

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// Decoder decodes record keys and values into JSON, as *schemas.Codec does.
type Decoder interface {
	Decode(ctx context.Context, payload []byte) (schemas.Decoded, error)
	DecodeKey(ctx context.Context, key []byte) ([]byte, error)
}

// RegistryTimeout limits the time spent waiting for the schema registry per transaction.
const RegistryTimeout = 2 * time.Second

// Mapping reads the records in a source's topic.
//
// Its methods return ErrNoEvent for a record to skip and an [InvalidError] for a dead letter. Any
// other error means that the schema registry is needed and unavailable, and the caller must retry.
type Mapping struct {
	ns     names.Namespace
	source *sources.Spec
	// Decoder may be nil if no field is in the record value.
	Decoder Decoder
	// NeedsBody selects the events whose bodies Records decodes. If nil, it decodes all.
	NeedsBody func(*sagastore.Event) bool
}

// NewMapping returns the mapping of a source. The namespace is part of the IDs that are derived for
// its events.
func NewMapping(ns names.Namespace, source *sources.Spec, decoder Decoder) Mapping {
	return Mapping{ns: ns, source: source, Decoder: decoder}
}

// Source returns the source whose records m reads.
func (m Mapping) Source() *sources.Spec { return m.source }

// EventID is like the function [EventID], for an event of the source.
func (m Mapping) EventID(published string) saga.ID {
	return EventID(m.ns, m.source.Aggregate, published)
}

// eventMeta is like meta, but recognizes tombstones. A null value is one under the event contract, and in an
// external topic if its metadata is invalid. Otherwise it is an event without a payload; see [Mapping.Event].
func (p *parser) eventMeta(ctx context.Context) (Meta, error) {
	if p.record.Attrs.IsControl() || p.record.Value == nil && !p.source.HasFile() {
		return Meta{}, ErrNoEvent
	}
	meta, err := p.meta(ctx)
	if _, invalid := errors.AsType[InvalidError](err); invalid && p.record.Value == nil && !p.source.HasStream() {
		err = ErrNoEvent // a stream writes no tombstones, so there the record is an invalid row
	}
	if err != nil {
		return Meta{}, err
	}
	return meta, nil
}

// Event returns a record's event without its body; see DecodeBodies.
func (m Mapping) Event(ctx context.Context, r *kgo.Record) (*sagastore.Event, error) {
	p := m.parser(r)
	meta, err := p.eventMeta(ctx)
	if err != nil {
		return nil, err
	}
	e := &sagastore.Event{
		ID: meta.ID, PublishedID: meta.PublishedID, Type: meta.Type, Aggregate: sagastore.Key{Type: m.source.Aggregate, ID: meta.Key},
		Version: meta.Version, Unversioned: meta.Unversioned, TraceParent: meta.TraceParent, CreatedAt: meta.Time, OccurredAt: meta.OccurredAt,
		Origin: p.origin(), Row: p.row(meta),
	}
	// A record also has no value if the publication omitted the column. Unlike a saga, a dead letter can be
	// replaced with the row.
	if r.Value == nil && m.source.HasStream() {
		e.NoPayload = missingError{invalidf("column %s is null or was not published; it must contain the payload", m.source.Fields.Payload.Name)}
		return e, nil
	}
	e.Payload, err = p.payload(ctx)
	if err == nil && p.fields.Payload.Path != nil {
		err = p.checkSelected(ctx, e.Payload)
	}
	if _, invalid := errors.AsType[InvalidError](err); invalid {
		e.NoPayload = err
		err = nil
	}
	if err != nil {
		return nil, err
	}
	return e, nil
}

// origin returns the record's position, and what a recovery has noted in its headers.
func (p *parser) origin() sagastore.Origin {
	return sagastore.Origin{
		Position:   PositionOf(p.record),
		Timestamp:  p.record.Timestamp,
		RowTime:    p.rowTime(),
		InDoubt:    p.headers[schemas.HeaderInDoubt] != "",
		HoldReason: p.headers[schemas.HeaderHoldReason],
	}
}

// checkSelected rejects a selected payload that cannot be decoded. Once it is stored, correcting the
// path would no longer help.
func (p *parser) checkSelected(ctx context.Context, payload []byte) error {
	if p.Decoder == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, RegistryTimeout)
	defer cancel()
	if _, err := p.Decoder.Decode(ctx, payload); err != nil {
		return p.decodeFailure(p.describe(p.fields.Payload), err)
	}
	return nil
}

// MayCancel reports whether a record may be a cancel. It does not decode anything.
func (m Mapping) MayCancel(r *kgo.Record) bool {
	p := NewMapping(m.ns, m.source, nil).parser(r)
	eventType, err := p.text(context.Background(), p.fields.Type)
	return err != nil || eventType == "" || p.fields.Type.Name == sources.RecordKey || slices.Contains(m.source.CanceledBy, eventType)
}

// Label returns the label of a record, or nil if the record names neither an event type nor an
// aggregate type. It needs no other field to be valid, and its only error is that of the registry.
func (m Mapping) Label(ctx context.Context, r *kgo.Record) (*sagastore.Label, error) {
	if r.Attrs.IsControl() {
		return nil, nil
	}
	p := m.parser(r)
	label := &sagastore.Label{Origin: p.origin()}
	var err error
	label.Aggregate, err = p.optional(ctx, p.fields.Aggregate)
	if err != nil {
		return nil, err
	}
	label.Type, err = p.optional(ctx, p.fields.Type)
	if err != nil {
		return nil, err
	}
	if label.EventName == (sagastore.EventName{}) {
		return nil, nil
	}
	id, _ := p.text(ctx, p.fields.ID) // the ID only refines the time
	parsed, _ := saga.ParseID(id)
	label.CreatedAt = p.recordTime(parsed)
	return label, nil
}

// Identify returns a record's event ID and aggregate ID, and the ID that its saga would have. Unlike
// Meta, it accepts the records of other aggregate types, and returns "" for an invalid ID.
func (m Mapping) Identify(ctx context.Context, r *kgo.Record) (Meta, error) {
	p := m.parser(r)
	published, err := p.optional(ctx, p.fields.ID)
	if err != nil {
		return Meta{}, err
	}
	key, err := p.optional(ctx, p.fields.Key)
	if err != nil {
		return Meta{}, err
	}
	id, _ := p.sagaID(ctx, published) // the ID is usable without the CloudEvents source
	return Meta{ID: id, PublishedID: published, Key: key}, nil
}

// deadLetter is like the function [DeadLetter], but also names the record's aggregate if it can be read.
func (m Mapping) deadLetter(ctx context.Context, r *kgo.Record, reason string) *sagastore.DeadLetter {
	letter := DeadLetter(r, reason)
	if meta, err := m.Identify(ctx, r); err == nil {
		letter.AggregateID = meta.Key
	}
	return letter
}

// optional returns a printable field, or "" if it is missing or invalid.
func (p *parser) optional(ctx context.Context, f sources.Field) (string, error) {
	if f.IsZero() {
		return "", nil
	}
	v, err := p.printable(ctx, f, "name")
	if _, invalid := errors.AsType[InvalidError](err); invalid {
		return "", nil
	}
	return v, err
}

// Records converts Kafka records to saga store records. If only an event's body cannot be decoded
// yet, the event is returned without it, and its steps wait until decoding succeeds.
func (m Mapping) Records(ctx context.Context, records []*kgo.Record) ([]sagastore.Record, error) {
	return m.records(ctx, records, func(int) bool { return true })
}

// LabeledRecords is like Records, but labels all records, for sagastore.Poll.RejectUnmentioned.
func (m Mapping) LabeledRecords(ctx context.Context, records []*kgo.Record) ([]sagastore.Record, error) {
	return m.labeled(ctx, records, func(*sagastore.Label) bool { return true })
}

// Cancels is like LabeledRecords, but skips the records that cannot be cancels, unless they are held.
func (m Mapping) Cancels(ctx context.Context, records []*kgo.Record) ([]sagastore.Record, error) {
	return m.labeled(ctx, records, func(label *sagastore.Label) bool {
		return label == nil || label.Type == "" || label.Origin.HoldReason != "" || slices.Contains(m.source.CanceledBy, label.Type)
	})
}

func (m Mapping) labeled(ctx context.Context, records []*kgo.Record, wanted func(*sagastore.Label) bool) ([]sagastore.Record, error) {
	labels := make([]*sagastore.Label, len(records))
	for i, r := range records {
		label, err := m.Label(ctx, r)
		if err != nil {
			return nil, err
		}
		labels[i] = label
	}
	out, err := m.records(ctx, records, func(i int) bool { return wanted(labels[i]) })
	for i := range out {
		out[i].Label = labels[i]
		out[i].Reject = func(reason string) *sagastore.DeadLetter { return m.deadLetter(ctx, records[i], reason) }
	}
	return out, err
}

func (m Mapping) records(ctx context.Context, records []*kgo.Record, wanted func(index int) bool) ([]sagastore.Record, error) {
	out := make([]sagastore.Record, len(records))
	var events []*sagastore.Event
	for i, r := range records {
		out[i].Position = PositionOf(r)
		out[i].Skip = !wanted(i)
		if out[i].Skip {
			continue
		}
		event, err := m.Event(ctx, r)
		switch reason, invalid := errors.AsType[InvalidError](err); {
		case errors.Is(err, ErrNoEvent):
			out[i].Skip = true
		case invalid:
			out[i].DeadLetter = m.deadLetter(ctx, r, string(reason))
			out[i].Label, err = m.Label(ctx, r)
			if err != nil {
				return nil, err
			}
		case err != nil:
			return nil, err
		default:
			out[i].Event = event
			out[i].Reject = func(reason string) *sagastore.DeadLetter { return m.deadLetter(ctx, r, reason) }
			event.BodyOmitted = m.NeedsBody != nil && !m.NeedsBody(event)
			if !event.BodyOmitted {
				events = append(events, event)
			}
		}
	}
	DecodeBodies(ctx, m.Decoder, events)
	return out, ctx.Err()
}
