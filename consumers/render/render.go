package render

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/saga"
)

// Header is one header field. Its JSON is an array of name and value.
type Header struct {
	Name  string
	Value string
}

// MarshalJSON implements [json.Marshaler].
func (h Header) MarshalJSON() ([]byte, error) { return json.Marshal([2]string{h.Name, h.Value}) }

// UnmarshalJSON implements [json.Unmarshaler].
func (h *Header) UnmarshalJSON(text []byte) error {
	return json.Unmarshal(text, &[2]*string{&h.Name, &h.Value})
}

// Request is a rendered call, ready to be stored and sent. It contains no credentials.
type Request struct {
	Method string
	// Base is the base URL with its references unresolved.
	Base string
	// URL is the encoded path with the query, to be appended to the base.
	URL string
	// Header is in sending order, without Idempotency-Key and credentials.
	Header []Header
	// Body is a JSON value without surrounding whitespace, or nil.
	Body json.RawMessage `json:",omitempty"`
	// Route is the index of the route in the file.
	Route int
}

// Input holds the data available to placeholders and conditions.
type Input struct {
	// Event is the event as JSON.
	Event       []byte
	EventID     string
	EventType   string
	AggregateID string
	// Key is the call's idempotency key. For a lookup, it is the key of the original call.
	Key       string
	CreatedAt time.Time
	// Responses holds the successful responses of upstream destinations, by name.
	Responses map[string]Response
}

// Rendered is a rendered request, or the reason there is none.
type Rendered struct {
	Request Request
	// Outcome is OutcomeSkipped, OutcomeRejected or OutcomeParked if there is no request, and zero
	// otherwise.
	Outcome saga.Outcome
	// Reason explains Outcome. It never contains event or response values.
	Reason string
}

func parked(reason string) Rendered { return Rendered{Outcome: saga.OutcomeParked, Reason: reason} }

// Do chooses the route and renders the call.
func Do(s *config.Spec, in Input) Rendered {
	src := newSources(s.Name, in)
	if src.event.node() == nil {
		return parked("event is not valid UTF-8 JSON")
	}
	for i := range s.Routes {
		if src.matches(s.Routes[i].When) {
			return src.request(s, &s.Routes[i].Call, i)
		}
	}
	return src.noRoute(s)
}

func (s *sources) noRoute(file *config.Spec) Rendered {
	if file.Single {
		return Rendered{Outcome: saga.OutcomeSkipped, Reason: "when is false: " + s.explain(file.Routes[0].When)}
	}
	reasons := make([]string, len(file.Routes))
	for i := range file.Routes {
		reasons[i] = fmt.Sprintf("routes[%d] %s", i, s.explain(file.Routes[i].When))
	}
	return Rendered{Outcome: file.Otherwise, Reason: "no route matches: " + strings.Join(reasons, "; ")}
}

// Undo renders the undo of a successful call from its event, request and response. The outcome is
// OutcomeSkipped if there is nothing to undo.
func Undo(s *config.Spec, in Input, do Request, response Response) Rendered {
	undo := s.Undo(do.Route)
	if undo == nil {
		return Rendered{Outcome: saga.OutcomeSkipped, Reason: "undo: none"}
	}
	src := newSources(s.Name, in)
	src.undo = true
	src.setExchange(do, response)
	return src.request(s, undo, do.Route)
}

// setExchange sets the original request and its response.
func (s *sources) setExchange(sent Request, response Response) {
	s.sent = document{data: sent.Body, parse: parseDocument}
	s.response = response
}

// renderError reports why a request cannot be rendered.
type renderError struct {
	location string // for example "url" or "body.amount"
	message  string
}

func (u *renderError) String() string { return u.location + ": " + u.message }

// within prefixes the error's position with an outer one.
func (u *renderError) within(outer string) *renderError {
	return &renderError{outer + u.location, u.message}
}

func (s *sources) request(file *config.Spec, call *config.Call, route int) Rendered {
	r := Request{Method: call.Method, Base: file.BaseURL.String(), Route: route}
	var bad *renderError
	if r.URL, bad = s.url(call.URL); bad == nil && call.Body != nil {
		r.Body, bad = s.body(*call.Body)
	}
	if bad == nil {
		r.Header, bad = s.headers(call, r.Body != nil)
	}
	if bad != nil {
		return parked(bad.String())
	}
	return Rendered{Request: r}
}

// Lookup renders the call that checks whether sent took effect. undo indicates that sent is an
// undo request.
func Lookup(s *config.Spec, lookup *config.LookupCall, in Input, sent Request, undo bool) Rendered {
	src := newSources(s.Name, in)
	src.undo = undo
	src.setExchange(sent, Response{})
	out := src.request(s, &lookup.Call, sent.Route)
	if out.Outcome != 0 {
		out.Reason = "lookup." + out.Reason
	}
	return out
}

// LookupResponse reconstructs the forward call's response from a lookup response. On failure it
// returns the reason.
func LookupResponse(s *config.Spec, in Input, do Request, response Response) (body []byte, bad string) {
	src := newSources(s.Name, in)
	src.setExchange(do, response)
	body, failure := src.body(*s.Lookup.Map)
	if failure != nil {
		return nil, "lookup.map: " + failure.String()
	}
	return body, ""
}
