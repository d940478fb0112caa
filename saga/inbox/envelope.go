package inbox

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// Maximum lengths in bytes of an event ID and of any other header value.
const (
	MaxID     = 200
	MaxHeader = 1024
)

// Envelope names the record headers that describe an event. The zero value follows the contract of
// package schemas.
type Envelope struct {
	// ID names the event ID header. The default is "id". See SagaID.
	ID string
	// Type names the event type header. The default is "eventType".
	Type string
	// EventType is the type assumed for records without a type header, for single-type topics. If
	// it is empty, such records become dead letters.
	EventType string
	// Version names the aggregate version header. The default is "aggregateVersion", with records
	// that lack it ordered by partition offset. An explicitly named header is required on every
	// record, because the two orderings cannot be mixed in one topic.
	Version string
	// Time names the event time header. Its value is RFC 3339 or a Unix time in seconds,
	// milliseconds, microseconds or nanoseconds, inferred from the number of digits. By default the
	// record timestamp is used, or the time in a UUIDv7 ID if that is much older.
	Time string
	// TraceParent names the trace context header. The default is "traceparent".
	TraceParent string
}

// Validate returns an error if two fields name the same header.
func (e Envelope) Validate() error {
	used := map[string]string{}
	var problems []error
	f := e.withDefaults()
	for _, h := range [][2]string{{"id", f.ID}, {"type", f.Type}, {"version", f.Version}, {"time", f.Time}, {"trace context", f.TraceParent}} {
		if h[1] == "" {
			continue
		}
		if other, duplicate := used[h[1]]; duplicate {
			problems = append(problems, fmt.Errorf("header %q is configured for both the event %s and the event %s", h[1], other, h[0]))
		}
		used[h[1]] = h[0]
	}
	return errors.Join(problems...)
}

func (e Envelope) withDefaults() Envelope {
	set := func(name *string, v string) {
		if *name == "" {
			*name = v
		}
	}
	set(&e.ID, schemas.HeaderID)
	set(&e.Type, schemas.HeaderEventType)
	set(&e.Version, schemas.HeaderAggregateVersion)
	set(&e.TraceParent, schemas.HeaderTraceParent)
	return e
}

// Meta is the event metadata in a record's key and headers.
type Meta struct {
	ID          saga.ID
	Type        string
	Key         string
	Version     int64
	Time        time.Time
	TraceParent string
}

// Read parses a record's key and headers. If they are invalid, it returns a non-empty reason, which
// never includes values from the record.
func (e Envelope) Read(r *kgo.Record) (Meta, string) {
	required := e.Version != ""
	e = e.withDefaults()
	h := Headers(r)
	var m Meta
	var reason string
	if m.ID, reason = readID(e.ID, h, r.Topic); reason != "" {
		return Meta{}, reason
	}
	if m.Type, reason = e.readType(h); reason != "" {
		return Meta{}, reason
	}
	if m.Key, reason = readKey(r); reason != "" {
		return Meta{}, reason
	}
	if m.Version, reason = e.readVersion(h, r, required); reason != "" {
		return Meta{}, reason
	}
	if m.Time, reason = e.readTime(h, m.ID, r); reason != "" {
		return Meta{}, reason
	}
	if parent, ok := headerText(h, e.TraceParent); ok && len(parent) <= MaxHeader {
		m.TraceParent = parent
	}
	return m, ""
}

func readID(name string, h map[string]string, topic string) (saga.ID, string) {
	v, ok := headerText(h, name)
	switch {
	case !ok || v == "":
		return saga.ID{}, fmt.Sprintf("header %s is missing; it must contain the event ID", name)
	case len(v) > MaxID:
		return saga.ID{}, fmt.Sprintf("header %s is %d bytes long; the limit for an event ID is %d", name, len(v), MaxID)
	}
	return SagaID(topic, v), ""
}

// SagaID returns the ID of an event's saga. If the event ID is a UUID, it is used as is. Other IDs,
// such as numbers or ULIDs, may be unique only within their topic, so the UUID is derived from both
// the topic and the ID.
func SagaID(topic, event string) saga.ID {
	if id, err := saga.ParseID(event); err == nil {
		return id
	}
	return sagastore.HashID(sha256.Sum256([]byte(topic + "\x00" + event)))
}

func (e Envelope) readType(h map[string]string) (string, string) {
	v, ok := headerText(h, e.Type)
	switch {
	case (!ok || v == "") && e.EventType != "":
		return e.EventType, ""
	case !ok || v == "":
		return "", fmt.Sprintf("header %s is missing; it must contain the event type", e.Type)
	}
	return v, checkText("header "+e.Type, v)
}

// checkText returns the reason v cannot be stored and displayed as text, or "".
func checkText(what, v string) string {
	switch {
	case !utf8.ValidString(v):
		return what + " is not valid UTF-8"
	case len(v) > MaxHeader:
		return fmt.Sprintf("%s is %d bytes long; the limit is %d", what, len(v), MaxHeader)
	case strings.ContainsFunc(v, unicode.IsControl):
		return what + " contains control characters"
	}
	return ""
}

func readKey(r *kgo.Record) (string, string) {
	// Reject the literal "null". JSON converters write it for a missing key and applications for a
	// missing value, so unrelated aggregates would share it.
	key, ok := decodeJSONValue(string(r.Key))
	if !ok || key == "" {
		return "", "record key is missing or null; it must contain the aggregate ID"
	}
	return key, checkText("record key", key)
}

// readVersion returns the aggregate's version, or the offset for records without one.
func (e Envelope) readVersion(h map[string]string, r *kgo.Record, required bool) (int64, string) {
	v, ok := headerText(h, e.Version)
	if !ok && required {
		return 0, fmt.Sprintf("header %s is missing; it must contain the aggregate version", e.Version)
	}
	if !ok {
		return r.Offset + 1, ""
	}
	n, err := strconv.ParseInt(v, 10, 64)
	if err != nil || n < 0 {
		return 0, fmt.Sprintf("header %s is not a number (%d characters)", e.Version, len(v))
	}
	return n, ""
}

func (e Envelope) readTime(h map[string]string, id saga.ID, r *kgo.Record) (time.Time, string) {
	v, ok := headerText(h, e.Time)
	if e.Time == "" || !ok {
		return eventTime(h, id, r), ""
	}
	at, ok := parseTime(v)
	if y := at.Year(); !ok || y < 1 || y > 9999 {
		return time.Time{}, fmt.Sprintf("header %s is not an RFC 3339 or Unix timestamp (%d characters)", e.Time, len(v))
	}
	return at.UTC(), ""
}

// eventTime returns the record timestamp, or the time of its row or in its ID if that is much
// older, which indicates a republished event.
func eventTime(h map[string]string, id saga.ID, r *kgo.Record) time.Time {
	var at time.Time
	if v, ok := h[schemas.HeaderRowTime]; ok {
		at, _ = time.Parse(time.RFC3339Nano, v)
	}
	if id := uuid.UUID(id); at.IsZero() && id.Version() == 7 {
		at = time.Unix(id.Time().UnixTime())
	}
	if !at.IsZero() && r.Timestamp.Sub(at) > sagastore.MaxSkew {
		return at.UTC()
	}
	return r.Timestamp.UTC()
}

// parseTime parses the time formats that converters write. It infers the unit of a Unix time from
// the number of digits, which is unambiguous for dates in this century.
func parseTime(v string) (time.Time, bool) {
	n, err := strconv.ParseInt(v, 10, 64)
	if err != nil {
		at, err := time.Parse(time.RFC3339Nano, v)
		return at, err == nil
	}
	switch digits := len(strings.TrimLeft(strings.TrimPrefix(v, "-"), "0")); {
	case digits <= 11:
		return time.Unix(n, 0), true
	case digits <= 14:
		return time.UnixMilli(n), true
	case digits <= 17:
		return time.UnixMicro(n), true
	}
	return time.Unix(0, n), true
}

// headerText returns a header as plain text.
func headerText(h map[string]string, name string) (string, bool) {
	v, ok := h[name]
	if !ok {
		return "", false
	}
	return decodeJSONValue(v)
}

// decodeJSONValue decodes the output of a JSON converter: a quoted string, a value in a schema
// envelope, or the literal null, for which it returns false.
func decodeJSONValue(v string) (string, bool) {
	switch {
	case v == "null":
		return "", false
	case strings.HasPrefix(v, `"`):
		return unquote(v), true
	case strings.HasPrefix(v, "{"):
		return unwrap(v)
	}
	return v, true
}

func unquote(v string) string {
	var plain string
	if len(v) > MaxHeader || json.Unmarshal([]byte(v), &plain) != nil {
		return v
	}
	return plain
}

func unwrap(v string) (string, bool) {
	var wrapped struct{ Schema, Payload json.RawMessage }
	if len(v) > MaxHeader || json.Unmarshal([]byte(v), &wrapped) != nil || wrapped.Schema == nil || wrapped.Payload == nil {
		return v, true
	}
	if payload := string(wrapped.Payload); payload != "null" {
		return unquote(payload), true
	}
	return "", false
}
