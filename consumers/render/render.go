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

// Request is a call ready to be stored and sent, without credentials.
type Request struct {
	Method string
	// Base is the address as the file writes it, with its references.
	Base string
	// URL is the encoded path with the query, to be appended to the base.
	URL string
	// Header is in sending order, without Idempotency-Key and credentials.
	Header []Header
	// Body is one JSON value without space around it, or nil for none.
	Body json.RawMessage `json:",omitempty"`
	// Route is the index of the route in the file.
	Route int
}

// Input is the data that a rendering reads.
type Input struct {
	// Event is the event as JSON.
	Event       []byte
	EventID     string
	EventType   string
	AggregateID string
	// Key is the Idempotency-Key of the call, in a lookup that of the call that is looked up.
	Key       string
	CreatedAt time.Time
	// Responses holds those of earlier destinations that succeeded, by name.
	Responses map[string]Response
}

// Rendered is a rendered request, or why there is none.
type Rendered struct {
	Request Request
	// Outcome says why there is no request: OutcomeSkipped, OutcomeRejected or OutcomeParked. Zero if there
	// is one.
	Outcome saga.Outcome
	// Reason goes with Class. It holds no values.
	Reason string
}

func parked(reason string) Rendered { return Rendered{Outcome: saga.OutcomeParked, Reason: reason} }

// Do chooses the route and renders the call.
func Do(s *config.Spec, in Input) Rendered {
	src := newSources(s.Name, in)
	if src.event.node() == nil {
		return parked("event is not JSON in UTF-8")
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

// Undo renders the call that undoes a successful one, from the request that was sent, the response to
// it, and the event. The class is OutcomeSkipped where there is nothing to undo.
func Undo(s *config.Spec, in Input, do Request, response Response) Rendered {
	undo := s.Undo(do.Route)
	if undo == nil {
		return Rendered{Outcome: saga.OutcomeSkipped, Reason: "undo: none"}
	}
	src := newSources(s.Name, in)
	src.undo = true
	src.exchanged(do, response)
	return src.request(s, undo, do.Route)
}

// exchanged sets the request that was sent and the response to it.
func (s *sources) exchanged(sent Request, response Response) {
	s.sent = document{data: sent.Body, parse: parseDocument}
	s.response = response
}

// renderError says why a request cannot be built.
type renderError struct {
	where string // for example "url" or "body.amount"
	what  string
}

func (u *renderError) String() string { return u.where + ": " + u.what }

// within prefixes the error's position with an outer one.
func (u *renderError) within(outer string) *renderError { return &renderError{outer + u.where, u.what} }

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

// Lookup renders the call that finds out whether a request that was sent has been processed; undo
// says that it is an undo request.
func Lookup(s *config.Spec, how *config.LookupCall, in Input, sent Request, undo bool) Rendered {
	src := newSources(s.Name, in)
	src.undo = undo
	src.exchanged(sent, Response{})
	out := src.request(s, &how.Call, sent.Route)
	if out.Outcome != 0 {
		out.Reason = "lookup." + out.Reason
	}
	return out
}

// LookupResponse returns the response that the forward call would have had, made from that of a lookup,
// or why it cannot be made.
func LookupResponse(s *config.Spec, in Input, do Request, response Response) (body []byte, bad string) {
	src := newSources(s.Name, in)
	src.exchanged(do, response)
	body, unfit := src.body(*s.Lookup.Map)
	if unfit != nil {
		return nil, "lookup.map: " + unfit.String()
	}
	return body, ""
}
