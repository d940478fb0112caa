package endpoint

import (
	"context"
	"encoding/json"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/destinations/classify"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// recheck polls a request that is no longer pending. [saga.Aggregate.JudgeRecheck] decides what the result means.
func (e *Endpoint) recheck(ctx context.Context, t target) sagastore.AttemptResult {
	accepted := storedExchange(t.Recheck.Accepted).Response
	poll := e.recheckRequest
	if t.spec.Handler || e.cfg.Live.Handler {
		poll = e.recheckHandler
	}
	out := poll(ctx, t, accepted)
	body := string(out.Exchange.Body)
	switch outcome := out.Result.Outcome; {
	case outcome == saga.OutcomeSucceeded && t.Recheck.Stale && body != "" && !mentions(body, t.Recheck.VendorID):
		return withoutAnswer("the API has returned the record of a later request") // the query has used the latest key
	case t.Dir == saga.Do && (outcome == saga.OutcomeRejected || outcome == saga.OutcomePending || out.Unmatched):
		var err error
		out.Mentions, err = e.findMentions(ctx, t, accepted) // after the poll, so it has every call that the poll has seen
		if err != nil {
			return withoutAnswer(err.Error())
		}
	}
	return out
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
	out := e.queryResult(ctx, t, a)
	// A rule can also fail on a response that is no record at all, such as an error page.
	out.Unmatched = a.Unmatched && (a.ruleErr == nil || mentions(string(a.Body), t.Recheck.VendorID))
	return out
}

// classifyRecheck classifies the response to a poll. A rule for a 404 cannot read the latest pending response, which
// is outdated.
func classifyRecheck(poll *config.Query, scope render.Scope) classify.Verdict {
	return classify.Poll(poll, scope, func() render.Response { return render.Response{} })
}

// recheckHandler calls Poll or PollUndo, or else Find or FindUndo.
func (e *Endpoint) recheckHandler(ctx context.Context, t target, accepted render.Response) sagastore.AttemptResult {
	if !t.spec.Handler || e.cfg.Handler == nil {
		return withoutAnswer("the destination was switched between HTTP and a Go handler")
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

// findMentions returns the other steps of the aggregate whose requests have the vendor ID.
func (e *Endpoint) findMentions(ctx context.Context, t target, accepted render.Response) ([]saga.Mention, error) {
	others, err := e.cfg.Store.OtherCalls(ctx, t.Claimed)
	if err != nil {
		return nil, err
	}
	id := t.Recheck.VendorID
	var found []saga.Mention
	for _, other := range others {
		in, err := unmarshalStored(other.Content, Owner{Saga: other.Saga, Destination: other.Dest})
		if err != nil {
			continue // it then explains nothing, so no report is lost
		}
		address := in.Request.URL
		body := string(in.Request.Body)
		if !mentions(address, id) && !mentions(address, url.PathEscape(id)) && !mentions(body, id) {
			continue
		}
		m := saga.Mention{Saga: other.Saga, Dest: other.Dest, Dir: other.Dir, Succeeded: other.Succeeded}
		m.OnlyID = !strings.Contains(address, "?") && hasOnly(in.Request.Body, id)
		response := storedExchange(other.Response).Response
		m.ReturnsRecord = t.vendorID(httpcall.Exchange{Response: response, Complete: true}) == id
		if m.ReturnsRecord && t.poll() != nil {
			scope := t.pollScope(accepted)
			scope.Response = response
			m.Shows = classifyRecheck(t.poll(), scope).Outcome
		}
		found = append(found, m)
	}
	return found, nil
}

// hasOnly reports whether body is empty, or a JSON object with no other value than id.
func hasOnly(body []byte, id string) bool {
	var fields map[string]string
	if len(body) > 0 && json.Unmarshal(body, &fields) != nil {
		return false
	}
	for _, value := range fields {
		if value != id {
			return false
		}
	}
	return true
}

// mentions reports whether text has id as a whole word, so that pay_1 is not found in pay_12.
func mentions(text, id string) bool {
	return regexp.MustCompile(`(^|[^\w-])` + regexp.QuoteMeta(id) + `($|[^\w-])`).MatchString(text)
}
