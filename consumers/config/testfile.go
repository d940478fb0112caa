package config

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// CallKinds lists the calls of a destination that a test can exercise. The first is the default.
var CallKinds = []string{"request", "poll", "lookup", "callback", "undo", "undo.poll", "undo.lookup", "undo.callback"}

var testResults = []string{"succeeded", "rejected", "pending", "retry", "unknown", "misconfigured", "not_found", "parked", "skipped"}

// TestCase is a case of a test file, with the file's defaults applied.
type TestCase struct {
	Name string
	Pos  Pos
	// Event is a JSON object.
	Event []byte
	// From holds the JSON responses of upstream destinations, by name.
	From map[string][]byte
	// The event's metadata. Zero values select the defaults.
	EventID, EventType, AggregateID string
	CreatedAt                       time.Time
	Calls                           []TestCall
}

// TestCall is one call of a test case. Expectations with a zero value are not checked.
type TestCall struct {
	Pos Pos
	// Kind is one of CallKinds.
	Kind string
	// Response is the sample response, or nil. A callback's has only a body.
	Response *SampleResponse
	// Request is the expected request.
	Request *ExpectedRequest
	// Result is the expected result, and Reason is text that its reason must contain.
	Result, Reason string
	// ID is the expected vendor ID of a callback.
	ID string
}

// SampleResponse is a response that a test supplies in place of the destination.
type SampleResponse struct {
	Status int
	Header http.Header
	Body   []byte
}

// ExpectedRequest holds the parts of a request that a test checks. Nil parts are not checked.
type ExpectedRequest struct {
	Method, Path *string
	// Headers maps a header name to its value, or to nil if it must be absent.
	Headers map[string]*string
	// Query, Body and Form are JSON.
	Query, Body, Form []byte
}

// ParseTests parses a test file, using name in messages. The error is a *Problems.
func ParseTests(name string, data []byte) ([]TestCase, error) {
	r := &reader{file: name, forTests: true}
	cases := r.testFile(data)
	if err := asError(r.problems); err != nil {
		return nil, err
	}
	return cases, nil
}

func (r *reader) testFile(data []byte) []TestCase {
	root := r.tree(data)
	if root == nil {
		return nil
	}
	r.fields(root, "", "event", "from", "meta", "cases")
	defaults := r.testInput(root, "", testInput{})
	var cases []TestCase
	for i, n := range r.requiredList(root, "cases") {
		c := r.testCase(n, fmt.Sprintf("cases[%d]", i), defaults)
		if c.Name != "" && slices.ContainsFunc(cases, func(other TestCase) bool { return other.Name == c.Name }) {
			r.add(n.pos, fmt.Sprintf("duplicate case name %q", truncate(c.Name)), "rename one of them")
		}
		cases = append(cases, c)
	}
	return cases
}

// requiredList returns the items of a list that must not be missing or empty.
func (r *reader) requiredList(m *node, keyPath string) []*node {
	n := m.get(lastSegment(keyPath))
	if n == nil || len(n.items) == 0 {
		r.add(cmp.Or(n, m).pos, keyPath+" must be a list with at least one item", "")
		return nil
	}
	return n.items
}

// testInput holds the keys that a case inherits from its file.
type testInput struct {
	event, from *node
	meta        TestCase
}

func (r *reader) testInput(m *node, prefix string, in testInput) testInput {
	in.event = overlay(in.event, r.object(m.get("event"), prefix+"event"))
	in.from = overlay(in.from, r.object(m.get("from"), prefix+"from"))
	meta := r.fields(m.get("meta"), prefix+"meta", "eventId", "eventType", "aggregateId", "createdAt")
	texts := map[string]*string{"eventId": &in.meta.EventID, "eventType": &in.meta.EventType, "aggregateId": &in.meta.AggregateID}
	for key, field := range texts {
		if text, ok := r.text(meta.get(key), prefix+"meta."+key); ok {
			*field = text
		}
	}
	if text, ok := r.text(meta.get("createdAt"), prefix+"meta.createdAt"); ok {
		var err error
		if in.meta.CreatedAt, err = time.Parse(time.RFC3339, text); err != nil {
			r.add(meta.get("createdAt").pos, prefix+"meta.createdAt must be an RFC 3339 time", "example: 2026-01-01T00:00:00Z")
		}
	}
	return in
}

// object returns n if it is a mapping, which may have any keys, and nil otherwise.
func (r *reader) object(n *node, keyPath string) *node {
	if n != nil && n.kind != kindMap {
		r.add(n.pos, fmt.Sprintf("%s must be a mapping, not %s", keyPath, n.kind), "")
		return nil
	}
	return n
}

// overlay returns base with the entries of top added or replaced. Either may be nil.
func overlay(base, top *node) *node {
	if base == nil || top == nil {
		return cmp.Or(base, top)
	}
	out := &node{kind: kindMap, pos: top.pos, pairs: slices.Clone(base.pairs)}
	for _, p := range top.pairs {
		if i := slices.IndexFunc(out.pairs, func(old pair) bool { return old.key == p.key }); i >= 0 {
			out.pairs[i] = p
		} else {
			out.pairs = append(out.pairs, p)
		}
	}
	return out
}

func (r *reader) testCase(n *node, keyPath string, defaults testInput) TestCase {
	m := r.fields(n, keyPath, "name", "event", "from", "meta", "calls")
	in := r.testInput(m, keyPath+".", defaults)
	c := in.meta
	c.Pos, c.Event, c.From = n.pos, in.event.toJSON(), map[string][]byte{}
	if m.get("name") == nil {
		r.add(n.pos, keyPath+".name is required", "add the name key")
	}
	c.Name, _ = r.text(m.get("name"), keyPath+".name")
	if in.event == nil {
		r.add(n.pos, keyPath+" has no event", "add event to the case or to the top level")
	}
	for _, p := range in.from.entries() {
		c.From[p.key] = p.val.toJSON()
	}
	for i, item := range r.requiredList(m, keyPath+".calls") {
		c.Calls = append(c.Calls, r.testCall(item, fmt.Sprintf("%s.calls[%d]", keyPath, i)))
	}
	return c
}

func (r *reader) testCall(n *node, keyPath string) TestCall {
	m := r.fields(n, keyPath, "call", "request", "response", "result", "reason", "id")
	c := TestCall{Pos: n.pos, Kind: choice(r, m.get("call"), keyPath+".call", CallKinds...)}
	callback := strings.HasSuffix(c.Kind, "callback")
	c.Request = r.expectedRequest(m.get("request"), keyPath+".request")
	c.Response = r.sampleResponse(m.get("response"), keyPath+".response", callback)
	if m.get("result") != nil {
		c.Result = choice(r, m.get("result"), keyPath+".result", testResults...)
	}
	c.Reason, _ = r.text(m.get("reason"), keyPath+".reason")
	if id := r.scalarText(m.get("id"), keyPath+".id"); id != nil {
		c.ID = *id
	}
	switch {
	case callback && c.Request != nil:
		r.add(keyPos(m, "request"), "a callback has no request", "put the delivered payload in response.body")
	case !callback && m.get("id") != nil:
		r.add(keyPos(m, "id"), keyPath+".id applies only to callbacks", "remove it")
	case c.Result == "" && (c.Response != nil || c.Reason != ""):
		r.add(n.pos, keyPath+".result is required with response or reason", "add the expected result")
	case c.Result == "" && c.Request == nil && c.ID == "":
		r.add(n.pos, keyPath+" checks nothing", "add request, or response and result")
	}
	return c
}

func (r *reader) expectedRequest(n *node, keyPath string) *ExpectedRequest {
	if n == nil {
		return nil
	}
	m := r.fields(n, keyPath, "method", "url", "query", "headers", "body", "form")
	out := &ExpectedRequest{
		Method: r.scalarText(m.get("method"), keyPath+".method"), Path: r.scalarText(m.get("url"), keyPath+".url"),
		Query: r.object(m.get("query"), keyPath+".query").toJSON(), Form: r.object(m.get("form"), keyPath+".form").toJSON(),
		Body: m.get("body").toJSON(), Headers: map[string]*string{},
	}
	for _, p := range r.object(m.get("headers"), keyPath+".headers").entries() {
		if out.Headers[p.key] = nil; p.val.kind != kindNull {
			out.Headers[p.key] = r.scalarText(p.val, keyPath+".headers."+p.key)
		}
	}
	switch {
	case n.kind == kindMap && len(out.Headers) == 0 && !slices.ContainsFunc(m.pairs, func(p pair) bool { return p.key != "headers" }):
		r.add(n.pos, keyPath+" checks nothing", "add method, url, query, headers, body or form")
	case out.Path != nil && strings.Contains(*out.Path, "?"):
		r.add(m.get("url").pos, keyPath+".url must not have a query", "move the parameters to query")
	case out.Body != nil && out.Form != nil:
		r.add(keyPos(m, "form"), keyPath+" cannot have both body and form", "remove one of them")
	}
	return out
}

func (r *reader) sampleResponse(n *node, keyPath string, callback bool) *SampleResponse {
	if n == nil {
		return nil
	}
	m := r.fields(n, keyPath, "status", "headers", "body", "text")
	out := &SampleResponse{Header: http.Header{}, Body: m.get("body").toJSON()}
	if text := r.scalarText(m.get("text"), keyPath+".text"); text != nil {
		if out.Body != nil {
			r.add(keyPos(m, "text"), keyPath+" cannot have both body and text", "remove one of them")
		}
		out.Body = []byte(*text)
	}
	if callback {
		if m.get("body") == nil || len(m.pairs) > 1 {
			r.add(n.pos, keyPath+" of a callback must have a body and nothing else", "put the delivered payload in body")
		}
		return out
	}
	status := cmp.Or(m.get("status"), &node{pos: n.pos})
	if out.Status, _ = strconv.Atoi(status.text); status.kind != kindNumber || out.Status < 200 || out.Status > 599 {
		r.add(status.pos, keyPath+".status must be an HTTP status from 200 to 599", "example: status: 200")
	}
	for _, p := range r.object(m.get("headers"), keyPath+".headers").entries() {
		if value := r.scalarText(p.val, keyPath+".headers."+p.key); value != nil {
			out.Header.Add(p.key, *value)
		}
	}
	return out
}

// scalarText returns a string, number or boolean as it is written, or nil if n is missing or invalid.
func (r *reader) scalarText(n *node, keyPath string) *string {
	if n == nil {
		return nil
	}
	if n.kind != kindString && n.kind != kindNumber && n.kind != kindBool {
		r.add(n.pos, fmt.Sprintf("%s must be a string, not %s", keyPath, n.kind), "")
		return nil
	}
	return &n.text
}

// toJSON returns n as JSON with its key order and digits intact, or nil if n is nil.
func (n *node) toJSON() []byte {
	if n == nil {
		return nil
	}
	var parts []string
	switch n.kind {
	case kindNull:
		return []byte("null")
	case kindString:
		return []byte(quoteJSON(n.text))
	case kindList:
		for _, item := range n.items {
			parts = append(parts, string(item.toJSON()))
		}
		return []byte("[" + strings.Join(parts, ",") + "]")
	case kindMap:
		for _, p := range n.pairs {
			parts = append(parts, quoteJSON(p.key)+":"+string(p.val.toJSON()))
		}
		return []byte("{" + strings.Join(parts, ",") + "}")
	}
	return []byte(n.text)
}

// quoteJSON does not escape HTML, because rules may match the raw text of a response.
func quoteJSON(text string) string {
	var b strings.Builder
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(text) // a string always encodes
	return strings.TrimSuffix(b.String(), "\n")
}
