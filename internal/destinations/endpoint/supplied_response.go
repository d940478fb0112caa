package endpoint

import (
	"net/http"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
)

// contradictsSuccess reports whether the result rules take a response that an operator has supplied for something other
// than a success.
//
// An operator often supplies only the fields that an undo needs, and no status. A response that matches no rule is
// therefore judged only by the rules that read its fields, whatever the status.
func (t target) contradictsSuccess(response render.Response) bool {
	verdict := t.classify(response, false)
	if verdict.Rule != nil {
		return verdict.Outcome != saga.OutcomeSucceeded
	}
	for _, rule := range t.latest.Result {
		if rule.As == saga.OutcomeRejected && t.testWithStatuses(rule, response, http.StatusBadRequest).isTrueOnce {
			return true
		}
	}

	// The API may report a success in a way that no rule knows. The operator then supplies such a response too.
	if t.Stored.Kind == saga.Provisional || t.Stored.Kind == saga.ProvisionalRepeat {
		return false
	}
	isFalseSuccess := func(rule config.Rule) bool {
		return rule.As == saga.OutcomeSucceeded && t.testWithStatuses(rule, response, http.StatusOK).isAlwaysFalse
	}
	return response.Status() >= http.StatusBadRequest || slices.ContainsFunc(t.latest.Result, isFalseSuccess)
}

// ruleTest is what a rule says about one body under several statuses. It is zero if the rule cannot judge that body.
type ruleTest struct{ isTrueOnce, isAlwaysFalse bool }

// testWithStatuses tests a rule on the body of a response, with each of the 100 statuses from first on.
func (t target) testWithStatuses(rule config.Rule, response render.Response, first int) ruleTest {
	if !canJudge(rule, response) {
		return ruleTest{}
	}
	result := ruleTest{isAlwaysFalse: true}
	for status := first; status < first+100; status++ {
		matches, err := t.scope(render.NewResponse(status, nil, response.Body())).Test(rule.When)
		if err != nil {
			result.isAlwaysFalse = false
		} else if matches {
			return ruleTest{isTrueOnce: true}
		}
	}
	return result
}

// canJudge reports whether the response has a field that a rule reads. It must have all optional ones, because the rule
// cannot tell a field that the operator has left out from one that the API has omitted.
func canJudge(rule config.Rule, response render.Response) bool {
	hasField := false
	for _, ref := range rule.ReadsResponse() {
		required := &config.Ref{Name: ref.Name, Path: ref.Path}
		isPresent := ref.Header == "" && response.Missing([]*config.Ref{required}) == ""
		if ref.Optional && !isPresent {
			return false
		}
		hasField = hasField || isPresent
	}
	return hasField
}
