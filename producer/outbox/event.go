package outbox

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/google/uuid"
)

// Limits per event and per Write. The table's CHECK constraint also enforces the per-event limits.
const (
	// MaxPayload is the maximum payload size in bytes (512 KiB). By default, Kafka and Connect
	// limit an entire record to 1 MiB.
	MaxPayload = 512 << 10
	// MaxAggregateID is the maximum length of an aggregate ID, in bytes.
	MaxAggregateID = 512
	// MaxType is the maximum length of an event type, in bytes.
	MaxType = 200
	// MaxTraceParent is the maximum length of a trace parent, in bytes.
	MaxTraceParent = 128
	// MaxEvents is the maximum number of events per Write. Very large transactions delay delivery,
	// because the server spills them to disk while decoding.
	MaxEvents = 10_000
)

// Event describes a change to an aggregate. Each event becomes one row and one Kafka record.
type Event struct {
	// ID identifies the event and must be a UUIDv7. Its timestamp decides the row's partition. If
	// zero, the database generates one from its own clock.
	ID uuid.UUID
	// AggregateType is appended to "outbox.event." to form the topic name. It must be 1 to 200
	// characters from [A-Za-z0-9._-].
	AggregateType string
	// AggregateID is the record key. It must be 1 to MaxAggregateID bytes of UTF-8 with no control
	// characters.
	AggregateID string
	// Type is the event type. It must be 1 to MaxType bytes of UTF-8 with no control characters.
	Type string
	// Payload is sent unmodified. It must be non-nil and at most MaxPayload bytes.
	Payload []byte
	// Version is the aggregate's version after this event. It must not be negative.
	//
	// If the source file maps fields.version, Ebb orders the aggregate's events by Version, so give
	// each event a higher one than the event before it. Among events with the same version, a create
	// comes first and a cancel last. Zero has no special meaning.
	//
	// If the source file does not map it, Ebb orders events by Kafka offset, and Version can be zero.
	Version int64
	// SchemaVersion is the version of the payload schema. It must not be negative.
	SchemaVersion int
	// TraceParent is a W3C trace parent, or empty.
	TraceParent string
}

// InvalidError lists the validation errors for one event passed to Write. It may include sizes and
// positions, but never the payload.
type InvalidError struct {
	Index    int      // zero-based index of the event in the Write call
	Problems []string // one sentence each; never empty
}

func (e *InvalidError) Error() string {
	return fmt.Sprintf("outbox: event %d: %s", e.Index, strings.Join(e.Problems, "; "))
}

// aggregateTypeRule is the pattern shown in error messages. isAggregateType implements it.
const (
	aggregateTypeRule = `^[A-Za-z0-9._-]{1,200}$`
	maxAggregateType  = 200
)

func isAggregateType(s string) bool {
	return s != "" && len(s) <= maxAggregateType && !strings.ContainsFunc(s, func(r rune) bool {
		letter := 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z'
		return !letter && (r < '0' || r > '9') && r != '.' && r != '_' && r != '-'
	})
}

// check returns all of the event's validation errors, or nil if it is valid.
func (e *Event) check() []string {
	var problems []string
	report := func(format string, args ...any) {
		problems = append(problems, fmt.Sprintf(format, args...))
	}
	if e.ID != uuid.Nil && (e.ID.Version() != 7 || e.ID.Variant() != uuid.RFC4122) {
		report("ID %s is not a UUIDv7; leave it zero to have the database generate one", e.ID)
	}
	if !isAggregateType(e.AggregateType) {
		report("aggregate type %s does not match %s", truncate(e.AggregateType), aggregateTypeRule)
	}
	if problem := checkText(e.AggregateID, MaxAggregateID); problem != "" {
		report("aggregate ID %s", problem)
	}
	if problem := checkText(e.Type, MaxType); problem != "" {
		report("type %s", problem)
	}
	switch {
	case e.Payload == nil:
		report("payload is nil")
	case len(e.Payload) > MaxPayload:
		report("payload has %d bytes, the limit is %d; send a reference and a hash instead", len(e.Payload), MaxPayload)
	}
	if e.Version < 0 {
		report("version %d is negative", e.Version)
	}
	if e.SchemaVersion < 0 || e.SchemaVersion > maxInt32 {
		report("schema version %d is not between 0 and %d", e.SchemaVersion, maxInt32)
	}
	if e.TraceParent != "" {
		if problem := checkText(e.TraceParent, MaxTraceParent); problem != "" {
			report("trace parent %s", problem)
		}
	}
	return problems
}

const maxInt32 = 1<<31 - 1

func checkText(s string, limit int) string {
	switch {
	case s == "":
		return "is empty"
	case len(s) > limit:
		return fmt.Sprintf("has %d bytes, the limit is %d", len(s), limit)
	case !utf8.ValidString(s):
		return "is not valid UTF-8"
	case strings.ContainsFunc(s, unicode.IsControl):
		return fmt.Sprintf("%q contains a control character", s)
	}
	return ""
}

// truncate quotes and truncates a value for an error message.
func truncate(s string) string {
	const maxLen = 60
	if len(s) <= maxLen {
		return fmt.Sprintf("%q", s)
	}
	return fmt.Sprintf("%q… (%d bytes)", s[:maxLen], len(s))
}
