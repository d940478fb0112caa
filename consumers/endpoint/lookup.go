package endpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/ebbline/ebb/consumers/expr"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/httpcall"
	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// lookup queries the destination for the result of an in-doubt request. It uses its own idempotency
// key so that it does not affect the destination's record of the original request.
func (h *HTTP) lookup(ctx context.Context, s *config.Spec, c sagastore.Claimed, request render.Request) sagastore.AttemptResult {
	x, result := h.sendLookup(ctx, s, c, c, request)
	early := c.SinceSent < s.Rules.ConsistencyDelayFor(c.Dir) // the response may be stale when it arrives
	switch {
	case result.Outcome == saga.OutcomeRejected:
		result.InDoubt = early
	case result.Outcome != saga.OutcomeNotFound:
	case early || !h.trustsNotFound(ctx, s, c):
		result.InDoubt = true
		result.Reason += "; inconclusive until the consistency delay has passed and the lookup finds a known successful call"
	default:
		x, result = h.sendLookup(ctx, s, c, c, request) // the index may have caught up since the first query
	}
	out := sagastore.AttemptResult{
		Result: result, Released: missedDeadline(x), SpecHash: s.Hash,
		Fault: x.Outcome == saga.OutcomeNotSent || x.Outcome == saga.OutcomeMisconfigured && !isGone(x.Status) || x.Status >= 500,
	}
	redactor := h.redactor(s)
	redactor.Learn(request)
	full, note := x.Body, ""
	if result.Outcome == saga.OutcomeSucceeded && c.Dir == saga.Do {
		full, note = h.reconstructResponse(ctx, s, c, request, x, redactor, &out)
		if reason := h.verifyRecord(ctx, s, c, request, render.NewResponse(x.Status, x.Header, full)); reason != "" {
			out.Undo, out.Result = nil, saga.Result{Outcome: saga.OutcomeUnknown, InDoubt: true, Reason: "lookup: " + reason}
		}
	}
	x.Header, x.Body = redactor.Response(x.Header, full)
	out.Exchange = exchange(x)
	if note != "" {
		out.Exchange.Err = note
	}
	return out
}

// sendLookup looks up the request of c, using the deadline and trace of attempt. The outcome is
// OutcomeParked if the lookup cannot be rendered.
func (h *HTTP) sendLookup(
	ctx context.Context, s *config.Spec, attempt, c sagastore.Claimed, request render.Request,
) (httpcall.Exchange, saga.Result) {
	file, lookupCall := h.withLookup(s), h.withLookup(s).Lookup
	if c.Dir == saga.Undo {
		file, lookupCall = s, nil
		if undo := s.Undo(request.Route); undo != nil {
			lookupCall = undo.Lookup
		}
	}
	if lookupCall == nil {
		return httpcall.Exchange{}, saga.Result{Outcome: saga.OutcomeParked, Reason: "the destination file has no lookup"}
	}
	out := render.Lookup(file, lookupCall, input(c), request, c.Dir == saga.Undo)
	if out.Outcome != 0 {
		return httpcall.Exchange{}, saga.Result{Outcome: out.Outcome, Reason: out.Reason}
	}
	out.Request.Header = append(out.Request.Header, render.Header{Name: "Cache-Control", Value: "no-cache"})
	x := h.sender.Send(ctx, httpcall.Attempt{
		Request: out.Request, Key: saga.Key(c.Saga, "lookup of "+c.Dest, c.Dir, 1), Traceparent: h.traceparent(attempt),
		Direction: saga.Do, Deadline: attempt.Deadline,
	})
	return x, lookupResult(lookupCall, x)
}

// withLookup returns the latest spec if it has a lookup, and s otherwise, so that a corrected
// lookup applies to waiting steps.
func (h *HTTP) withLookup(s *config.Spec) *config.Spec {
	if h.cfg.Live.Lookup != nil {
		return h.cfg.Live
	}
	return s
}

// unprovenFactor is the multiple of the consistency delay that must elapse if no later call proves
// that the destination's index has caught up.
const unprovenFactor = 10

// trustsNotFound reports whether "not found" can be trusted. The lookup must find a call that is
// known to have succeeded, which rules out a wrong URL or a missing gateway route. If that call was
// made after c, it also rules out a lagging index.
func (h *HTTP) trustsNotFound(ctx context.Context, s *config.Spec, c sagastore.Claimed) bool {
	known, later, err := h.cfg.Store.FindSucceededCall(ctx, c.Dest, c.Dir, c.SinceSent)
	if err != nil || !later && c.SinceSent < unprovenFactor*s.Rules.ConsistencyDelayFor(c.Dir) {
		return false
	}
	_, _, found := h.findKnown(ctx, s, c, known)
	return found
}

// findKnown looks up a call that is known to have succeeded, within c's deadline.
func (h *HTTP) findKnown(
	ctx context.Context, s *config.Spec, c sagastore.Claimed, known sagastore.OpenStep,
) (request render.Request, x httpcall.Exchange, found bool) {
	request, err := h.decodeRequest(known.Claimed)
	if err != nil {
		return request, x, false
	}
	x, result := h.sendLookup(ctx, s, c, known.Claimed, request)
	return request, x, result.Outcome == saga.OutcomeSucceeded
}

// verifyRecord returns a reason to suspect that the lookup found the wrong record, or "". Some APIs
// respond to an unrecognized query with all records or none. The record must therefore contain the
// ID that the undo reads, and looking up another call with a known ID must return that ID rather
// than this record's.
func (h *HTTP) verifyRecord(
	ctx context.Context, s *config.Spec, c sagastore.Claimed, request render.Request, found render.Response,
) string {
	undo := s.Undo(request.Route)
	if undo == nil || len(undo.ReadsResponse) == 0 {
		return ""
	}
	id := undo.ReadsResponse[0]
	own := found.Value(id)
	if own == "" && h.withLookup(s).Lookup.FoundWhen == nil {
		return "response is missing {" + id.Name + "}, which the undo requires; set found_when or map"
	}
	known, _, err := h.cfg.Store.FindSucceededCall(ctx, c.Dest, c.Dir, c.SinceSent)
	if err != nil && !errors.Is(err, saga.ErrNoStep) {
		return "failed to verify the result: " + err.Error()
	}
	want := render.NewResponse(0, nil, known.Response).Value(id)
	if want == "" || want == render.Mask {
		return ""
	}
	c.Deadline = time.Time{} // may have passed; this lookup is safe after the lease
	request, x, isFound := h.findKnown(ctx, s, c, known)
	switch {
	case x.Outcome != 0 && unusableReason(x) != "": // Outcome is 0 if rendering failed
		return "failed to verify the result against a known call: " + unusableReason(x)
	case !isFound:
		return ""
	}
	response, _ := h.mapResponse(s, known.Claimed, request, x)
	if got := render.NewResponse(x.Status, x.Header, response).Value(id); got != want || got == own {
		return "returned the wrong record for a known call; check its url and query"
	}
	return ""
}

// mapResponse converts a lookup response into the original call's response. If that fails, it
// returns the lookup response unchanged, with the reason in note.
func (h *HTTP) mapResponse(
	s *config.Spec, c sagastore.Claimed, request render.Request, x httpcall.Exchange,
) (response []byte, note string) {
	file := h.withLookup(s)
	if file.Lookup.Map == nil {
		return x.Body, ""
	}
	if response, note = render.LookupResponse(file, input(c), request, x.Response); note != "" {
		return x.Body, note
	}
	return response, ""
}

// reconstructResponse reconstructs the original call's response and sets the undo in end. The call
// took effect, so a rendering failure is only recorded in note, and surfaces when the missing part
// is needed.
func (h *HTTP) reconstructResponse(
	ctx context.Context, s *config.Spec, c sagastore.Claimed, request render.Request, x httpcall.Exchange,
	redactor *httpcall.Redactor, out *sagastore.AttemptResult,
) (response []byte, note string) {
	response, note = h.mapResponse(s, c, request, x)
	var broken string
	out.Result.UndoMode, out.Undo, broken = h.undo(ctx, s, c, request, render.NewResponse(x.Status, x.Header, response), redactor)
	return response, joinNotes(note, broken)
}

func isGone(status int) bool { return status == http.StatusNotFound || status == http.StatusGone }

// unusableReason returns the reason x is not a readable response from the API itself, or "" if it
// is.
func unusableReason(x httpcall.Exchange) string {
	ok, status := x.Status >= 200 && x.Status <= 299, fmt.Sprintf("status %d", x.Status)
	switch {
	case x.Err != nil || !ok && !isGone(x.Status):
		return cmp.Or(x.Reason, status)
	case x.Response.IsHTML():
		return status + " with an HTML page"
	case ok && !x.Response.IsComplete():
		return status + " with an unreadable body"
	}
	return ""
}

// lookupResult classifies a lookup response. An ambiguous response leaves the step in doubt.
func lookupResult(l *config.LookupCall, x httpcall.Exchange) saga.Result {
	gone := isGone(x.Status)
	matches := func(c *expr.Expr) bool { return c != nil && x.Response.CanEvaluate(c) && x.Response.Matches(c) }
	result := func(outcome saga.Outcome, reason string) saga.Result {
		return saga.Result{Outcome: outcome, Reason: "lookup: " + reason, RetryAfter: x.RetryAfter}
	}
	status := fmt.Sprintf("status %d", x.Status)
	undeclared := l.FoundWhen == nil
	switch {
	case unusableReason(x) != "":
		return result(saga.OutcomeUnknown, unusableReason(x))
	case !gone && matches(l.RejectedWhen):
		return result(saga.OutcomeRejected, "rejected_when matched")
	case (gone || matches(l.NotFoundWhen)) && strings.Trim(x.Header.Get("Age"), "0") != "":
		return result(saga.OutcomeUnknown, status+" from a cache")
	case matches(l.NotFoundWhen):
		return result(saga.OutcomeNotFound, "not_found_when matched")
	case gone && l.NotFoundWhen == nil:
		return result(saga.OutcomeNotFound, status)
	case gone:
		return result(saga.OutcomeUnknown, status+", but not_found_when did not match")
	case matches(l.PendingWhen):
		return result(saga.OutcomeUnknown, "pending_when matched")
	case undeclared && x.Response.IsBlank():
		return result(saga.OutcomeUnknown, "empty response; set not_found_when if this means not found")
	case undeclared && x.Response.FailureField() != "":
		return result(saga.OutcomeUnknown, "field "+x.Response.FailureField()+" indicates a failure; set rejected_when if this is a rejection")
	case undeclared && l.PendingWhen == nil && x.Response.PendingField() != "":
		return result(saga.OutcomeUnknown, "field "+x.Response.PendingField()+" indicates a pending result; set found_when if it is final")
	case undeclared || matches(l.FoundWhen):
		return saga.Result{Outcome: saga.OutcomeSucceeded}
	}
	return result(saga.OutcomeUnknown, "no condition matched")
}
