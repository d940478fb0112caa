package config

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/destinations/expr"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
)

// Spec is a validated destination file. It must not be modified.
type Spec struct {
	// Name is the destination name, such as "billing".
	Name string
	// RenamedFrom lists earlier names of the destination. Registering the file removes them.
	RenamedFrom []string
	// DistinctFrom lists destinations that intentionally make the same call for the same events.
	DistinctFrom []string
	// File is the file's name as given to Parse.
	File string
	// Source is the file's content. It contains references to credentials, never their values.
	Source []byte
	// Hash is the hex-encoded SHA-256 of Source.
	Hash string
	// Aggregate names the source whose events the destination receives. If the file omits it, Parse
	// leaves it empty for destinations.ResolveAggregates to set.
	Aggregate string
	// EventTypes lists the events that the destination receives, in file order.
	EventTypes []string
	// Handler is true if a Go handler makes the calls. The spec then has no address and one route,
	// whose body is the handler's input.
	Handler bool
	// BaseURL holds the scheme, host and optional path prefix. It may contain references.
	BaseURL Secret
	// Auth supplies credentials at send time. The zero value sends none.
	Auth Auth
	// TLS holds a private CA and a client certificate, both optional.
	TLS TLS
	// Proxy is the URL of an HTTP proxy, or the zero value for direct connections.
	Proxy Secret
	// Routes has at least one element.
	Routes []Route
	// Single is true if the file uses request.url instead of routes. In that case a false condition
	// skips the step, and Otherwise does not apply.
	Single bool
	// Otherwise is the outcome when no route matches: OutcomeParked, OutcomeSkipped or
	// OutcomeRejected.
	Otherwise saga.Outcome
	// Redact lists the fields that are encrypted at rest and masked for display.
	Redact Redact
	// Labels are the words with which headlines describe the calls. They affect nothing else.
	Labels wording.Labels
	// Rules govern step transitions. Rules.After lists the destinations under "after", followed by
	// those referenced in conditions and placeholders.
	Rules saga.Rules
	// Timeout bounds each call, including reading the entire response.
	Timeout time.Duration
	Limits  Limits
	// RetryAfter configures how the retry delay is read from a response.
	RetryAfter RetryAfter
	// Warnings lists settings that are valid but should be reviewed.
	Warnings []yamlfile.Problem

	after []named                 // entries of "after"
	from  []named                 // referenced in conditions and placeholders
	reads []upstreamRead          // values read from upstream responses
	keys  map[string]yamlfile.Pos // see HasKey
}

// maySkip reports whether false conditions can leave a step with nothing to send.
func (s *Spec) maySkip() bool {
	for _, route := range s.Routes {
		if route.When == nil {
			return false
		}
	}
	return s.Single || s.Otherwise == saga.OutcomeSkipped
}

// readByConditions returns the destinations whose responses the conditions of the routes read.
func (s *Spec) readByConditions() []string {
	var names []string
	for _, route := range s.Routes {
		if route.When != nil {
			names = append(names, destinationsRead(route.When)...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// unreadByRequests returns the destinations that a call may run after without its request reading their responses. Those
// are the entries of "after" that some route does not read, and the destinations that only conditions read.
func (s *Spec) unreadByRequests() []string {
	var unread []string
	for _, name := range s.Rules.After {
		readers := 0
		for _, route := range s.Routes {
			if slices.Contains(destinationsRead(route.Call.expressions()...), name) {
				readers++
			}
		}
		isListed := slices.ContainsFunc(s.after, func(n named) bool { return n.name == name })
		if readers == 0 || isListed && readers < len(s.Routes) {
			unread = append(unread, name)
		}
	}
	return unread
}

// destinationsRead returns the destinations whose responses the expressions read. It may repeat a name.
func destinationsRead(expressions ...*expr.Expr) []string {
	var names []string
	for _, e := range expressions {
		for _, read := range e.Paths() {
			if read.Variable == expr.From && len(read.Steps) > 0 {
				names = append(names, read.Steps[0].Name)
			}
		}
	}
	return names
}

// Limits apply to all calls to a destination, in all processes and both directions.
type Limits struct {
	// Concurrency is the maximum number of calls in flight. It is divided among processes and
	// rebalanced a few seconds after one starts or stops.
	Concurrency int
	// RateInterval is the interval between calls, or 0 for no limit. RateBurst is the burst size.
	RateInterval time.Duration
	RateBurst    int
	// BreakerThreshold is the number of consecutive destination failures, on distinct steps, that open
	// a process's circuit breaker.
	BreakerThreshold int
	// ProbeInterval is the initial delay before a probe. It doubles up to ProbeMax.
	ProbeInterval time.Duration
	ProbeMax      time.Duration
}

// Route is a conditional call to the destination and its undo.
type Route struct {
	// When is nil for a route that always matches.
	When *expr.Expr
	Call Call
	// Undo is nil for undo: none.
	Undo *Call
	// Pos is the route's position in the file.
	Pos yamlfile.Pos
}

// Call is a request template.
type Call struct {
	Method string
	URL    URL
	// Headers lists the configured headers in file order, common headers first. It excludes
	// credentials and standard headers.
	Headers []Header
	// Body is nil if the request has no body.
	Body *Value
	// ContentType is the body's media type. It defaults to JSON.
	ContentType string
	Encoding    Encoding
	// Result classifies the call's responses. It has a succeeded or pending rule,
	// except for a Go handler.
	Result Rules
	// Poll and Callback report the result of a pending request, and Lookup that of an in-doubt one.
	// Each may be nil.
	Poll, Lookup *Query
	Callback     *Callback
	// Abort ends a pending request during compensation. If it is nil, as it is for every undo, Ebb waits
	// for the result.
	Abort *Abort
	// ReadsResponse lists what an undo reads from the forward call's response, required values first.
	ReadsResponse []*Ref
	// ByKey indicates that the undo can be rendered without a response, and that the
	// destination will not apply the forward call once it has received the undo.
	ByKey bool
	// KeyPolicy is the undo's own idempotency setting, or nil if it has none.
	KeyPolicy *saga.KeyPolicy
}

// Header is an HTTP header or a query parameter with a templated value.
type Header struct {
	Name  string
	Value Template
	// UsesOwnKey marks a header of a poll, lookup or abort in which key is that request's own idempotency
	// key, and not the key of the call that it asks about.
	UsesOwnKey bool
}

// RetryAfter configures how the retry delay is read from a response.
type RetryAfter struct {
	// Header is the name of the header that carries the delay.
	Header string
	// Body optionally selects the delay in the JSON response body. It is used if the header is
	// absent.
	Body Path
	// Format applies to both Header and Body.
	Format WaitFormat
	// Fallback is the delay if neither can be parsed. Zero selects the regular backoff.
	Fallback time.Duration
	// Cap is the maximum delay.
	Cap time.Duration
}

// WaitFormat is the format of a retry delay or retry time.
type WaitFormat string

// Supported formats.
const (
	// WaitAuto, the default, detects seconds, HTTP dates and ISO 8601. It never interprets a number
	// as Unix time.
	WaitAuto         WaitFormat = "auto"
	WaitSeconds      WaitFormat = "seconds"
	WaitMilliseconds WaitFormat = "milliseconds"
	WaitUnix         WaitFormat = "unix"    // Unix time in seconds
	WaitUnixMillis   WaitFormat = "unix_ms" // Unix time in milliseconds
	WaitHTTPDate     WaitFormat = "http_date"
	WaitISO8601      WaitFormat = "iso8601"
)

// HasKey reports whether the file sets a top-level key, even if only to its default. It also knows the keys of
// a handler's undo, such as "undo.poll".
func (s *Spec) HasKey(key string) bool {
	_, ok := s.keys[key]
	return ok
}

// KeyPos returns the position of a top-level key, or the start of the file if it lacks that key.
func (s *Spec) KeyPos(key string) yamlfile.Pos {
	return cmp.Or(s.keys[key], yamlfile.Pos{Line: 1, Column: 1})
}

// Undo returns the undo call of a route, or nil if there is none.
func (s *Spec) Undo(route int) *Call {
	if route < 0 || route >= len(s.Routes) {
		return nil
	}
	return s.Routes[route].Undo
}

// Call returns a route's call in the given direction, or nil if there is none.
func (s *Spec) Call(dir saga.Direction, route int) *Call {
	if dir == saga.Undo || route < 0 || route >= len(s.Routes) {
		return s.Undo(route)
	}
	return &s.Routes[route].Call
}

// SameRoute returns the index of the route that corresponds to a route of another version of the
// file, or -1. That is the only route of both, the one with the same condition, or the only one with
// the same method and path.
func (s *Spec) SameRoute(other *Spec, route int) int {
	if s.Handler != other.Handler || route < 0 || route >= len(other.Routes) {
		return -1
	}
	if s.Hash == other.Hash || len(s.Routes) == 1 && len(other.Routes) == 1 {
		return route
	}
	old := other.Routes[route]
	found := -1
	n := 0
	for i, r := range s.Routes {
		if covers(r.When, old.When) && covers(old.When, r.When) {
			return i
		}
		if r.Call.SameEndpoint(&old.Call) {
			found = i
			n++
		}
	}
	if n != 1 {
		return -1
	}
	return found
}

// SameCall returns the call that corresponds to a call of another version of the file, or nil.
// That is the call of the same route or, if the routes were rearranged, the first one with the same
// request.
func (s *Spec) SameCall(other *Spec, dir saga.Direction, route int) *Call {
	if same := s.SameRoute(other, route); same >= 0 {
		return s.Call(dir, same)
	}
	old := other.Call(dir, route)
	if old == nil {
		return nil
	}
	for i := range s.Routes {
		if c := s.Call(dir, i); c != nil && c.SameRequest(old) {
			return c
		}
	}
	return nil
}

func hashOf(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}
