// Package dryrun runs a destination file without calling the destination: it renders requests with
// package render and classifies given responses with package classify, as live calls do. It backs
// `ebb check`.
//
// Nothing is sent, and references to the environment are not resolved.
//
// There is no way to record the expected results of a test case, because that would approve
// whatever the file does.
package dryrun

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/destinations/classify"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// These values stand in for those of a live step, in test files and in flows.
const (
	Key         = "test-key"      // the idempotency key of a request
	UndoKey     = "test-undo-key" // that of an undo
	OwnKey      = "test-own-key"  // that of a poll, lookup or abort
	AggregateID = "test-aggregate"
)

// StartTime is the time of a test's first event.
var StartTime = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// EventID returns the ID of a test's nth event, counting from 1.
func EventID(n int64) string { return fmt.Sprintf("00000000-0000-4000-8000-%012d", n) }

// Call describes one call of a step.
type Call struct {
	// Kind is one of config.CallKinds.
	Kind string `json:"call"`
	// Request is nil for a callback, and if nothing is sent.
	Request *Request `json:"request,omitempty"`
	// NotBefore is when the delay of a request ends, or zero if it has none.
	NotBefore time.Time `json:"notBefore,omitzero"`
	// VendorID is the ID by which a callback identifies the step.
	VendorID string `json:"id,omitempty"`
	// Status is that of the response, or 0 if there is none.
	Status int `json:"status,omitempty"`
	// Result names the outcome as a test file does. It is empty for a request without a response.
	Result string `json:"result,omitempty"`
	// Rule is the rule that matched, with its line.
	Rule   string `json:"rule,omitempty"`
	Reason string `json:"reason,omitempty"`

	// unsent is the outcome of a call that is not made, or zero.
	unsent saga.Outcome
}

// Broken reports whether the request failed to render.
func (c Call) Broken() bool { return c.unsent == saga.OutcomeParked }

// Explanation returns the rule that decided the result, or else the reason for it.
func (c Call) Explanation() string {
	if c.Rule != "" {
		return "matched " + c.Rule
	}
	return c.Reason
}

// step tracks the calls of one event to one destination.
type step struct {
	spec      *config.Spec
	in        render.Input
	request   render.Rendered
	notBefore time.Time
	// pending holds the response that has made each direction pending. latestPending also counts the polls since.
	pending       map[saga.Direction]*render.Response
	latestPending map[saga.Direction]render.Response
	// success is the latest successful response of the forward call.
	success *render.Response
}

// sampleStep returns the step for a test case's event.
func sampleStep(s *config.Spec, c config.TestCase) (*step, error) {
	in := render.Input{
		Event: c.Event, Key: Key, Responses: map[string]render.Response{},
		EventID: cmp.Or(c.EventID, EventID(1)), EventType: cmp.Or(c.EventType, s.EventTypes[0]),
		AggregateID: cmp.Or(c.AggregateID, AggregateID), CreatedAt: cmp.Or(c.CreatedAt, StartTime),
	}
	for name, body := range c.From {
		if !slices.Contains(s.Rules.After, name) {
			return nil, fmt.Errorf("from has %q, but %s does not depend on it", name, s.Name)
		}
		in.Responses[name] = render.StoredResponse(0, nil, body, false)
	}
	sample := &step{
		spec: s, in: in, request: render.Do(s, in),
		pending: map[saga.Direction]*render.Response{}, latestPending: map[saga.Direction]render.Response{},
	}
	sample.applyDelay()
	return sample, nil
}

// applyDelay sets the time of the step's request, or parks the step if its event has no valid time.
func (s *step) applyDelay() {
	if s.spec.Rules.Delay.IsZero() || s.request.Outcome != 0 {
		return
	}
	at, err := sagastore.DelayedTime(s.spec.Rules.Delay, s.in.Event, s.in.CreatedAt)
	if err != nil {
		s.request = render.Rendered{Outcome: saga.OutcomeParked, Code: saga.ReasonInvalidDelay, Reason: err.Error()}
		return
	}
	s.notBefore = at
}

// primary returns the forward call or the undo, with its request.
func (s *step) primary(dir saga.Direction) (*config.Call, render.Rendered, error) {
	switch {
	case s.request.Outcome != 0 && dir == saga.Undo:
		return nil, s.request, errors.New("no request is sent: " + s.request.Reason)
	case s.request.Outcome != 0:
		return nil, s.request, nil
	case dir == saga.Do:
		return &s.spec.Routes[s.request.Request.Route].Call, s.request, nil
	case s.spec.Handler:
		return nil, render.Rendered{}, errGoHandler
	case s.success == nil && !s.spec.Rules.UndoByKey:
		return nil, render.Rendered{}, errors.New("there is nothing to undo: no earlier response has succeeded")
	}
	response := cmp.Or(s.success, &render.Response{})
	return s.spec.Undo(s.request.Request.Route), render.Undo(s.spec, s.input(dir), s.request.Request, *response), nil
}

var errGoHandler = errors.New("only the input of a Go handler can be tested")

func (s *step) input(dir saga.Direction) render.Input {
	in := s.in
	if dir == saga.Undo {
		in.Key = UndoKey
	}
	return in
}

func (s *step) scope(dir saga.Direction, sent render.Request) render.Scope {
	return render.Scope{Destination: s.spec.Name, Input: s.input(dir), Request: sent, Undo: dir == saga.Undo}
}

// call renders a call, and classifies response unless it is nil. It fails if the file or the earlier
// calls do not allow the call.
func (s *step) call(kind string, response *render.Response) (Call, error) {
	dir, what := config.SplitCallKind(kind)
	call, rendered, err := s.primary(dir)
	switch {
	case err != nil:
		return Call{}, err
	case s.spec.Handler && (response != nil || what != "request"):
		return Call{}, errGoHandler
	case rendered.Outcome != 0 && what != "request":
		return Call{}, errors.New("no request is sent: " + rendered.Reason)
	}
	scope := s.scope(dir, rendered.Request)
	out := Call{Kind: kind}
	if kind == "request" {
		out.NotBefore = s.notBefore
	}
	if what != "request" {
		rendered, err = s.followUp(&out, call, &scope)
		if err != nil {
			return Call{}, err
		}
	}
	if rendered.Outcome != 0 {
		out.Result = ResultName(rendered.Outcome)
		out.Reason = rendered.Reason
		out.unsent = rendered.Outcome
		return out, nil
	}
	if what != "callback" {
		out.Request = &Request{rendered.Request}
	} else if response != nil && !call.Callback.HasResult() {
		return Call{}, fmt.Errorf("%s has no result, so Ebb reads no payload; check only its id, and then the poll", kind)
	}
	if response != nil {
		scope.Response = *response
		v := s.classify(kind, call, scope)
		if what == "callback" {
			v = checkPayload(call.Callback, scope, out.VendorID, v)
		}
		s.record(&out, v, scope)
	}
	return out, nil
}

// checkPayload returns v, or an unmatched verdict if the payload would be refused for its ID.
func checkPayload(callback *config.Callback, scope render.Scope, vendorID string, v classify.Verdict) classify.Verdict {
	refused := classify.Verdict{Result: saga.Result{Outcome: saga.OutcomeUnmatched}, Record: v.Record}
	id, err := classify.PayloadID(callback, scope, v.Record)
	if err != nil {
		refused.Reason = "the payload is refused: " + err.Error()
		return refused
	}
	if vendorID != "" && id != vendorID {
		refused.Reason = fmt.Sprintf("the payload is refused: its ID is %s, but that of the request is %s", id, vendorID)
		return refused
	}
	return v
}

// followUp renders the poll, lookup or abort of call, or reads its callback's ID. It sets scope.Accepted.
func (s *step) followUp(out *Call, call *config.Call, scope *render.Scope) (render.Rendered, error) {
	dir, what := config.SplitCallKind(out.Kind)
	query := map[string]*config.Query{"poll": call.Poll, "lookup": call.Lookup}[what]
	if what == "abort" && call.Abort.Mode() == saga.AbortDue {
		query = &config.Query{Call: *call.Abort.Call}
	}
	switch {
	case query == nil && (what != "callback" || call.Callback == nil):
		return render.Rendered{}, fmt.Errorf("the file has no %s", out.Kind)
	case what == "lookup" && dir == saga.Undo && s.success != nil:
		scope.Response = *s.success
	case what == "lookup":
	case s.pending[dir] == nil:
		return render.Rendered{}, fmt.Errorf("%s needs an earlier response that is pending", out.Kind)
	default:
		scope.Response = *s.pending[dir]
		scope.Accepted = *s.pending[dir]
	}
	if query != nil {
		scope.OwnKey = OwnKey
		return scope.Render(s.spec, &query.Call), nil
	}
	if call.Callback.ID != nil {
		out.VendorID, _ = scope.Text(call.Callback.ID) // without an ID, results are delivered by key
	}
	return render.Rendered{}, nil
}

func (s *step) classify(kind string, call *config.Call, scope render.Scope) classify.Verdict {
	dir, what := config.SplitCallKind(kind)
	switch what {
	case "poll":
		return classify.Poll(call.Poll, scope, func() render.Response { return s.latestPending[dir] })
	case "lookup":
		return classify.Lookup(call.Lookup, scope)
	case "callback":
		return classify.Callback(call.Callback, scope)
	}
	retryAfter := httpcall.HasRetryAfter(scope.Response, s.spec.RetryAfter)
	first := classify.Attempt{Direction: dir, Rules: s.spec.Rules, Number: 1, HasRetryAfter: retryAfter}
	v := classify.Response(call, first, scope)
	if undo := s.spec.Undo(scope.Request.Route); v.Outcome == saga.OutcomeSucceeded && dir == saga.Do && undo != nil {
		if what := scope.Response.Unreadable(undo.ReadsResponse); what != "" {
			v.Result = classify.Unreadable(first, scope.Response, what)
			v.Rule = nil
		}
	}
	return v
}

// record adds the verdict to out, and keeps the response for the calls that follow.
func (s *step) record(out *Call, v classify.Verdict, scope render.Scope) {
	dir, what := config.SplitCallKind(out.Kind)
	out.setVerdict(v)
	if what != "callback" {
		out.Status = scope.Response.Status()
	}
	if out.Kind == "request" {
		s.success = nil
		clear(s.pending)
	} else if what == "request" {
		delete(s.pending, dir)
	}
	switch {
	case v.Outcome == saga.OutcomeSucceeded && dir == saga.Do:
		s.success = &v.Record
	case v.Outcome == saga.OutcomePending && what != "callback":
		// A later poll or callback sees the response as it was stored.
		redactor := httpcall.NewRedactor(s.spec.Redact)
		redactor.Learn(scope.Request)
		header, body := redactor.Response(v.Record.Header(), v.Record.Body())
		s.latestPending[dir] = render.StoredResponse(v.Record.Status(), header, body, false)
		if what != "poll" {
			s.pending[dir] = new(s.latestPending[dir])
		}
	}
}

func (c *Call) setVerdict(v classify.Verdict) {
	c.Result = ResultName(v.Outcome)
	c.Reason = v.Reason
	if v.Rule != nil {
		c.Rule = fmt.Sprintf("%s at line %d: %s", v.Rule.Name, v.Rule.Pos.Line, v.Rule.When)
	}
}

// ResultName returns the name of an outcome in a test file.
func ResultName(o saga.Outcome) string {
	if o == saga.OutcomeUnmatched {
		o = saga.OutcomeParked
	}
	return strings.ToLower(o.String())
}

// brokenUndo describes why the undo of the successful call c cannot be rendered, or returns "".
func (s *step) brokenUndo(c Call) string {
	if s.next(c) != "undo" {
		return ""
	}
	if _, undo, err := s.primary(saga.Undo); err == nil && undo.Outcome == saga.OutcomeParked {
		return "the call succeeds, but its undo fails to render: " + undo.Reason
	}
	return ""
}

// brokenAbort describes why the abort of the pending call c cannot be rendered, or returns "".
func (s *step) brokenAbort(c Call) string {
	becamePending := c.Result == "pending" && (c.Kind == "request" || c.Kind == "lookup")
	if !becamePending || !s.canPoll(saga.Do) {
		return ""
	}
	abort, err := s.call("abort", nil)
	if err != nil { // the call has no abort
		return ""
	}
	if !abort.Broken() {
		return ""
	}
	return "the call is pending, but its abort fails to render: " + abort.Reason
}

// next returns the kind of the call that would follow c, or "" if there is none.
func (s *step) next(c Call) string {
	dir, _ := config.SplitCallKind(c.Kind)
	call, rendered, err := s.primary(dir)
	switch {
	case err != nil:
	case rendered.Outcome != 0:
	case c.Kind == "abort":
		return "poll"
	case c.Result == "succeeded" && dir == saga.Do:
		return "undo"
	case c.Result == "pending" && call.Poll != nil && (call.Lookup == nil || s.canPoll(dir)):
		return config.CallKind(dir, "poll")
	case (c.Result == "pending" || c.Result == "unknown") && call.Lookup != nil && !strings.HasSuffix(c.Kind, "poll"):
		return config.CallKind(dir, "lookup")
	case c.Result == "pending":
		return config.CallKind(dir, "callback")
	}
	return ""
}

// canPoll reports whether the poll can be rendered from the pending response.
func (s *step) canPoll(dir saga.Direction) bool {
	poll, err := s.call(config.CallKind(dir, "poll"), nil)
	if err != nil {
		return false
	}
	return !poll.Broken()
}
