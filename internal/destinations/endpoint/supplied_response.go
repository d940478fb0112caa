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
// therefore judged only by the rules whose fields it has.
func (t target) contradictsSuccess(response render.Response) bool {
	verdict := t.classify(response, false)
	if verdict.Rule != nil {
		return verdict.Outcome != saga.OutcomeSucceeded
	}
	// The API may report a success in a way that no rule knows. The operator then supplies such a response too.
	needsRule := t.Stored.Kind == saga.Provisional || t.Stored.Kind == saga.ProvisionalRepeat
	for _, rule := range t.latest.Result {
		if !hasFieldsOf(response, rule) {
			continue
		}
		isPlainlyFalse := rule.As == saga.OutcomeSucceeded && !needsRule && !t.matchesAnyStatus(rule, response, http.StatusOK)
		isRejection := rule.As == saga.OutcomeRejected && t.matchesAnyStatus(rule, response, http.StatusBadRequest)
		if isPlainlyFalse || isRejection {
			return true
		}
	}
	return false
}

// hasFieldsOf reports whether a rule reads fields of the response, and the response has all of them.
func hasFieldsOf(response render.Response, rule config.Rule) bool {
	isLacking := func(ref *config.Ref) bool {
		required := &config.Ref{Name: ref.Name, Path: ref.Path}
		return ref.Header != "" || response.Missing([]*config.Ref{required}) != ""
	}
	refs := rule.ReadsResponse()
	return len(refs) > 0 && !slices.ContainsFunc(refs, isLacking)
}

// matchesAnyStatus reports whether a rule matches the body of a response with any of the 100 statuses from first on.
func (t target) matchesAnyStatus(rule config.Rule, response render.Response, first int) bool {
	for status := first; status < first+100; status++ {
		matches, err := t.scope(render.NewResponse(status, nil, response.Body())).Test(rule.When)
		if err == nil && matches {
			return true
		}
	}
	return false
}
