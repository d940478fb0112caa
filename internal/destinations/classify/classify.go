// Package classify determines what a response means. It is pure, and is shared by live calls,
// reclassification and `ebb check`.
//
// Only a rule of the destination file makes a response a success or a rejection. A response that
// matches no rule is classified by HTTP's own semantics, which can delay or park a step but never
// end it or start compensation.
//
// Ebb does not retry an unmatched response, because it would get the same one. The response leaves
// the step in doubt, even with a 4xx, because some APIs do the work and then report an error. A
// poll or a lookup never inherits a rejected rule, because an error that rejects a call means only
// that the query has failed.
package classify

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/expr"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
)

// Verdict is the classification of a response. Its Reason starts with the status, if there is one,
// and never contains values from the response.
type Verdict struct {
	saga.Result
	// Rule is the rule that matched, or nil.
	Rule *config.Rule
	// Record is the response, or the record selected from it. If the call has succeeded, the undo
	// and later steps read it.
	Record render.Response
	// Err is the error of the rule that could not be evaluated, if any.
	Err error
}

// Attempt describes the attempt that received a response. The zero value is a first forward attempt
// at a destination that is not idempotent.
type Attempt struct {
	Direction saga.Direction
	Rules     saga.Rules
	// Number is the step's saga.Step.Attempt.
	Number int
	// InDoubt is true if an earlier attempt may have taken effect.
	InDoubt bool
	// HasRetryAfter is true if the response specifies a retry delay, even an invalid one.
	HasRetryAfter bool
}

// Response classifies scope.Response, the complete response to call.
func Response(call *config.Call, a Attempt, scope render.Scope) Verdict {
	rule, err := match(call.Result, scope)
	v := Verdict{Rule: rule, Record: scope.Response, Err: err}
	if rule == nil {
		v.Result = byStatus(call.Method, a, scope.Response, noMatch(err))
		v.Unmatched = true
		if errors.Is(err, expr.ErrTooCostly) {
			v.Cause = saga.ReasonRuleTooCostly
		}
	} else {
		v.Result = resultOf(rule)
		v.InDoubt = rule.As == saga.OutcomeUnknown || rule.As == saga.OutcomePending
		v.Callback = rule.As == saga.OutcomePending && call.Poll == nil && call.Lookup == nil
	}
	v.Result = withStatus(v.Result, scope.Response.Status())
	return v
}

func resultOf(rule *config.Rule) saga.Result {
	return saga.Result{Outcome: rule.As, Reason: rule.Name + " matched: " + rule.When.String()}
}

// withStatus adds the status to the reason of an unsuccessful result, and sets its code.
func withStatus(r saga.Result, status int) saga.Result {
	switch {
	case r.Outcome == saga.OutcomeSucceeded:
		r.Reason = ""
		return r
	case r.Outcome == saga.OutcomeUnmatched:
		r.Code = saga.ReasonUnmatched
	case r.Outcome == saga.OutcomeRetry: // some APIs throttle with a 403, which is no fault of the credential
		r.Code = saga.ReasonHTTPStatus
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		r.Code = saga.ReasonUnauthorized
	default:
		r.Code = saga.ReasonHTTPStatus
	}
	if r.Reason == "" {
		r.Reason = fmt.Sprintf("status %d", status)
	} else {
		r.Reason = fmt.Sprintf("status %d: %s", status, r.Reason)
	}
	return r
}

const reasonHTMLPage = "response is an HTML page"

// noMatch returns the reason for a response that matches no rule. err is the error of match.
func noMatch(err error) string {
	if err != nil {
		return "no result rule matches: " + err.Error()
	}
	return "no result rule matches"
}

// match returns the first rule that matches, or nil. A rule that cannot be evaluated ends the list,
// so that a misspelled rejection cannot fall through to a success.
func match(rules config.Rules, scope render.Scope) (*config.Rule, error) {
	for i := range rules {
		rule := &rules[i]
		if !applies(rule, scope.Response) {
			continue
		}
		if ok, err := scope.Test(rule.When); err != nil {
			return nil, fmt.Errorf("%s failed: %w", rule.Name, err)
		} else if ok {
			return rule, nil
		}
	}
	return nil, nil
}

// isInconclusive reports whether an outcome leaves the work neither done, rejected nor accepted.
func isInconclusive(o saga.Outcome) bool {
	return o == saga.OutcomeUnknown || o == saga.OutcomeRetry || o == saga.OutcomeMisconfigured
}

// applies reports whether a rule may decide a response. A rule that ignores the status cannot
// contradict it, and one that ignores the text cannot tell the API from a proxy's error page.
func applies(rule *config.Rule, r render.Response) bool {
	class := r.Status() / 100
	switch {
	case isInconclusive(rule.As):
		return true
	case class != 3 && r.IsHTML() && !rule.When.Reads(expr.Body):
		return false
	case class == 2 || rule.When.Reads(expr.Status):
		return true
	case rule.As == saga.OutcomeNotFound:
		return isGone(r.Status())
	}
	return rule.As == saga.OutcomeRejected && mayReject(r.Status())
}
