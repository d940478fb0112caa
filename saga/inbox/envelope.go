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

// Limits in bytes: of an event's id, and of any other header value.
const (
	MaxID     = 200
	MaxHeader = 1024
)

// Envelope names the headers that describe an event in a topic's records. The zero value is the contract of package schemas.
type Envelope struct {
	// ID is the header of the event's id: see SagaID. Empty: "id".
	ID string
	// Type is the header of the event's type. Empty: "eventType".
	Type string
	// EventType is the type of records without a type header, for topics of one type. Empty: such records are dead letters.
	EventType string
	// Version is the header of the aggregate's version. Empty: "aggregateVersion", and records without it are ordered by their offset in the
	// partition. A header that is named here is required: the two orders cannot be mixed in one topic.
	Version string
	// Time is the header of the event's time: RFC 3339, or digits since 1970 in seconds, milliseconds, microseconds or nanoseconds,
	// distinguished by their number. Empty: the record's time, or that of a much older UUIDv7.
	Time string
	// TraceParent is the header of the trace context. Empty: "traceparent".
	TraceParent string
}

// Validate returns an error if one header has two meanings.
func (e Envelope) Validate() error {
	used := map[string]string{}
	var problems []error
	f := e.withDefaults()
	for _, h := range [][2]string{{"id", f.ID}, {"type", f.Type}, {"version", f.Version}, {"time", f.Time}, {"trace context", f.TraceParent}} {
		if h[1] == "" {
			continue
		}
		if other, twice := used[h[1]]; twice {
			problems = append(problems, fmt.Errorf("header %q is named for the %s and for the %s of events", h[1], other, h[0]))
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

// Meta is the content of a record's key and headers.
type Meta struct {
	ID          saga.ID
	Type        string
	Key         string
	Version     int64
	Time        time.Time
	TraceParent string
}

// Read reads key and headers. The string says what is wrong with them, "" if nothing is; it has no value of the record.
func (e Envelope) Read(r *kgo.Record) (Meta, string) {
	named := e.Version != ""
	e = e.withDefaults()
	h := Headers(r)
	var m Meta
	var fault string
	if m.ID, fault = readID(e.ID, h, r.Topic); fault != "" {
		return Meta{}, fault
	}
	if m.Type, fault = e.readType(h); fault != "" {
		return Meta{}, fault
	}
	if m.Key, fault = readKey(r); fault != "" {
		return Meta{}, fault
	}
	if m.Version, fault = e.readVersion(h, r, named); fault != "" {
		return Meta{}, fault
	}
	if m.Time, fault = e.readTime(h, m.ID, r); fault != "" {
		return Meta{}, fault
	}
	if parent, ok := text(h, e.TraceParent); ok && len(parent) <= MaxHeader {
		m.TraceParent = parent
	}
	return m, ""
}

func readID(name string, h map[string]string, topic string) (saga.ID, string) {
	v, ok := text(h, name)
	switch {
	case !ok || v == "":
		return saga.ID{}, fmt.Sprintf("header %s is missing; it has to be the event's id", name)
	case len(v) > MaxID:
		return saga.ID{}, fmt.Sprintf("header %s has %d bytes; an event's id has at most %d", name, len(v), MaxID)
	}
	return SagaID(topic, v), ""
}

// SagaID returns the id of an event's saga: the event's own id if that is a UUID. For any other id, such as a number or a ULID, which may be
// unique in its topic only, it is a UUID made of the topic and the id.
func SagaID(topic, event string) saga.ID {
	if id, err := saga.ParseID(event); err == nil {
		return id
	}
	hash := sha256.Sum256([]byte(topic + "\x00" + event))
	id := saga.ID(hash[:16])
	id[0] |= 0x80             // no UUIDv7 of this time: partitions of days hold none of these ids
	id[6] = id[6]&0x0f | 0x80 // version 8, custom
	id[8] = id[8]&0x3f | 0x80
	return id
}

func (e Envelope) readType(h map[string]string) (string, string) {
	v, ok := text(h, e.Type)
	switch {
	case (!ok || v == "") && e.EventType != "":
		return e.EventType, ""
	case !ok || v == "":
		return "", fmt.Sprintf("header %s is missing; it has to be the event's type", e.Type)
	}
	return v, name("header "+e.Type, v)
}

// name returns what is wrong with a name, which is stored as text and shown.
func name(what, v string) string {
	switch {
	case !utf8.ValidString(v):
		return what + " is not UTF-8"
	case len(v) > MaxHeader:
		return fmt.Sprintf("%s has %d bytes, at most %d are read", what, len(v), MaxHeader)
	case strings.ContainsFunc(v, unicode.IsControl):
		return what + " has control characters"
	}
	return ""
}

func readKey(r *kgo.Record) (string, string) {
	// The word null is no id: JSON converters write it for a missing key, and programs for a missing value. Events of different aggregates
	// would have it in common.
	key, ok := plain(string(r.Key))
	if !ok || key == "" {
		return "", "the record has no key, or null; it has to be the aggregate's id"
	}
	return key, name("the key", key)
}

// readVersion returns the aggregate's version, or the offset for records without one.
func (e Envelope) readVersion(h map[string]string, r *kgo.Record, named bool) (int64, string) {
	v, ok := text(h, e.Version)
	if !ok && named {
		return 0, fmt.Sprintf("header %s is missing, and was named as the one of the version", e.Version)
	}
	if !ok {
		return r.Offset + 1, ""
	}
	n, err := strconv.ParseInt(v, 10, 64)
	if err != nil || n < 0 {
		return 0, fmt.Sprintf("header %s is not a number: %d characters", e.Version, len(v))
	}
	return n, ""
}

func (e Envelope) readTime(h map[string]string, id saga.ID, r *kgo.Record) (time.Time, string) {
	v, ok := text(h, e.Time)
	if e.Time == "" || !ok {
		return timeOf(id, r), ""
	}
	at, ok := parseTime(v)
	if y := at.Year(); !ok || y < 1 || y > 9999 {
		return time.Time{}, fmt.Sprintf("header %s is neither RFC 3339 nor a number since 1970: %d characters", e.Time, len(v))
	}
	return at.UTC(), ""
}

// timeOf returns the record's time, or that of a much older id: such an event has been published again.
func timeOf(id saga.ID, r *kgo.Record) time.Time {
	if id := uuid.UUID(id); id.Version() == 7 {
		if at := time.Unix(id.Time().UnixTime()); r.Timestamp.Sub(at) > sagastore.MaxSkew {
			return at.UTC()
		}
	}
	return r.Timestamp.UTC()
}

// parseTime parses the forms in which converters write a time. The number of digits distinguishes seconds to nanoseconds: a date of this century in one
// is none in the next.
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

// text returns a header as plain text.
func text(h map[string]string, name string) (string, bool) {
	v, ok := h[name]
	if !ok {
		return "", false
	}
	return plain(v)
}

// plain returns what a JSON converter has written: text in quotes, any value in an object with its schema, and a null as the word.
func plain(v string) (string, bool) {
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
