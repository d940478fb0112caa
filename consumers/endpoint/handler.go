package endpoint

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/gocall"
	"github.com/ebbline/ebb/consumers/httpcall"
	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/store/sagastore"
)

// attemptHandler makes one attempt through a Go handler. The result is redacted and stored like an
// HTTP response, with the output as the body of a 200.
func (h *HTTP) attemptHandler(ctx context.Context, s *config.Spec, c sagastore.Claimed, request render.Request) sagastore.AttemptResult {
	x := httpcall.Exchange{Started: time.Now()}
	r := h.callHandler(ctx, s, c, request)
	if r.Skipped {
		return sagastore.AttemptResult{Released: true}
	}
	r.Reason = strings.ToValidUTF8(r.Reason[:min(len(r.Reason), maxReason)], "?")
	r.RetryAfter = min(r.RetryAfter, h.cfg.Live.RetryAfter.Cap)
	if r.Stack != nil {
		h.cfg.Logger.ErrorContext(ctx, "handler panicked", "destination", c.Dest, "key", c.Key, "error", r.Reason, "stack", string(r.Stack))
	}
	x.Result = r.Result
	x.Sent = r.Outcome != saga.OutcomeNotSent && r.Outcome != saga.OutcomeParked
	x.Ended = time.Now()
	if r.Reason != "" {
		x.Err = errors.New(r.Reason)
	}
	if r.Outcome == saga.OutcomeSucceeded {
		x.Status = http.StatusOK
		x.Body = r.Output
		x.Response = render.NewResponse(http.StatusOK, nil, r.Output)
	}
	out := h.result(ctx, newTarget(s, h.cfg.Live, c, request), x)
	out.Fault = out.Fault || r.Fault
	return out
}

// maxReason is the maximum length of a stored error message, in bytes.
const maxReason = 1000

func (h *HTTP) callHandler(ctx context.Context, s *config.Spec, c sagastore.Claimed, request render.Request) gocall.Result {
	call := gocall.Call{Key: c.Key, Input: request.Body, Timeout: h.cfg.Live.Timeout, StartBy: c.Deadline, InDoubt: c.InDoubt}
	call.Sensitive = !s.Redact.IsZero() || !h.cfg.Live.Redact.IsZero()
	switch {
	case !s.Handler || h.cfg.Handler == nil:
		return gocall.Park("the destination was switched between HTTP and a Go handler after this step started")
	case c.LookingUp:
		return h.find(ctx, s, c, call)
	case c.Dir == saga.Do:
		return h.cfg.Handler.Do(ctx, call)
	}
	var ok bool
	call.Input, call.Output, ok = request.UndoArguments()
	if !ok {
		return gocall.Park("the output of Do is unknown")
	}
	return h.cfg.Handler.Undo(ctx, call)
}

// maxFinds is the maximum number of sequential Find calls in one lookup.
const maxFinds = 3

// find resolves an in-doubt Do. The conditions for trusting the result are checked before Find is
// called: afterward, Do could have finished in between.
func (h *HTTP) find(ctx context.Context, s *config.Spec, c sagastore.Claimed, call gocall.Call) gocall.Result {
	var doubt string
	switch {
	case !h.cfg.Handler.Locks.Idle(c.Key, c.SinceSent, max(s.Rules.ConsistencyDelay, h.cfg.Live.Rules.ConsistencyDelay)):
		doubt = "Do may still be running or taking effect"
	case !h.findsKnownCall(ctx, c, call):
		doubt = "Find also failed for a call that is known to have succeeded"
	}
	// Find could see the first of several writes, and Undo would then race with the rest.
	release, err := h.cfg.Handler.Locks.Acquire(c.Key)
	if err != nil {
		return inconclusive(err.Error())
	}
	release()
	r := h.cfg.Handler.Find(ctx, call)
	if r.Outcome == saga.OutcomeSucceeded || r.Outcome == saga.OutcomeRejected {
		// A Find that ignores its key reports another step's result. Comparing outputs would not
		// show that: they may be constant or masked, and the first step has nothing to compare
		// with.
		unused := c.Saga
		_, _ = rand.Read(unused[9:]) // keeps the UUID version and variant
		call.Key = unused.String()
		if control := h.cfg.Handler.Find(ctx, call); control.Outcome != saga.OutcomeNotFound {
			got := inconclusive("Find must return ErrNotFound for an unused key, got: " + cmp.Or(control.Reason, "a record"))
			got.RetryAfter = control.RetryAfter
			got.Stack = control.Stack
			return got
		}
	}
	if doubt != "" && (r.Outcome == saga.OutcomeNotFound || r.Outcome == saga.OutcomeRejected) {
		r.InDoubt = true
		r.Reason += ", but " + doubt
	}
	return r
}

func inconclusive(reason string) gocall.Result {
	return gocall.Result{Result: saga.Result{Outcome: saga.OutcomeUnknown, InDoubt: true, Reason: "lookup: " + reason}}
}

// findsKnownCall detects a Find that never finds anything, for example because Do does not pass the
// key on. It reports true if no call has succeeded yet.
func (h *HTTP) findsKnownCall(ctx context.Context, c sagastore.Claimed, call gocall.Call) bool {
	known, _, err := h.cfg.Store.FindSucceededCall(ctx, c.Dest, saga.Do, c.SinceSent)
	if err != nil {
		return errors.Is(err, saga.ErrNoStep)
	}
	call.Key = known.Key
	return h.cfg.Handler.Find(ctx, call).Outcome == saga.OutcomeSucceeded
}

// renderUndo builds the undo request. For a handler, it holds the original input and the output.
func renderUndo(s *config.Spec, in render.Input, do render.Request, response render.Response) render.Rendered {
	if !s.Handler {
		return render.Undo(s, in, do, response)
	}
	if s.Rules.UndoNone {
		return render.Rendered{Outcome: saga.OutcomeSkipped}
	}
	if !render.IsJSON(do.Body) || !render.IsJSON(response.Body()) {
		return render.Rendered{Outcome: saga.OutcomeParked, Reason: "the input or output of Do is unknown"}
	}
	do.Method = config.MethodUndo
	do.Body = render.UndoBody(do.Body, response.Body())
	return render.Rendered{Request: do}
}

// usableOutput reports whether an output from an operator or a recovery can be passed to Undo. Both
// may have only the masked copy.
func usableOutput(output []byte) bool {
	return len(output) <= gocall.MaxValue && string(bytes.TrimSpace(output)) != "null" &&
		!bytes.Contains(output, []byte(`"`+render.Mask+`"`))
}
