package config

import (
	"crypto/sha256"
	"encoding/hex"
	"time"

	"github.com/ebbline/ebb/saga"
)

// Spec is one destination file, checked. It must not be changed.
type Spec struct {
	// Name is the destination, for example "billing".
	Name string
	// RenamedFrom lists earlier names of the destination. Registering the file removes them.
	RenamedFrom []string
	// DistinctFrom lists destinations that intentionally make the same call for the same events.
	DistinctFrom []string
	// File is the file's name as given to Parse.
	File string
	// Source is the file's content. It has references, never credentials.
	Source []byte
	// Hash identifies the content: SHA-256 in hex.
	Hash string
	// Aggregate is the type of the aggregates whose events the destination gets, and EventTypes are the types of these events, in the file's
	// order.
	Aggregate  string
	EventTypes []string
	// Handler is true if a Go handler makes the calls. The spec then has no address and one route,
	// whose body is the handler's input.
	Handler bool
	// BaseURL is scheme, host and an optional path prefix, with references.
	BaseURL Secret
	// Auth adds credentials at send. Zero means none.
	Auth Auth
	// Routes has at least one element.
	Routes []Route
	// Single is true for a file with request.url instead of routes: a false condition then skips the step, and Otherwise does not apply.
	Single bool
	// Otherwise is what a step without a matching route becomes: ClassParked, ClassSkipped or ClassRefused.
	Otherwise saga.Class
	// Lookup finds out whether a forward call happened; nil where the destination has no lookup.
	Lookup *LookupCall
	// Redact lists the fields that are stored sealed and shown masked.
	Redact Redact
	// Rules decide the transitions of steps. After has the destinations under after, then those that conditions and placeholders read from.
	Rules saga.Rules
	// Timeout covers one call from its start to the last byte of the reply.
	Timeout time.Duration
	Limits  Limits
	// RetryAfter says how to read the time after which the destination wants to be called again.
	RetryAfter RetryAfter
	// Warnings are the choices that work but should be checked.
	Warnings []Problem

	on        []named // as written under on
	after     []named // as written under after
	from      []named // as written in conditions and placeholders
	reads     []read  // the values that are read from earlier replies
	redactPos Pos
	// eventReads are the values that are read from the event.
	eventReads []eventRead
}

// Limits apply to all calls to a destination, in all processes and both directions.
type Limits struct {
	// Concurrency is the maximum number of calls in flight. Each process has a part of it, which changes a few seconds after others start or
	// stop.
	Concurrency int
	// RateEvery is the time between calls, 0 for no limit, and RateBurst is how many may start at once.
	RateEvery time.Duration
	RateBurst int
	// BreakerAfter is how many consecutive results that are the destination's fault, over as many steps, open the breaker of a process.
	BreakerAfter int
	// ProbeEvery is the first wait for a probe; it doubles up to ProbeMax.
	ProbeEvery time.Duration
	ProbeMax   time.Duration
}

// Route is one way to call the destination.
type Route struct {
	// When is nil for a route that always matches.
	When *Condition
	Call Call
	// Revert is nil for revert: none.
	Revert *Call
	// Pos is where the route begins in the file.
	Pos Pos
}

// Call is a request as templates.
type Call struct {
	Method string
	URL    URL
	// Headers are the file's own, in its order, with the destination's common
	// headers first. Credentials and standard headers are not among them.
	Headers []Header
	// Body is nil when nothing is sent.
	Body *Value
	// ContentType of the body; "" means that of JSON.
	ContentType string
	// Answer says how the replies are read.
	Answer Answer
	// Lookup finds out whether an undo happened; nil where the destination has no lookup, and for a forward call: that is Spec.Lookup.
	Lookup *LookupCall
	// ReadsReply are the placeholders of an undo that read the reply to the call that it undoes.
	ReadsReply []*Ref
	// Tombstones says of an undo that it renders without a reply, and that the destination does not do the work any more after it.
	Tombstones bool
}

// Header is one header field.
type Header struct {
	Name  string
	Value Template
}

// RetryAfter says how a reply names the time to come back.
type RetryAfter struct {
	// Header that carries the time to come back.
	Header string
	// Body selects the value in the JSON of the reply that has it, used if the header is absent. The zero Path means none.
	Body Path
	// Format of both.
	Format WaitFormat
	// Fallback is the wait when neither can be read; 0 leaves it to the backoff.
	Fallback time.Duration
	// Cap is the longest wait that is honoured.
	Cap time.Duration
}

// WaitFormat is a way to write down when to come back.
type WaitFormat string

// The formats.
const (
	// WaitAuto takes seconds, HTTP dates and ISO 8601 for what they are. The default. It never takes a number for a Unix time.
	WaitAuto         WaitFormat = "auto"
	WaitSeconds      WaitFormat = "seconds"
	WaitMilliseconds WaitFormat = "milliseconds"
	WaitUnix         WaitFormat = "unix"    // seconds since 1970
	WaitUnixMillis   WaitFormat = "unix_ms" // milliseconds since 1970
	WaitHTTPDate     WaitFormat = "http_date"
	WaitISO8601      WaitFormat = "iso8601"
)

// Revert returns the call that undoes a route's call; nil where there is none.
func (s *Spec) Revert(route int) *Call {
	if route < 0 || route >= len(s.Routes) {
		return nil
	}
	return s.Routes[route].Revert
}

func hashOf(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}
