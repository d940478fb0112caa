package flow

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/destinations/expr"
	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
)

// Handlers supplies real Go handlers. Both fields are required.
type Handlers struct {
	// New returns the handlers for one flow or variation, by destination. Each must fit its file.
	New func() (map[string]gocall.Handler, error)
	// BeforeCall precedes each call of those handlers, and each webhook that carries the result of one.
	BeforeCall func(HandlerCall)
}

// HandlerCall is a call that is about to be made. Package consumertest documents the fields.
type HandlerCall struct {
	Destination    string
	Kind           string
	Result         string
	IdempotencyKey string
}

// returned is what a method of a real handler has returned. It is zero after a panic.
type returned struct {
	output []byte
	err    error
}

// isReal reports whether a destination has a real handler.
func (e *Engine) isReal(destination string) bool { return e.handlers[destination].Do != nil }

// handlerFor returns the handler that the endpoint of a destination calls.
func (p *player) handlerFor(d *Destination) gocall.Handler {
	h := p.handlers[d.Name]
	return gocall.Handler{
		Do:        p.scripted("request", config.MethodDo, h.Do),
		Find:      p.scripted("lookup", "Find", h.Find),
		Poll:      p.scripted("poll", "Poll", h.Poll),
		Abort:     p.scripted("abort", "Abort", h.Abort),
		Undo:      p.scripted("undo", config.MethodUndo, h.Undo),
		UndoByKey: p.scripted("undo", "UndoByKey", h.UndoByKey),
		FindUndo:  p.scripted("undo.lookup", "FindUndo", h.FindUndo),
		PollUndo:  p.scripted("undo.poll", "PollUndo", h.PollUndo),
	}
}

var errNotFound = &gocall.Error{Outcome: saga.OutcomeNotFound, Summary: "not found"}

// scripted returns a method that takes each of its calls from the script. It passes the call on to the real method, unless
// that is nil or a variation forces the result.
func (p *player) scripted(kind, name string, method gocall.Func) gocall.Func {
	return func(ctx context.Context, call gocall.Call) ([]byte, error) {
		a := p.attempt
		isControl := call.Key != p.withTestKeys(a.claim).Key // a lookup checks Find with other keys
		if isControl && method == nil {
			return nil, errNotFound
		}
		if isControl {
			return method(ctx, call)
		}
		isForced := p.script.forces(p.question(kind))
		answered := p.takeAnswer(kind, render.Request{Method: name, Body: arguments(kind, call)})
		if !answered {
			return nil, errNotFound
		}
		if method == nil || isForced {
			return p.statedResult(call)
		}
		p.beforeCall(HandlerCall{Destination: a.destination.Name, Kind: kind, Result: a.want.Result, IdempotencyKey: call.Key})
		a.returned = &returned{}
		a.returned.output, a.returned.err = method(ctx, call)
		return a.returned.output, a.returned.err
	}
}

// arguments returns what a flow sees as the body of a handler's call.
func arguments(kind string, call gocall.Call) []byte {
	switch kind {
	case "request":
		return call.Input
	case "undo":
		return render.UndoBody(call.Input, call.Output)
	}
	return call.Pending
}

// handlerOutcome returns the outcome that a result names. It reports false if a Go handler cannot have it.
func handlerOutcome(result string) (outcome saga.Outcome, ok bool) {
	possible := []saga.Outcome{
		saga.OutcomeSucceeded, saga.OutcomeRejected, saga.OutcomePending, saga.OutcomeRetry, saga.OutcomeUnknown,
		saga.OutcomeMisconfigured, saga.OutcomeNotFound, saga.OutcomeParked,
	}
	for _, o := range possible {
		if dryrun.ResultName(o) == result {
			return o, true
		}
	}
	return 0, false
}

// statedResult returns what the script expects of the current attempt, as a handler would.
func (p *player) statedResult(call gocall.Call) ([]byte, error) {
	want := p.attempt.want
	outcome, hasOutcome := handlerOutcome(want.Result)
	if !hasOutcome || outcome == saga.OutcomeSucceeded {
		return p.statedOutput(call), nil
	}
	return p.statedOutput(call), &gocall.Error{Outcome: outcome, Summary: cmp.Or(want.Reason, want.Result)}
}

// statedOutput returns the body of the expected response. Without one, a poll repeats the pending output.
func (p *player) statedOutput(call gocall.Call) []byte {
	a := p.attempt
	switch {
	case a.want.Response != nil && a.want.Response.Body != nil:
		return a.want.Response.Body
	case len(call.Pending) > 0:
		return call.Pending
	}
	return outputWithID(a.destination.Call(a.claim.Dir, a.claim.Route).Callback, fmt.Sprintf("test-id-%d", len(p.calls)+1))
}

// outputWithID returns the smallest output from which a callback, which may be nil, reads an ID.
func outputWithID(callback *config.Callback, id string) []byte {
	if callback == nil || callback.ID == nil {
		return []byte("{}")
	}
	for _, read := range callback.ID.Paths() {
		if read.Variable != expr.Response {
			continue
		}
		output := fmt.Appendf(nil, "%q", id)
		for _, step := range slices.Backward(read.Steps) {
			output = fmt.Appendf(nil, "{%q:%s}", step.Name, output)
		}
		return output
	}
	return []byte("{}")
}
