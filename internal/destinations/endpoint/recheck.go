package endpoint

import (
	"context"
	"encoding/json"
	"net/url"
	"regexp"
	"time"

	"github.com/ebbline/ebb/internal/destinations/classify"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// recheck polls a request that is no longer pending. See [sagastore.Steps.RecordRecheck] for the outcomes.
func (e *Endpoint) recheck(ctx context.Context, t target) sagastore.AttemptResult {
	if t.poll() == nil && t.lookup() == nil { // only another route has one
		return withoutNews("the destination file has no poll")
	}
	accepted := storedExchange(t.Recheck.Accepted).Response
	poll := e.recheckRequest
	if t.spec.Handler || e.cfg.Live.Handler {
		poll = e.recheckHandler
	}
	out := poll(ctx, t, accepted)
	body := string(out.Exchange.Body)
	switch outcome := out.Result.Outcome; {
	case outcome == saga.OutcomeSucceeded && t.Recheck.Stale && body != "" && !mentions(body, t.Recheck.VendorID):
		return withoutNews("the record is that of a later request") // the query has used the latest key
	case outcome == saga.OutcomeRejected && t.Dir == saga.Do:
		return e.unlessVoided(ctx, t, accepted, out)
	}
	return out
}

func withoutNews(reason string) sagastore.AttemptResult {
	return sagastore.AttemptResult{Result: saga.Result{Outcome: saga.OutcomeSkipped, Reason: reason}}
}

func withoutAnswer(reason string) sagastore.AttemptResult {
	return sagastore.AttemptResult{Result: saga.Result{Outcome: saga.OutcomeUnknown, Reason: reason}}
}

// recheckRequest sends the poll, or else the lookup. It does not verify a lookup against a call that is known
// to have succeeded, because that may be the very call that has failed.
func (e *Endpoint) recheckRequest(ctx context.Context, t target, accepted render.Response) sagastore.AttemptResult {
	a := unsent("the destination file has no poll")
	if t.poll() != nil {
		a = e.query(ctx, t, "poll", t.poll(), t.pollScope(accepted), classifyRecheck)
	}
	if a.Outcome == saga.OutcomeParked && t.lookup() != nil {
		a = e.sendLookup(ctx, t, t)
	}
	// The rules of a poll need not list what follows a success, such as the capture of an authorization.
	hasOtherState := a.Unmatched && (a.ruleErr == nil || mentions(string(a.Body), t.Recheck.VendorID))
	if hasOtherState {
		return withoutNews(a.Reason)
	}
	return e.queryResult(ctx, t, a)
}

// classifyRecheck classifies the response to a poll. A rule for a 404 cannot read the latest pending response, which
// is outdated.
func classifyRecheck(poll *config.Query, scope render.Scope) classify.Verdict {
	return classify.Poll(poll, scope, func() render.Response { return render.Response{} })
}

// recheckHandler calls Poll or PollUndo, or else Find or FindUndo.
func (e *Endpoint) recheckHandler(ctx context.Context, t target, accepted render.Response) sagastore.AttemptResult {
	if !t.spec.Handler || e.cfg.Handler == nil {
		return withoutNews("the destination was switched between HTTP and a Go handler")
	}
	call, err := e.handlerCall(t)
	if err != nil {
		return unsendable(err.Error())
	}
	call.Pending = accepted.Body()
	if t.Dir == saga.Undo { // one that has succeeded at once has only its final output
		call.Pending, _ = json.Marshal(gocall.PendingUndo{ID: accepted.Value(config.RecordID)}) // only a string
	}
	started := time.Now()
	r := gocall.Park("the destination file has no " + config.CallKind(t.Dir, "poll"))
	if t.poll() != nil {
		r = e.cfg.Handler.Poll(ctx, t.Dir, call)
	}
	if r.Outcome == saga.OutcomeParked && t.lookup() != nil {
		r = e.cfg.Handler.Find(ctx, t.Dir, call)
	}
	if r.Skipped {
		return sagastore.AttemptResult{Released: true}
	}
	out := e.maskedResult(ctx, t, e.handlerExchange(t, r, started), e.redactor(t.spec))
	e.logPanic(ctx, t, r.Stack, out.Result.Reason)
	return out
}

// unlessVoided returns rejection, the result of a recheck, unless Ebb itself has ended the call. An API reports an
// authorization that an edit has voided like one that was declined.
//
// Only a call whose request has the vendor ID can be that void. Most such calls are captures and refunds, which must not
// hide a failure. So it also has to belong to an event that has replaced the call, or its own response has to show the
// rejected state. Any other void opens a conflict, and an operator decides.
func (e *Endpoint) unlessVoided(
	ctx context.Context, t target, accepted render.Response, rejection sagastore.AttemptResult,
) sagastore.AttemptResult {
	others, err := e.cfg.Store.OtherCalls(ctx, t.Claimed) // after the poll, so it has every call that the poll has seen
	if err != nil {
		return withoutAnswer(err.Error())
	}
	out := rejection
	for _, other := range others {
		switch {
		case !requestMentions(other, t.Recheck.VendorID):
		case !other.Succeeded:
			out = withoutAnswer("the call is reported as failed, but an unfinished call to " + other.Dest + " may have voided it")
		case other.Replaces, t.showsRejection(accepted, storedExchange(other.Response).Response):
			return withoutNews("a call to " + other.Dest + " has voided it")
		}
	}
	return out
}

// showsRejection reports whether the response to another call is the record of t, and the poll would take it for a rejection.
func (t target) showsRejection(accepted, response render.Response) bool {
	if t.poll() == nil || t.vendorID(httpcall.Exchange{Response: response, Complete: true}) != t.Recheck.VendorID {
		return false
	}
	scope := t.pollScope(accepted)
	scope.Response = response
	return classifyRecheck(t.poll(), scope).Outcome == saga.OutcomeRejected
}

func requestMentions(call sagastore.OtherCall, id string) bool {
	in, err := unmarshalStored(call.Content, Owner{Saga: call.Saga, Destination: call.Dest})
	if err != nil {
		return false
	}
	return mentions(in.Request.URL, id) || mentions(in.Request.URL, url.PathEscape(id)) || mentions(string(in.Request.Body), id)
}

// mentions reports whether text has id as a whole word, so that pay_1 is not found in pay_12.
func mentions(text, id string) bool {
	return regexp.MustCompile(`(^|[^\w-])` + regexp.QuoteMeta(id) + `($|[^\w-])`).MatchString(text)
}
