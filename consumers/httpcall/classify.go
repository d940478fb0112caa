package httpcall

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/ebbline/ebb/consumers/expr"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/saga"
)

// unknown returns an in-doubt result.
func unknown(reason string) saga.Result {
	return saga.Result{Outcome: saga.OutcomeUnknown, InDoubt: true, Reason: reason}
}

// Classify returns the outcome of an attempt. It is a pure function.
func Classify(a Attempt, x Exchange) saga.Result {
	r := classify(a, x)
	switch {
	case r.Outcome == saga.OutcomeSucceeded:
		r.Reason = ""
	case x.Err != nil:
		r.Reason = x.Err.Error()
		if unresolved, ok := errors.AsType[*config.ResolveError](x.Err); ok && unresolved.EnvVar() != "" {
			r.Code, r.CodeArg = saga.ReasonInvalidEnv, unresolved.EnvVar()
		}
	case r.Reason != "":
		r.Code, r.Reason = reasonCode(x.Status), fmt.Sprintf("status %d: %s", x.Status, r.Reason)
	default:
		r.Code, r.Reason = reasonCode(x.Status), fmt.Sprintf("status %d", x.Status)
	}
	return r
}

func reasonCode(status int) saga.ReasonCode {
	if status == http.StatusUnauthorized || status == http.StatusForbidden {
		return saga.ReasonUnauthorized
	}
	return saga.ReasonHTTPStatus
}

// classify implements Classify. Its reason omits the status and error, which Classify adds.
func classify(a Attempt, x Exchange) saga.Result {
	failure, _ := errors.AsType[*Error](x.Err)
	switch {
	case !x.Sent && failure != nil && failure.isConfigError():
		return saga.Result{Outcome: saga.OutcomeMisconfigured}
	case !x.Sent:
		return saga.Result{Outcome: saga.OutcomeNotSent}
	case x.Status == 0 || !x.Complete:
		// The response was truncated, timed out or was unreadable, so the call may have taken
		// effect.
		return unknown("")
	}
	for _, rule := range a.Classification.Classify {
		if rule.MatchesStatus(x.Status) && x.Response.Matches(rule.When) {
			inDoubt := rule.As == saga.OutcomeUnknown || rule.As == saga.OutcomePending || rule.As == saga.OutcomeRetry && a.InDoubt
			return saga.Result{Outcome: rule.As, InDoubt: inDoubt}
		}
	}
	if x.Status >= 200 && x.Status <= 299 {
		return classifyByBody(a.Classification, x)
	}
	return classifyByStatus(a, x)
}

const reasonHTMLPage = "response is an HTML page"

// classifyByBody classifies a 2xx response. If it lacks the fields that the conditions read, it is
// neither a success nor a rejection, because the call may have taken effect.
func classifyByBody(classification config.Classification, x Exchange) saga.Result {
	success, failure, pending := classification.SuccessWhen, classification.FailureWhen, classification.PendingWhen
	if x.Response.IsHTML() {
		return unknown(reasonHTMLPage)
	}
	for _, c := range []*expr.Expr{pending, failure, success} {
		if c != nil && !x.Response.CanEvaluate(c) {
			return unknown("cannot evaluate conditions on an unreadable response")
		}
	}
	switch {
	case pending != nil && x.Response.Matches(pending):
		return saga.Result{Outcome: saga.OutcomePending, InDoubt: true, Reason: "pending_when matched"}
	case failure != nil && x.Response.Matches(failure):
		return saga.Result{Outcome: saga.OutcomeRejected, Reason: "failure_when matched"}
	case success != nil && x.Response.Matches(success):
		return saga.Result{Outcome: saga.OutcomeSucceeded}
	case success != nil && x.Response.PendingField() != "":
		return saga.Result{
			Outcome: saga.OutcomePending, InDoubt: true, Reason: "field " + x.Response.PendingField() + " indicates a pending result",
		}
	case success != nil:
		return saga.Result{Outcome: saga.OutcomeRejected, Reason: "success_when did not match"}
	case x.Status == http.StatusAccepted:
		return saga.Result{Outcome: saga.OutcomePending, InDoubt: true, Reason: "accepted but not yet complete"}
	case x.Status == http.StatusMultiStatus && failure == nil:
		return unknown("possible partial failure; set success_when or failure_when")
	}
	if field := x.Response.FailureField(); field != "" && failure == nil {
		return unknown("field " + field + " indicates a full or partial failure; set failure_when if this is a rejection")
	}
	return saga.Result{Outcome: saga.OutcomeSucceeded}
}

// classifyByStatus classifies a complete non-2xx response that matches no classify rule.
func classifyByStatus(a Attempt, x Exchange) saga.Result {
	isPage := x.Response.IsHTML()
	switch status := x.Status; status {
	case http.StatusConflict:
		if a.InDoubt && !a.LastAttempt {
			return unknown("") // may conflict with our own earlier request
		}
	case http.StatusNotFound, http.StatusGone:
		if a.RetryNotFound && status == http.StatusNotFound && x.Response.IsComplete() {
			return saga.Result{Outcome: saga.OutcomeRetry, Reason: "not found, possibly transient"}
		}
		// A missing resource needs no undo, but the response must come from the API, because a
		// gateway without the route also returns 404.
		if a.Direction == saga.Undo && a.Request.Method == http.MethodDelete && !isPage &&
			(status == http.StatusGone || x.Response.IsComplete()) {
			return saga.Result{Outcome: saga.OutcomeSucceeded}
		}
	case http.StatusFound, http.StatusSeeOther:
		// This is a configuration error, but many servers send 302 or 303 after processing a
		// request. Other redirects ask the client to resend it elsewhere.
		return saga.Result{Outcome: saga.OutcomeMisconfigured, InDoubt: a.Request.Method != http.MethodGet}
	case 423, 425, 429: // locked, too early, too many requests: explicitly not processed
		return saga.Result{Outcome: saga.OutcomeRetry}
	case 408, 499: // the server or a proxy stopped waiting
		return unknown("")
	case http.StatusServiceUnavailable:
		// An API that sends a retry delay has not processed the request. A proxy that sends one may
		// have timed out waiting for the API.
		if x.HasRetryAfter && !isPage {
			return saga.Result{Outcome: saga.OutcomeRetry}
		}
	case http.StatusNotImplemented:
		return saga.Result{Outcome: saga.OutcomeMisconfigured}
	}
	switch status := x.Status; {
	case status < 300 || status > 499:
		// Other 5xx and nonstandard statuses do not indicate whether the call took effect.
		return unknown("")
	case isPage:
		return saga.Result{Outcome: saga.OutcomeMisconfigured, Reason: reasonHTMLPage}
	}
	switch x.Status {
	case 402, 409: // understood, but declined or in conflict
		return saga.Result{Outcome: saga.OutcomeRejected}
	case 400, 404, 410, 422:
		return saga.Result{Outcome: saga.OutcomeUnmatched}
	}
	// Redirects, authentication failures and other client errors are not the customer's fault
	// (G10).
	return saga.Result{Outcome: saga.OutcomeMisconfigured}
}
