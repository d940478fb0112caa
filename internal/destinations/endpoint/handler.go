package endpoint

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// attemptHandler makes one attempt through a Go handler.
func (e *Endpoint) attemptHandler(ctx context.Context, t target) sagastore.AttemptResult {
	if !t.spec.Handler || e.cfg.Handler == nil {
		return unsendable("the destination was switched between HTTP and a Go handler after this step started")
	}
	call, err := e.handlerCall(t)
	if err != nil {
		return unsendable(err.Error())
	}
	accepted, err := e.accepted(ctx, t)
	if err != nil {
		return sagastore.AttemptResult{Released: true}
	}
	call.Pending = accepted.Body()

	started := time.Now()
	r := e.callHandler(ctx, t, call)
	if r.Skipped {
		return sagastore.AttemptResult{Released: true}
	}
	out := e.result(ctx, t, e.handlerExchange(t, r, started))
	out.Fault = out.Fault || r.Fault
	e.logPanic(ctx, t, r.Stack, out.Result.Reason)
	if t.Polling() {
		out.VendorID = t.polledVendorID(out, accepted)
	}
	if t.isAborting() && out.Result.Reason == "" {
		out.Result.Reason = "abort: sent"
		out.Exchange.Status = http.StatusOK // or the worker would count it as a failure
	}
	return out
}

// logPanic logs the stack of a handler, which is nil unless it has panicked.
func (e *Endpoint) logPanic(ctx context.Context, t target, stack []byte, reason string) {
	if stack != nil {
		e.cfg.Logger.ErrorContext(ctx, "handler panicked", "destination", t.Dest, "key", t.Key, "error", reason, "stack", string(stack))
	}
}

// handlerCall returns the arguments for the methods that make or ask about the call of t.
func (e *Endpoint) handlerCall(t target) (gocall.Call, error) {
	in := input(t.Claimed)
	call := gocall.Call{
		Key: t.Key,
		Event: gocall.Event{
			ID: in.EventID, Type: in.EventType, AggregateType: t.Aggregate.Type, AggregateID: in.AggregateID, CreatedAt: in.CreatedAt,
		},
		UndoReason:  t.UndoReason,
		Traceparent: e.traceparent(t.Claimed),
		Input:       t.request.Body,
		Timeout:     e.cfg.Live.Timeout,
		StartBy:     t.Deadline,
		InDoubt:     t.InDoubt,
		Sensitive:   !t.spec.Redact.IsZero() || !e.cfg.Live.Redact.IsZero(),
	}
	call.OutputMayBePayload = takesPayloads(t.spec) || takesPayloads(e.cfg.Live)
	if t.Dir == saga.Do {
		return call, nil
	}
	var ok bool
	call.Input, call.Output, ok = t.request.UndoArguments()
	if !ok {
		return call, errors.New("the output of Do is unknown")
	}
	call.ByKey = t.spec.Rules.UndoByKey
	return call, nil
}

// takesPayloads reports whether a callback can supply the output of a handler's Do.
func takesPayloads(s *config.Spec) bool { return s.Call(saga.Do, 0).Callback.HasResult() }

func (e *Endpoint) callHandler(ctx context.Context, t target, call gocall.Call) gocall.Result {
	switch {
	case t.isAborting():
		return e.abortHandler(ctx, t, call)
	case t.Polling():
		return e.pollHandler(ctx, t, call)
	case t.LookingUp:
		return e.find(ctx, t, call)
	case t.Dir == saga.Undo:
		return e.cfg.Handler.Undo(ctx, call)
	}
	return e.doHandler(ctx, t, call)
}

// doHandler calls Do, unless the step's version of the file does not fit the handler. A call in doubt is repeated
// regardless, because it cannot move to a corrected version.
func (e *Endpoint) doHandler(ctx context.Context, t target, call gocall.Call) gocall.Result {
	if t.InDoubt {
		return e.cfg.Handler.Do(ctx, call)
	}
	err := e.checkInput(t.spec)
	if err != nil {
		return gocall.Park(err.Error())
	}
	return e.cfg.Handler.Do(ctx, call)
}

// checkInput returns an error if the input of a version does not fit the handler. It remembers the versions that fit.
func (e *Endpoint) checkInput(s *config.Spec) error {
	_, fits := e.fittingInputs.Load(s)
	if fits {
		return nil
	}
	err := e.cfg.Handler.Handler.CheckInput(s)
	if err != nil {
		return err
	}
	e.fittingInputs.Store(s, true)
	return nil
}

// abortHandler calls Abort. Its error decides nothing, because only the poll that follows tells how the call ended.
func (e *Endpoint) abortHandler(ctx context.Context, t target, call gocall.Call) gocall.Result {
	r := e.cfg.Handler.Abort(ctx, call)
	if err := failpoint.HitIn("endpoint.after-abort", t.Dest); err != nil {
		return gocall.Result{Skipped: true}
	}
	r.Result = abortResult(r.Result, r.Outcome == saga.OutcomeSucceeded)
	return r
}

// pollHandler asks for the result of a pending call. Without a usable poll, it looks the call up.
func (e *Endpoint) pollHandler(ctx context.Context, t target, call gocall.Call) gocall.Result {
	r := gocall.Park("the handler reported a pending result, but its file has no " + config.CallKind(t.Dir, "poll"))
	if t.poll() != nil {
		r = e.cfg.Handler.Poll(ctx, t.Dir, call)
	}
	if r.Outcome == saga.OutcomeParked && t.lookup() != nil {
		return e.find(ctx, t, call)
	}
	if r.Outcome == saga.OutcomeSucceeded && r.Output != nil && t.hasUndoIDs(call.Pending) && !t.hasUndoIDs(r.Output) {
		return gocall.Park("Poll returned an output without an ID, which Undo needs; copy the ID from the pending output")
	}
	return r
}

// hasUndoIDs reports whether Undo would receive output, and find an ID in it.
func (t target) hasUndoIDs(output []byte) bool {
	ids := undoIdentifiers(t.spec, t.Route, render.NewResponse(0, nil, output))
	return t.Dir == saga.Do && slices.ContainsFunc(ids, func(id render.Identifier) bool { return id.Value != "0" }) // an unset integer
}

// awaitsCallback reports whether only a callback can report the result of a handler's pending call.
func (t target) awaitsCallback() bool {
	return t.poll() == nil && t.lookup() == nil && t.callback() != nil
}

// reclassifyHandler applies the latest file to a handler's pending output, so that a poll that was added since can
// replace a lost callback. It returns nil for any other output.
func (e *Endpoint) reclassifyHandler(ctx context.Context, t target, stored sagastore.Exchange) *sagastore.AttemptResult {
	if stored.Status != http.StatusAccepted {
		return nil
	}
	x := storedExchange(stored)
	x.Result = saga.Result{Outcome: saga.OutcomePending, InDoubt: true, Reason: "pending", Callback: t.awaitsCallback()}
	return new(e.maskedResult(ctx, t, x, e.redactor(t.spec)))
}

// maxReason is the maximum length of a stored error message, in bytes.
const maxReason = 1000

// handlerExchange converts a handler's result, so that it is redacted and stored like an HTTP response. An output
// is the body of a 200, or of a 202 if it is pending.
func (e *Endpoint) handlerExchange(t target, r gocall.Result, started time.Time) httpcall.Exchange {
	r.Reason = strings.ToValidUTF8(r.Reason[:min(len(r.Reason), maxReason)], "?")
	r.RetryAfter = min(r.RetryAfter, e.cfg.Live.RetryAfter.Cap)
	x := httpcall.Exchange{Result: r.Result, Started: started, Ended: time.Now()}
	x.Sent = r.Outcome != saga.OutcomeNotSent && r.Outcome != saga.OutcomeParked
	if r.Reason != "" && r.Outcome != saga.OutcomePending {
		x.Err = errors.New(r.Reason)
	}
	switch r.Outcome {
	case saga.OutcomeSucceeded:
		x.Status = http.StatusOK
	case saga.OutcomePending:
		x.Status = http.StatusAccepted
		x.Callback = t.awaitsCallback()
	default:
		return x
	}
	x.Complete = true
	x.Body = r.Output
	x.Response = render.NewResponse(x.Status, nil, r.Output)
	return x
}

// renderUndo builds the undo request. For a handler, it holds the original input and the output.
func renderUndo(s *config.Spec, in render.Input, do render.Request, response render.Response) render.Rendered {
	if !s.Handler {
		return render.Undo(s, in, do, response)
	}
	if s.Rules.UndoNone {
		return render.Rendered{Outcome: saga.OutcomeSkipped}
	}
	output := response.Body()
	if s.Rules.UndoByKey { // it is stored before Do is called
		output = []byte("null")
	}
	if !render.IsJSON(do.Body) || !render.IsJSON(output) || len(output) > gocall.MaxValue {
		return render.Rendered{Outcome: saga.OutcomeParked, Reason: "the input or output of Do is unknown"}
	}
	do.Method = config.MethodUndo
	do.Body = render.UndoBody(do.Body, output)
	return render.Rendered{Request: do}
}

// usableOutput reports whether an output from an operator or a recovery can be passed to Undo. Both
// may have only the masked copy.
func usableOutput(output []byte) bool {
	return string(bytes.TrimSpace(output)) != "null" && !bytes.Contains(output, []byte(`"`+render.Mask+`"`))
}
