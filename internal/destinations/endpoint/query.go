package endpoint

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/google/uuid"

	"github.com/ebbline/ebb/internal/destinations/classify"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/expr"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// answer is the outcome of a poll or lookup.
type answer struct {
	// Exchange is classified by the query's rules.
	httpcall.Exchange
	record render.Response
	// unusable is true if the API itself gave no readable response.
	unusable bool
	fault    bool
	// ruleErr is set if a rule could not be evaluated.
	ruleErr error
}

// poll queries the result of a pending request.
func (e *Endpoint) poll(ctx context.Context, t target) sagastore.AttemptResult {
	accepted, err := e.accepted(ctx, t)
	if err != nil {
		return sagastore.AttemptResult{Released: true}
	}
	out := e.queryPending(ctx, t, accepted)
	out.VendorID = t.polledVendorID(out, accepted)
	return out
}

// polledVendorID returns the vendor ID to store for a poll. A record's ID may be that of another resource, such
// as a job's result. It identifies the step to later callbacks only if the pending response had none.
func (t target) polledVendorID(polled sagastore.AttemptResult, accepted render.Response) string {
	if polled.Result.Outcome != saga.OutcomeSucceeded || t.vendorID(httpcall.Exchange{Response: accepted, Complete: true}) != "" {
		return ""
	}
	return polled.VendorID
}

// queryPending polls a pending request. Without a usable poll, it looks the request up.
func (e *Endpoint) queryPending(ctx context.Context, t target, accepted render.Response) sagastore.AttemptResult {
	if t.poll() == nil && t.lookup() == nil {
		// The step was reclassified under a version that this process has not loaded yet.
		return sagastore.AttemptResult{Result: saga.Result{Outcome: saga.OutcomeUnknown, Reason: "the destination file has no poll"}}
	}
	if t.poll() == nil {
		return e.lookup(ctx, t)
	}
	a := e.query(ctx, t, "poll", t.poll(), t.pollScope(accepted), func(poll *config.Query, scope render.Scope) classify.Verdict {
		return classify.Poll(poll, scope, func() render.Response { return e.latestPending(ctx, t) })
	})
	if a.Outcome == saga.OutcomeParked && t.lookup() != nil {
		return e.lookup(ctx, t)
	}
	return e.queryResult(ctx, t, a)
}

// pollScope returns what the request of a poll reads.
func (t target) pollScope(accepted render.Response) render.Scope {
	scope := t.scope(accepted)
	scope.Accepted = accepted
	return scope
}

// latestPending returns the latest response that has found the request pending. If that cannot be loaded, the
// result is unavailable, so a rule that reads it decides nothing.
func (e *Endpoint) latestPending(ctx context.Context, t target) render.Response {
	stored, err := e.cfg.Store.LatestPendingResponse(ctx, t.Claimed)
	if err != nil {
		return render.Response{}
	}
	return storedExchange(stored).Response
}

// lookup queries the result of an in-doubt request.
func (e *Endpoint) lookup(ctx context.Context, t target) sagastore.AttemptResult {
	acknowledged, err := e.acknowledged(ctx, t)
	if err != nil {
		return sagastore.AttemptResult{Released: true}
	}
	a := e.sendLookup(ctx, t, t)
	early := t.SinceSent < t.spec.Rules.ConsistencyDelayFor(t.Dir) // the response may be stale when it arrives
	switch {
	case a.Outcome != saga.OutcomeNotFound || t.Polling():
	case acknowledged:
		a.Result = saga.Result{Outcome: saga.OutcomeParked, Reason: "the lookup finds nothing, but the API responded to the request with a 2xx"}
	case early || !e.trustsNotFound(ctx, t):
		a.InDoubt = true
		a.Reason += "; inconclusive until the consistency delay has passed and the lookup finds a known successful call"
	default:
		a = e.sendLookup(ctx, t, t) // the index may have caught up since the first query
	}
	switch a.Outcome {
	case saga.OutcomeSucceeded, saga.OutcomeRejected, saga.OutcomePending:
		a.InDoubt = a.Outcome == saga.OutcomeRejected && early && !t.Polling()
		if reason := e.verifyRecord(ctx, t, a); reason != "" {
			a.Result = saga.Result{Outcome: saga.OutcomeUnknown, InDoubt: true, Reason: "lookup: " + reason}
		}
	}
	return e.queryResult(ctx, t, a)
}

// acknowledged reports whether the API has sent the step an unmatched 2xx. Its work may then be
// unfinished, which a search need not show.
func (e *Endpoint) acknowledged(ctx context.Context, t target) (bool, error) {
	if t.Stored.Kind == 0 || t.Polling() {
		return false, nil
	}
	stored, err := e.cfg.Store.StoredResponse(ctx, t.Claimed)
	if errors.Is(err, saga.ErrNoResponse) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return stored.Status/100 == 2 && !storedExchange(stored).Response.IsHTML(), nil
}

func unsent(reason string) answer {
	return answer{Exchange: httpcall.Exchange{Result: saga.Result{Outcome: saga.OutcomeParked, Reason: reason}}}
}

// unrendered returns the answer to a query that cannot be rendered.
func unrendered(q *config.Query, out render.Rendered) answer {
	a := unsent(q.Name + "." + out.Reason)
	if out.MissingValue != "" {
		a.Code = saga.ReasonMissingValue
		a.CodeArg = out.MissingValue
	}
	return a
}

// query sends a request within the deadline and trace of t. purpose is "poll", "lookup" or "abort". The
// outcome is OutcomeParked if the request cannot be rendered.
func (e *Endpoint) query(
	ctx context.Context, t target, purpose string, q *config.Query, scope render.Scope,
	verdict func(*config.Query, render.Scope) classify.Verdict,
) answer {
	scope.OwnKey = uuid.NewString() // a repeated key would make some APIs replay an earlier response
	out := scope.Render(e.cfg.Live, &q.Call)
	if out.Outcome != 0 {
		return unrendered(q, out)
	}
	out.Request.Header = append(out.Request.Header, render.Header{Name: "Cache-Control", Value: "no-cache"})
	x := e.send(ctx, config.CallKind(t.Dir, purpose), httpcall.Attempt{
		Request: out.Request, Key: scope.OwnKey, Traceparent: e.traceparent(t.Claimed), Deadline: t.Deadline, Connection: t.Connection,
	})
	gone := x.Status == http.StatusNotFound || x.Status == http.StatusGone
	a := answer{Exchange: x, fault: x.Outcome == saga.OutcomeNotSent || x.Outcome == saga.OutcomeMisconfigured && !gone || x.Status >= 500}
	if x.Err != nil {
		a.unusable = true
		reason := q.Name + ": " + x.Err.Error()
		a.Result = saga.Result{Outcome: saga.OutcomeUnknown, Reason: reason, Code: cmp.Or(x.Cause, x.Code), CodeArg: x.CodeArg}
		return a
	}
	scope.Response = x.Response
	v := verdict(q, scope)
	a.Result = v.Result
	a.record = v.Record
	a.ruleErr = v.Err
	a.RetryAfter = x.RetryAfter
	a.unusable = v.Outcome == saga.OutcomeUnknown && (!x.Response.IsComplete() || x.Status/100 != 2 && !gone)
	return a
}

// sendLookup looks up the request of step during the attempt t.
func (e *Endpoint) sendLookup(ctx context.Context, t, step target) answer {
	q := step.lookup()
	if q == nil {
		return unsent("the destination file has no lookup")
	}
	scope := step.scope(render.Response{})
	if q.Call.Reads(expr.From) || q.Call.Reads(expr.Response) {
		responses, err := e.cfg.Store.Responses(ctx, step.Claimed)
		if err != nil {
			a := unsent("lookup: " + err.Error())
			a.Outcome = saga.OutcomeUnknown
			a.unusable = true
			return a
		}
		scope.Input = Input(step.Claimed, responses)
		scope.Response = scope.Input.Responses[step.Dest]
	}
	return e.query(ctx, t, "lookup", q, scope, classify.Lookup)
}

// queryResult converts an answer into the result to store.
func (e *Endpoint) queryResult(ctx context.Context, t target, a answer) sagastore.AttemptResult {
	out := e.recordResult(ctx, t, a.Exchange, a.record)
	out.Fault = a.fault
	return out
}

// recordResult is like maskedResult, but stores the record of a final or pending result instead of the
// whole response, because the undo, polls and later steps read it.
func (e *Endpoint) recordResult(ctx context.Context, t target, x httpcall.Exchange, record render.Response) sagastore.AttemptResult {
	redactor := e.redactor(t.spec)
	dropped := record.Body()
	if x.Outcome == saga.OutcomeSucceeded || x.Outcome == saga.OutcomePending {
		dropped = x.Body
		x.Response = record
		x.Body = record.Body()
	}
	x.Body = redactor.Related(x.Body, dropped)
	return e.maskedResult(ctx, t, x, redactor)
}

// trustsNotFound reports whether "not found" can be trusted. The lookup must find a call that is
// known to have succeeded, which rules out a wrong URL or a missing gateway route. If that call was
// made after t, it also rules out a lagging index.
func (e *Endpoint) trustsNotFound(ctx context.Context, t target) bool {
	known, later, err := e.cfg.Store.FindSucceededCall(ctx, t.Dest, t.Dir, t.SinceSent)
	if err != nil {
		return false
	}
	if !later && t.SinceSent < saga.UnprovenFactor*t.spec.Rules.ConsistencyDelayFor(t.Dir) {
		return false
	}
	return e.findKnown(ctx, t, known).Outcome == saga.OutcomeSucceeded
}

// findKnown looks up a call that is known to have succeeded, with the lookup of t and within its
// deadline.
func (e *Endpoint) findKnown(ctx context.Context, t target, known sagastore.OpenStep) answer {
	request, err := e.decodeRequest(known.Claimed)
	if err != nil {
		return unsent(err.Error())
	}
	step := t
	step.Claimed = known.Claimed
	step.request = request
	if other, err := e.openTarget(ctx, known); err == nil && other.Route != t.Route && other.pinned != nil && other.lookup() != nil {
		step = other // another route's record needs that route's rules
	}
	return e.sendLookup(ctx, t, step)
}

// verifyRecord returns a reason to suspect that the lookup found the wrong record, or "". Some APIs
// respond to an unrecognized query with their latest record. Looking up a known success must
// therefore not yield another result, this record's ID, or an ID other than the one that its undo read.
func (e *Endpoint) verifyRecord(ctx context.Context, t target, found answer) string {
	id := config.RecordID
	if undo := t.spec.Undo(t.Route); t.Dir == saga.Do && undo != nil && len(undo.ReadsResponse) > 0 {
		id = undo.ReadsResponse[0]
	}
	known, _, err := e.cfg.Store.FindSucceededCall(ctx, t.Dest, t.Dir, t.SinceSent)
	switch {
	case errors.Is(err, saga.ErrNoStep):
		return ""
	case err != nil:
		return "failed to verify the result: " + err.Error()
	}
	want := render.NewResponse(0, nil, known.Response).Value(id)
	hasID := want != "" && want != render.Mask
	if !hasID && found.Outcome == saga.OutcomeSucceeded {
		return ""
	}
	t.Deadline = time.Time{} // may have passed; this lookup is safe after the lease
	control := e.findKnown(ctx, t, known)
	got := control.record.Value(id)
	wrongID := hasID && control.Outcome == saga.OutcomeSucceeded && control.Status/100 == 2 && // an error response is not a record
		(got != "" && got == found.record.Value(id) || got != want && id != config.RecordID)
	switch {
	case control.unusable:
		return "failed to verify the result against a known call: " + control.Reason
	case wrongID, control.Outcome == saga.OutcomeRejected, control.Outcome == saga.OutcomePending:
		return "returned the wrong record for a known call; check its url and query"
	}
	return ""
}
