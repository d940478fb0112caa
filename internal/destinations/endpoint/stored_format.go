package endpoint

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/parse/jsondoc"
	"github.com/ebbline/ebb/internal/saga"
)

// A request is stored as a JSON array of its method, base URL, URL, [headerSummary], [storedOptions] and body:
//
//	["POST","${env:PAY_URL}","/charges",[2,"OrderPlaced","42",1798874493026000],{},{"amount":9.90}]
//
// The summary is null if there is none. The array has no last element if there is no body.
//
// The format has few names because Ebb stores each request twice: in ebb.requests, and in a step event. It is text so that
// PostgreSQL can search it.
//
// The event's type and time stay in the request, although ebb.events has them too. A recovery reads
// events from Kafka again, and a republished record may have another time.

// stored is the persisted form of a request. If anything is redacted, Request is a masked view for
// display and Encrypted holds the encrypted original.
type stored struct {
	render.Request
	Encrypted string
}

// storedOptions holds the parts that most requests lack.
type storedOptions struct {
	// Before and After are the headers on either side of the summarized ones.
	Before    []render.Header `json:"before,omitempty"`
	After     []render.Header `json:"after,omitempty"`
	Encoding  config.Encoding `json:"encoding,omitempty"`
	Route     int             `json:"route,omitempty"`
	Encrypted string          `json:"encrypted,omitempty"`
}

// Owner identifies the step of a stored request. Decoding needs it, because a request does not repeat the key under which
// it is stored.
type Owner struct {
	Saga        saga.ID
	Destination string
}

// headerSet numbers a sequence of Ebb's own headers.
//
// A number must keep its meaning, because every attempt sends the same bytes (G4), even after an upgrade. This file
// therefore does not use the constants of package render. If render changes its headers, they match no set, and are stored
// in full until you add one.
type headerSet int

const (
	callHeaders     headerSet = 1
	jsonCallHeaders headerSet = 2
	undoHeaders     headerSet = 3
	jsonUndoHeaders headerSet = 4
)

// headerSets lists the longest set first.
var headerSets = []headerSet{jsonUndoHeaders, undoHeaders, jsonCallHeaders, callHeaders}

// headerSummary stands for a set of headers. Its JSON is an array of its fields.
type headerSummary struct {
	set         headerSet
	eventType   string
	aggregateID string
	createdAt   int64 // Unix microseconds
}

// UnmarshalJSON implements [json.Unmarshaler].
func (s *headerSummary) UnmarshalJSON(text []byte) error {
	if err := json.Unmarshal(text, &[]any{&s.set, &s.eventType, &s.aggregateID, &s.createdAt}); err != nil {
		return err
	}
	if !slices.Contains(headerSets, s.set) {
		return fmt.Errorf("header set %d requires a later release of Ebb", s.set)
	}
	return nil
}

// headers returns the headers that s stands for, or nil if s is nil.
func (s *headerSummary) headers(owner Owner) []render.Header {
	if s == nil {
		return nil
	}
	var headers []render.Header
	if s.set == jsonCallHeaders || s.set == jsonUndoHeaders {
		headers = append(headers, render.Header{Name: "Content-Type", Value: "application/json"})
	}
	headers = append(headers,
		render.Header{Name: "X-Event-Id", Value: owner.Saga.String()},
		render.Header{Name: "X-Event-Type", Value: s.eventType},
		render.Header{Name: "X-Aggregate-Id", Value: s.aggregateID},
		render.Header{Name: "X-Destination", Value: owner.Destination},
		render.Header{Name: "X-Created-At", Value: time.UnixMicro(s.createdAt).UTC().Format(time.RFC3339Nano)})
	if s.set == undoHeaders || s.set == jsonUndoHeaders {
		headers = append(headers,
			render.Header{Name: "X-Undo-Aggregate-Id", Value: s.aggregateID},
			render.Header{Name: "X-Undo-Event-Type", Value: s.eventType},
			render.Header{Name: "X-Undo-Destination", Value: owner.Destination})
	}
	return headers
}

// summarizeHeaders finds the longest run of headers that a summary reproduces exactly. summary is nil if there is none.
func summarizeHeaders(headers []render.Header, owner Owner) (before []render.Header, summary *headerSummary, after []render.Header) {
	createdAt, err := time.Parse(time.RFC3339Nano, headerValue(headers, "X-Created-At"))
	if err != nil {
		return headers, nil, nil
	}
	summary = &headerSummary{
		eventType:   headerValue(headers, "X-Event-Type"),
		aggregateID: headerValue(headers, "X-Aggregate-Id"),
		createdAt:   createdAt.UnixMicro(),
	}
	for _, set := range headerSets {
		summary.set = set
		run := summary.headers(owner)
		start := slices.Index(headers, run[0])
		end := start + len(run)
		if start >= 0 && end <= len(headers) && slices.Equal(headers[start:end], run) {
			return headers[:start], summary, headers[end:]
		}
	}
	return headers, nil, nil
}

// headerValue returns the value of the first header with the name, or "".
func headerValue(headers []render.Header, name string) string {
	for _, h := range headers {
		if h.Name == name {
			return h.Value
		}
	}
	return ""
}

// marshalStored returns the JSON of a stored request. It does not leave the body to encoding/json, which would reformat it.
func marshalStored(s stored, owner Owner) []byte {
	before, summary, after := summarizeHeaders(s.Header, owner)
	options, _ := json.Marshal(storedOptions{ // strings and numbers always encode
		Before: before, After: after, Encoding: s.Encoding, Route: s.Route, Encrypted: s.Encrypted,
	})
	out := []byte{'['}
	for _, text := range []string{s.Method, s.Base, s.URL} {
		out = jsondoc.AppendString(out, text)
		out = append(out, ',')
	}
	out = appendSummary(out, summary)
	out = append(out, ',')
	out = append(out, options...)
	if s.Body != nil {
		out = append(out, ',')
		out = append(out, s.Body...)
	}
	return append(out, ']')
}

func appendSummary(out []byte, s *headerSummary) []byte {
	if s == nil {
		return append(out, "null"...)
	}
	eventType := jsondoc.AppendString(nil, s.eventType)
	aggregateID := jsondoc.AppendString(nil, s.aggregateID)
	return fmt.Appendf(out, "[%d,%s,%s,%d]", s.set, eventType, aggregateID, s.createdAt)
}

// unmarshalStored is the inverse of marshalStored.
func unmarshalStored(content []byte, owner Owner) (stored, error) {
	var elements []json.RawMessage
	if err := json.Unmarshal(content, &elements); err != nil {
		return stored{}, err
	}
	var s stored
	var summary *headerSummary
	var options storedOptions
	fields := []any{&s.Method, &s.Base, &s.URL, &summary, &options, &s.Body}
	hasBody := len(elements) == len(fields)
	if !hasBody && len(elements) != len(fields)-1 {
		return stored{}, fmt.Errorf("unexpected number of elements: %d", len(elements))
	}
	for i, element := range elements {
		decoder := json.NewDecoder(bytes.NewReader(element))
		decoder.DisallowUnknownFields() // an option of a later release may change the request
		if err := decoder.Decode(fields[i]); err != nil {
			return stored{}, err
		}
	}
	s.Header = slices.Concat(options.Before, summary.headers(owner), options.After)
	s.Encoding = options.Encoding
	s.Route = options.Route
	s.Encrypted = options.Encrypted
	return s, nil
}
