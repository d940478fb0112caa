package config

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/expr"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/saga"
)

// Rule assigns an outcome to the responses for which When is true.
type Rule struct {
	As   saga.Outcome
	When *expr.Expr
	// Name identifies the rule in messages, such as "undo.result[1]".
	Name string
	Pos  yamlfile.Pos
}

// ReadsResponse lists what the rule's condition reads from the response.
func (r Rule) ReadsResponse() []*Ref { return responseRefs([]*expr.Expr{r.When}) }

// String returns the rule as it is written.
func (r Rule) String() string {
	i := slices.IndexFunc(lookupResults, func(name string) bool { return outcomesByName[name] == r.As })
	return lookupResults[i] + ": " + r.When.String()
}

// testStatus evaluates the rule for a status. It fails if the result depends on anything else.
func (r Rule) testStatus(status int) (bool, error) {
	return expr.NewEvaluator(func(name string) expr.Value {
		if name == expr.Status {
			return expr.Int(status)
		}
		return expr.Unavailable(name)
	}).Test(r.When)
}

// mayMatch2xx reports whether the rule can match a response with a successful status.
func (r Rule) mayMatch2xx() bool {
	return slices.ContainsFunc([]int{http.StatusOK, http.StatusCreated, http.StatusAccepted}, func(status int) bool {
		ok, err := r.testStatus(status)
		return ok || err != nil
	})
}

// Rules is an ordered result list. The first match wins.
type Rules []Rule

// Declares reports whether a rule has the outcome.
func (r Rules) Declares(outcome saga.Outcome) bool {
	return slices.ContainsFunc(r, func(rule Rule) bool { return rule.As == outcome })
}

var outcomesByName = map[string]saga.Outcome{
	"succeeded":     saga.OutcomeSucceeded,
	"rejected":      saga.OutcomeRejected,
	"pending":       saga.OutcomePending,
	"unknown":       saga.OutcomeUnknown,
	"retry":         saga.OutcomeRetry,
	"misconfigured": saga.OutcomeMisconfigured,
	"not_found":     saga.OutcomeNotFound,
}

// The outcomes that each kind of result list may declare.
var (
	asyncResults  = []string{"succeeded", "rejected", "pending"}
	callResults   = slices.Concat(asyncResults, []string{"unknown", "retry", "misconfigured"})
	lookupResults = slices.Concat(callResults, []string{"not_found"})
)

// resultKeys are the keys that define how a call's result is determined.
var resultKeys = []string{"result", "poll", "callback"}

const resultExample = `example: result: [ { succeeded: 'response.status == "paid"' } ]`

// resultRules parses a result list. It returns nil if n is nil, and a non-nil list otherwise.
func (p *fileParser) resultRules(n *yamlfile.Node, outcomes []string, in scope) Rules {
	if n == nil {
		return nil
	}
	if n.Kind != yamlfile.List || len(n.Items) == 0 {
		p.Add(n.Pos, in.keyPath+" must be a list of rules", resultExample)
		return Rules{}
	}
	before := len(p.Problems)
	rules := Rules{}
	for i, item := range n.Items {
		if rule := p.rule(item, fmt.Sprintf("%s[%d]", in.keyPath, i), outcomes, in.variables); rule.When != nil {
			p.checkReachable(rules, rule)
			p.checkServerErrors(rules, rule)
			rules = append(rules, rule)
		}
	}
	deferred := slices.Equal(outcomes, callResults) && rules.Declares(saga.OutcomePending) // a poll, lookup or callback reports the success
	if len(p.Problems) == before && !rules.Declares(saga.OutcomeSucceeded) && !deferred {
		p.Add(n.Pos, in.keyPath+" has no succeeded rule", "add one, such as - succeeded: status == 201")
	}
	return rules
}

func (p *fileParser) rule(n *yamlfile.Node, name string, outcomes, variables []string) Rule {
	m := p.Fields(n, name, outcomes...)
	if n.Kind != yamlfile.Map {
		return Rule{}
	}
	if len(m.Pairs) != 1 {
		p.Add(n.Pos, name+" must have exactly one key", `write one rule per item, each starting with "- "`)
		return Rule{}
	}
	entry := m.Pairs[0]
	if !slices.Contains(outcomes, entry.Key) {
		return Rule{}
	}
	when := p.condition(entry.Value, scope{name + "." + entry.Key, variables})
	return Rule{As: outcomesByName[entry.Key], When: when, Name: name, Pos: n.Pos}
}

func (p *fileParser) checkReachable(earlier Rules, rule Rule) {
	for _, e := range earlier {
		if covers(e.When, rule.When) {
			p.Add(rule.Pos, fmt.Sprintf("%s is never reached: %s at line %d has the same condition", rule.Name, e.Name, e.Pos.Line), "remove one")
			return
		}
	}
}

// checkServerErrors warns about a rule that decides a server error by its status alone, because such
// a call may or may not have taken effect.
func (p *fileParser) checkServerErrors(earlier Rules, rule Rule) {
	if rule.As == saga.OutcomeUnknown || rule.As == saga.OutcomePending || !rule.When.Reads(expr.Status) {
		return
	}
	for _, status := range []int{http.StatusInternalServerError, http.StatusBadGateway, http.StatusGatewayTimeout} {
		matches := func(r Rule) bool {
			ok, _ := r.testStatus(status)
			return ok
		}
		if matches(rule) && !slices.ContainsFunc(earlier, matches) {
			p.warn(rule.Pos, fmt.Sprintf("%s matches every response with status %d, although such a call may or may not have taken effect",
				rule.Name, status), "also check the response, or exclude 5xx statuses")
			return
		}
	}
}

func (c *Call) inheritResults(from Call) {
	c.Result = from.Result
	c.Poll = from.Poll
	c.Lookup = from.Lookup
	c.Callback = from.Callback
	c.Abort = from.Abort
}

// results parses the resultKeys of m, whose key path is prefix, into c. Missing keys keep their
// values, so that a route inherits those of the file.
func (p *fileParser) results(c *Call, m *yamlfile.Node, prefix string, common []Header) {
	if n := m.Get("result"); n != nil {
		c.Result = p.resultRules(n, callResults, scope{prefix + "result", responseVariables})
	}
	if n := m.Get("poll"); n != nil {
		c.Poll = p.poll(n, prefix+"poll", common)
	}
	if n := m.Get("callback"); n != nil {
		c.Callback = p.callback(n, prefix+"callback")
	}
}

// checkResults checks that the result of c can be determined, and lets its queries inherit its
// rules. pos and prefix locate the mapping that should hold the rules.
func (p *fileParser) checkResults(c *Call, pos yamlfile.Pos, prefix string) {
	if c.Result == nil {
		p.Add(pos, prefix+"result is required: Ebb does not guess what a response means", resultExample)
	}
	if !c.Result.Declares(saga.OutcomeSucceeded) && !c.Result.Declares(saga.OutcomePending) {
		return // already reported
	}
	c.Poll = p.inherit(c.Poll, c.Result, false)
	c.Lookup = p.inherit(c.Lookup, c.Result, true)
	pending := slices.IndexFunc(c.Result, func(r Rule) bool { return r.As == saga.OutcomePending })
	if pending >= 0 {
		p.checkLookupOfPending(c.Lookup)
	}
	hasVendorID := c.Callback != nil && c.Callback.ID != nil
	switch {
	case hasVendorID && !c.Callback.HasResult() && c.Poll == nil:
		p.addOnce(c.Callback.pos, prefix+"callback has no result, so it requires a poll",
			"add "+prefix+"poll, which Ebb sends when a webhook arrives, or add "+prefix+"callback.result")
	case pending >= 0 && c.Poll == nil && c.Lookup == nil && c.Callback == nil:
		p.addOnce(c.Result[pending].Pos, c.Result[pending].Name+" is pending, but nothing reports the result later",
			"add "+prefix+"poll, or "+prefix+"callback if the API reports it by webhook")
	case hasVendorID: // a webhook causes a poll even if the call was never pending
	case c.Poll != nil && pending < 0 && (c.Lookup == nil || !c.Lookup.Result.Declares(saga.OutcomePending)):
		p.addOnce(c.Poll.pos, c.Poll.Name+" is never used: no rule is pending", "add a pending rule to "+prefix+"result")
	}
}

// addOnce reports a problem in a section that several routes may share.
func (p *fileParser) addOnce(pos yamlfile.Pos, message, suggestion string) {
	if !slices.ContainsFunc(p.Problems, func(other yamlfile.Problem) bool { return other.Message == message }) {
		p.Add(pos, message, suggestion)
	}
}
