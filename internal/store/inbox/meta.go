package inbox

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// Maximum lengths in bytes of an event ID and of any other field.
const (
	MaxID     = 200
	MaxHeader = 1024
)

// ErrNoEvent is returned for a tombstone and for a record of another aggregate type.
var ErrNoEvent = errors.New("record is not an event of the source")

// Meta is the metadata of an event.
type Meta struct {
	ID saga.ID
	// PublishedID is the event ID as the service wrote it.
	PublishedID string
	Type        string
	Key         string
	Version     int64
	// Unversioned is set if Version is the record's offset plus one.
	Unversioned bool
	// Time is the record timestamp, or the original time of a republished event.
	Time time.Time
	// OccurredAt is the value of the source's time field, or zero.
	OccurredAt  time.Time
	TraceParent string
}

// Read parses the key and headers of a record that follows the contract of package schemas, as Ebb's
// own do. If they are invalid, it returns a non-empty reason, which never includes record data.
func Read(r *kgo.Record) (Meta, string) {
	ns, aggregate, _ := names.SplitTopic(r.Topic)
	source := sources.Set{}.Get(cmp.Or(aggregate, r.Topic))
	m, err := NewMapping(ns, source.Spec, nil).parser(r).meta(context.Background())
	if err != nil {
		return Meta{}, err.Error()
	}
	return m, ""
}

// EventID returns the ID of an event's saga. A UUID is used as is. Other IDs, such as numbers or
// ULIDs, may be unique only within their namespace and aggregate type, so the UUID is derived from
// all three. It does not depend on the source's topic, which may change.
func EventID(ns names.Namespace, aggregate, published string) saga.ID {
	if id, err := saga.ParseID(published); err == nil {
		return id
	}
	return sagastore.HashID(sha256.Sum256([]byte(ns.Topic(aggregate) + "\x00" + published)))
}

// sourceOffset is the first byte of a saga ID that depends on the source attribute of a CloudEvent.
// The bytes before it keep the ID's time and version, and let a search find it by event ID alone.
const sourceOffset = 10

// EventIDRange returns the bounds of the saga IDs that an event ID can have with any CloudEvents
// source. They include the result of [EventID].
func EventIDRange(ns names.Namespace, aggregate, published string) (first, last saga.ID) {
	first = EventID(ns, aggregate, published)
	last = first
	for i := sourceOffset; i < len(first); i++ {
		first[i] = 0
		last[i] = 0xff
	}
	return first, last
}

// sagaID returns the ID of the record's saga. The id attribute of a CloudEvent is unique only
// within its source (CloudEvents 1.0, "Required attributes").
func (p *parser) sagaID(ctx context.Context, published string) (saga.ID, error) {
	id := p.EventID(published)
	if p.source.Format != sources.CloudEvents || p.fields.ID.String() != "ce_id" {
		return id, nil
	}
	source, err := p.text(ctx, sources.Field{Name: "ce_source"})
	if err != nil {
		return id, err
	}
	if source != "" {
		sum := sha256.Sum256([]byte(source))
		subtle.XORBytes(id[sourceOffset:], id[sourceOffset:], sum[:len(id)-sourceOffset])
	}
	return id, nil
}

func (p *parser) meta(ctx context.Context) (m Meta, err error) {
	if err := p.checkOwner(ctx); err != nil {
		return m, inField("aggregate", err)
	}
	f := p.fields
	m.PublishedID, err = p.required(ctx, f.ID, "event ID")
	if err != nil {
		return m, inField("id", err)
	}
	if n := len(m.PublishedID); n > MaxID {
		return m, inField("id", invalidf("%s is %d bytes long; the limit for an event ID is %d", p.describe(f.ID), n, MaxID))
	}
	m.ID, err = p.sagaID(ctx, m.PublishedID)
	if err != nil {
		return m, inField("id", err)
	}
	m.Type, err = p.printable(ctx, f.Type, "event type")
	if err != nil {
		return m, inField("type", err)
	}
	// This rejects the literal "null", which unrelated aggregates would share.
	m.Key, err = p.printable(ctx, f.Key, p.source.Aggregate+" ID")
	if err != nil {
		return m, inField("key", err)
	}
	m.Version, m.Unversioned, err = p.version(ctx)
	if err != nil {
		return m, inField("version", err)
	}
	m.OccurredAt, err = p.occurredAt(ctx)
	if err != nil {
		return m, inField("time", err)
	}
	m.Time = p.recordTime(m.ID)
	if parent, err := p.text(ctx, f.TraceParent); err == nil && len(parent) <= MaxHeader {
		m.TraceParent = parent
	}
	return m, nil
}

// checkOwner returns ErrNoEvent if the record belongs to another aggregate type.
func (p *parser) checkOwner(ctx context.Context) error {
	if p.fields.Aggregate.IsZero() || p.predatesAggregateColumn() {
		return nil
	}
	v, err := p.required(ctx, p.fields.Aggregate, "aggregate type")
	if err == nil && !p.source.Owns(v) {
		return ErrNoEvent
	}
	return err
}

// predatesAggregateColumn reports whether the source's stream published the record while every row was still the source's.
// A stream adds a header for each mapped column, even if the column is null.
func (p *parser) predatesAggregateColumn() bool {
	if !p.source.OwnedAllRows || !p.source.HasStream() || p.fields.Aggregate.Name != schemas.HeaderAggregateType {
		return false
	}
	return !slices.ContainsFunc(p.record.Headers, func(h kgo.RecordHeader) bool { return h.Key == schemas.HeaderAggregateType })
}

func (p *parser) required(ctx context.Context, f sources.Field, what string) (string, error) {
	v, err := p.text(ctx, f)
	if err == nil && v == "" {
		err = missingError{invalidf("%s is missing or null; it must contain the %s", p.describe(f), what)}
	}
	return v, err
}

// printable returns a required field that is stored and displayed as text.
func (p *parser) printable(ctx context.Context, f sources.Field, what string) (string, error) {
	v, err := p.required(ctx, f, what)
	switch {
	case err != nil:
	case !utf8.ValidString(v):
		err = invalidf("%s is not valid UTF-8", p.describe(f))
	case len(v) > MaxHeader:
		err = invalidf("%s is %d bytes long; the limit is %d", p.describe(f), len(v), MaxHeader)
	case strings.ContainsFunc(v, unicode.IsControl):
		err = invalidf("%s contains control characters", p.describe(f))
	}
	return v, err
}

// version returns the aggregate's version, or one derived from the offset. A mapped version is
// required on every record, because the two orderings cannot be mixed.
func (p *parser) version(ctx context.Context) (n int64, unversioned bool, err error) {
	f := p.fields.Version
	if !p.source.HasFile() && plainText(p.headers[schemas.HeaderAggregateVersion]) != "" {
		f.Name = schemas.HeaderAggregateVersion
	}
	if f.IsZero() {
		return p.record.Offset + 1, true, nil
	}
	v, err := p.required(ctx, f, "aggregate version")
	if err != nil {
		return 0, false, err
	}
	n, ok := parseVersion(v)
	if !ok {
		return 0, false, invalidf("%s is not a number (%d characters)", p.describe(f), len(v))
	}
	return n, false, nil
}

func parseVersion(text string) (n int64, ok bool) {
	n, err := strconv.ParseInt(text, 10, 64)
	return n, err == nil && n >= 0
}

func (p *parser) occurredAt(ctx context.Context) (time.Time, error) {
	v, err := p.text(ctx, p.fields.Time)
	if err != nil {
		return time.Time{}, err
	}
	if v == "" {
		return time.Time{}, nil
	}
	at, ok := ParseTime(v)
	if !ok {
		return time.Time{}, invalidf("%s is not an RFC 3339 or Unix timestamp (%d characters)", p.describe(p.fields.Time), len(v))
	}
	return at, nil
}

// recordTime returns the record timestamp, or the time of its row or in its ID if that is much
// older, which indicates a republished event.
func (p *parser) recordTime(id saga.ID) time.Time {
	at := p.rowTime()
	if at.IsZero() {
		at = id.Time()
	}
	if !at.IsZero() && p.record.Timestamp.Sub(at) > sagastore.MaxSkew {
		return at.UTC()
	}
	return p.record.Timestamp.UTC()
}

// rowTime returns the time that `ebb recover` gave a republished row, or zero.
func (p *parser) rowTime() (at time.Time) {
	if v, ok := p.headers[schemas.HeaderRowTime]; ok {
		at, _ = time.Parse(time.RFC3339Nano, v)
	}
	return at
}

// zoneLayouts are the UTC offsets of RFC 3339, ISO 8601 and PostgreSQL's text form.
var zoneLayouts = []string{"Z07:00", "", "Z07", "Z0700", "Z07:00:00"}

// ParseTime parses the value of a time field: RFC 3339, PostgreSQL's text form, or a Unix time in
// seconds (with an optional fraction), milliseconds, microseconds or nanoseconds. A time without an
// offset is read as UTC.
func ParseTime(v string) (time.Time, bool) {
	at, ok := parseUnix(v)
	for i := 0; !ok && i < len(zoneLayouts); i++ {
		var err error
		at, err = time.Parse("2006-01-02T15:04:05"+zoneLayouts[i], strings.Replace(v, " ", "T", 1))
		ok = err == nil
	}
	at = at.UTC()
	return at, ok && at.Year() >= 1 && at.Year() <= 9999
}

// parseUnix infers the unit from the number of digits, which is unambiguous in this century.
func parseUnix(v string) (time.Time, bool) {
	whole, fraction, _ := strings.Cut(v, ".")
	n, err := strconv.ParseInt(whole, 10, 64)
	if err != nil {
		return time.Time{}, false
	}
	nanos, err := strconv.ParseUint((fraction + "000000000")[:9], 10, 32)
	switch digits := len(strings.TrimLeft(strings.TrimPrefix(whole, "-"), "0")); {
	case digits <= 11:
		return time.Unix(n, int64(nanos)), err == nil
	case digits <= 14:
		return time.UnixMilli(n), err == nil
	case digits <= 17:
		return time.UnixMicro(n), err == nil
	}
	return time.Unix(0, n), err == nil
}
