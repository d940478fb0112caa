package dryrun

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/expr"
	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/saga"
)

// History is what Ebb has stored of a step.
type History struct {
	Input   render.Input
	UndoKey string
	// Masked is true if Input and Responses are masked.
	Masked bool
	// Responses is ordered from oldest to latest.
	Responses []PastResponse
}

// PastResponse is a stored response. For a successful or pending poll, lookup or callback, it is the
// record that the file selected.
type PastResponse struct {
	render.Response
	Direction saga.Direction
	// Queried is true for the response to a poll or lookup, and Delivered for a callback.
	Queried, Delivered bool
	// Outcome is the name of the recorded saga.Outcome.
	Outcome string
}

// Difference describes how a draft would have handled a step differently. It is zero if it would not.
type Difference struct {
	// Summary names the differences without values, such as "different undo url".
	Summary string
	Changes []Change
}

// Compare replays a step with the file that handled it and with a draft. Undo requests and polls are
// rendered from the responses that actually succeeded or were pending.
func Compare(old, draft *config.Spec, h History) Difference {
	before, after := newStep(old, h.Input, h.UndoKey), newStep(draft, h.Input, h.UndoKey)
	switch {
	case h.Masked && before.request.Outcome != 0:
		return Difference{Summary: "not compared: " + before.request.Reason}
	case after.request.Hidden != "":
		return Difference{Summary: "not compared: a condition reads " + after.request.Hidden + ", which is not visible in the masked request"}
	}
	c := &comparison{before: before, after: after, masked: h.Masked}
	c.request("request")
	if before.request.Outcome == 0 && after.request.Outcome == 0 && !old.Handler && !draft.Handler {
		for _, r := range h.Responses {
			c.response(r)
		}
		for _, kind := range config.CallKinds[1:] {
			c.request(kind)
		}
	}
	return Difference{strings.Join(c.summary, "; "), c.changes}
}

type comparison struct {
	before, after *step
	masked        bool
	summary       []string
	changes       []Change
}

func (c *comparison) add(summary string, changes ...Change) {
	if !slices.Contains(c.summary, summary) {
		c.summary, c.changes = append(c.summary, summary), append(c.changes, changes...)
	}
}

// request compares the requests of one kind.
func (c *comparison) request(kind string) {
	old, _ := c.before.call(kind, nil) // zero if there is no such call
	draft, _ := c.after.call(kind, nil)
	both := old.Request != nil && draft.Request != nil
	changes := diff(old.fields(both), draft.fields(both))
	var parts []string
	for i, change := range changes {
		part := change.Field[:strings.IndexAny(change.Field+".", ".[ ")]
		if !slices.Contains(parts, part) {
			parts = append(parts, part)
		}
		changes[i].Field = kind + " " + change.Field
	}
	switch {
	case len(changes) == 0:
	case draft.Broken():
		c.add(kind+" fails to render: "+draft.Reason, changes...)
	case old.Request != nil && draft.Request == nil:
		c.add(strings.TrimSuffix("no "+kind+": "+draft.Reason, ": "), changes...)
	case old.Request == nil && draft.Request != nil:
		c.add("new "+kind, changes...)
	default:
		c.add("different "+kind+" "+strings.Join(parts, ", "), changes...)
	}
}

// fields returns what is compared about a call without a response. Headers and body are included only
// if whole is true.
func (c Call) fields(whole bool) []field {
	switch {
	case c.unsent != 0:
		return []field{{"result", c.Result}}
	case c.VendorID != "":
		return []field{{"id", c.VendorID}}
	case c.Request == nil:
		return nil
	}
	r := c.Request
	fields := []field{{"method", r.Method}, {"url", r.Base + r.URL}}
	if whole {
		fields = slices.Concat(fields, r.headerFields(), r.bodyFields())
	}
	return fields
}

// response compares the classifications of a stored response, then continues from its actual outcome.
func (c *comparison) response(r PastResponse) {
	kind := c.kindOf(r)
	old, draft := c.before.replay(kind, r), c.after.replay(kind, r)
	name := fmt.Sprintf("%s status %d", kind, r.Status())
	switch {
	case old.result == "" || draft.result == "": // a missing call is reported with the requests
	case old.record != draft.record:
		c.add("not compared: "+kind+".record differs, and only its result is stored", Change{kind + " record", &old.record, &draft.record})
	case c.masked && (old.unavailable || draft.unavailable):
		if old.rules != draft.rules {
			c.add("not compared: a result rule of the " + kind + " reads a value that is redacted")
		}
	case old.result != draft.result:
		c.add(fmt.Sprintf("%s is %s instead of %s", name, draft.result, old.result), Change{name, &old.detail, &draft.detail})
	}
	for _, s := range []*step{c.before, c.after} {
		switch {
		case r.Outcome == saga.OutcomeSucceeded.String() && r.Direction == saga.Do:
			s.success = &r.Response
		case r.Outcome == saga.OutcomePending.String() && s.pending[r.Direction] == nil:
			s.pending[r.Direction] = &r.Response
		}
	}
}

func (c *comparison) kindOf(r PastResponse) string {
	call, _, _ := c.before.primary(r.Direction)
	switch {
	case r.Delivered:
		return kindOf(r.Direction, "callback")
	case !r.Queried:
		return kindOf(r.Direction, "request")
	case call != nil && call.Poll != nil && c.before.pending[r.Direction] != nil:
		return kindOf(r.Direction, "poll")
	}
	return kindOf(r.Direction, "lookup")
}

// replayed is the classification of a stored response. result is "" if the file has no such call.
type replayed struct {
	result, detail string
	// unavailable is true if a rule needed data that the stored response lacks.
	unavailable bool
	// rules is the text of the result list, and record that of the expression that was not replayed.
	rules, record string
}

func (s *step) replay(kind string, r PastResponse) (out replayed) {
	dir, what := splitKind(kind)
	primary, rendered, err := s.primary(dir)
	if err != nil || rendered.Outcome != 0 {
		return out
	}
	call := *primary
	var record **expr.Expr
	switch {
	case what == "request":
		out.rules = fmt.Sprint(call.Result)
	case what == "poll" && call.Poll != nil:
		call.Poll = new(*call.Poll)
		out.rules, record = fmt.Sprint(call.Poll.Result), &call.Poll.Record
	case what == "lookup" && call.Lookup != nil:
		call.Lookup = new(*call.Lookup)
		out.rules, record = fmt.Sprint(call.Lookup.Result), &call.Lookup.Record
	case what == "callback" && call.Callback != nil:
		call.Callback = new(*call.Callback)
		out.rules, record = fmt.Sprint(call.Callback.Result), &call.Callback.Record
	default:
		return out
	}
	if record != nil && *record != nil && (r.Outcome == saga.OutcomeSucceeded.String() || r.Outcome == saga.OutcomePending.String()) {
		out.record, *record = (*record).String(), nil
	}
	scope := s.scope(dir, rendered.Request)
	scope.Response, scope.Accepted = r.Response, *cmp.Or(s.pending[dir], &render.Response{})
	v := s.classify(kind, &call, scope)
	described := Call{Kind: kind}
	described.setVerdict(v)
	out.result, out.unavailable = described.Result, errors.Is(v.Err, expr.ErrUnavailable)
	out.detail = strings.TrimSuffix(out.result+", "+described.Explanation(), ", ")
	return out
}
