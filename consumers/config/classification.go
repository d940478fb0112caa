package config

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/ebbline/ebb/consumers/expr"

	"github.com/ebbline/ebb/saga"
)

// outcomesByName maps the values of "as" in a classify rule to outcomes.
var outcomesByName = map[string]saga.Outcome{
	"succeeded":     saga.OutcomeSucceeded,     // took effect
	"rejected":      saga.OutcomeRejected,      // rejected; had no effect
	"retry":         saga.OutcomeRetry,         // not processed; retry later
	"unknown":       saga.OutcomeUnknown,       // may have taken effect
	"pending":       saga.OutcomePending,       // accepted; a lookup finds the result
	"misconfigured": saga.OutcomeMisconfigured, // invalid destination config
}

// Classification configures how the responses to a call are classified. The zero value classifies
// by status code alone.
type Classification struct {
	// Classify lists the rules in order. The first match wins.
	Classify []Rule
	// FailureWhen classifies a matching 2xx response as a rejection.
	FailureWhen *expr.Expr
	// SuccessWhen must hold for a 2xx response to count as a success.
	SuccessWhen *expr.Expr
	// PendingWhen classifies a matching 2xx response as accepted but not yet complete.
	PendingWhen *expr.Expr
}

// Rule assigns an outcome to matching responses.
type Rule struct {
	// Statuses lists the status codes that the rule matches. An empty list matches all.
	Statuses []StatusRange
	// When is a condition on the response. A nil condition always matches.
	When *expr.Expr
	As   saga.Outcome
	Pos  Pos
}

// StatusRange is an inclusive range of HTTP status codes.
type StatusRange struct{ From, To int }

// MatchesStatus reports whether the rule applies to a status.
func (r Rule) MatchesStatus(status int) bool {
	for _, s := range r.Statuses {
		if status >= s.From && status <= s.To {
			return true
		}
	}
	return len(r.Statuses) == 0
}

var classificationKeys = []string{"success_when", "failure_when", "pending_when", "classify"}

// classification parses the response classification keys of m, using base for any that are missing.
// A pending outcome requires a lookup.
func (p *fileParser) classification(m *node, base Classification, hasLookup bool, keyPath string) Classification {
	position := func(key string) string {
		if keyPath == "" {
			return key
		}
		return keyPath + "." + key
	}
	if n := m.get("success_when"); n != nil {
		base.SuccessWhen = p.condition(n, scope{position("success_when"), responseVariables})
	}
	if n := m.get("failure_when"); n != nil {
		base.FailureWhen = p.condition(n, scope{position("failure_when"), responseVariables})
	}
	if n := m.get("pending_when"); n != nil {
		base.PendingWhen = p.condition(n, scope{position("pending_when"), responseVariables})
		p.requireLookup(keyPos(m, "pending_when"), position("pending_when"), hasLookup)
	}
	if n := m.get("classify"); n != nil {
		base.Classify = p.classify(n, position("classify"))
		for _, r := range base.Classify {
			if r.As == saga.OutcomePending {
				p.requireLookup(r.Pos, "as: pending in "+position("classify"), hasLookup)
			}
		}
	}
	return base
}

// requireLookup rejects a pending rule without a lookup, because the step would stay pending
// forever.
func (p *fileParser) requireLookup(pos Pos, keyPath string, hasLookup bool) {
	if !hasLookup {
		p.add(pos, keyPath+" requires a lookup", "add a lookup with a url to poll for the result")
	}
}

// paths parses a JSONPath or a list of them.
func (p *fileParser) paths(n *node, keyPath string) []Path {
	items := []*node{n}
	if n.kind == kindList {
		items = n.items
	}
	var out []Path
	for _, item := range items {
		text, ok := p.text(item, keyPath)
		if !ok {
			continue
		}
		path, message, suggestion := parsePath(text)
		if message != "" {
			p.add(item.pos, keyPath+": "+message, suggestion)
			continue
		}
		out = append(out, path)
	}
	if len(items) == 0 {
		p.add(n.pos, keyPath+" is an empty list", "add a JSONPath, such as [ $.id ]")
	}
	return out
}

// path parses exactly one JSONPath.
func (p *fileParser) path(n *node, keyPath string) Path {
	if n == nil {
		return Path{}
	}
	list := p.paths(n, keyPath)
	if len(list) > 1 {
		p.add(n.pos, keyPath+" must be a single JSONPath", "remove the others")
	}
	if len(list) == 0 {
		return Path{}
	}
	return list[0]
}

func (p *fileParser) classify(n *node, keyPath string) []Rule {
	const example = "example: - { status: 409, when: { path: $.code, op: eq, value: in_progress }, as: unknown }"
	if n.kind != kindList || len(n.items) == 0 {
		p.add(n.pos, keyPath+" must be a list of rules", example)
		return nil
	}
	var out []Rule
	valid := true
	for i, item := range n.items {
		rule, ok := p.rule(item, fmt.Sprintf("%s[%d]", keyPath, i), example)
		valid = valid && ok
		out = append(out, rule)
	}
	if valid {
		p.unreachableRules(out, keyPath)
	}
	return out
}

func (p *fileParser) rule(n *node, keyPath, example string) (Rule, bool) {
	before := len(p.problems)
	r := Rule{Pos: n.pos}
	m := p.fields(n, keyPath, "status", "when", "as")
	if n.kind != kindMap {
		return r, false
	}
	if m.get("status") == nil && m.get("when") == nil {
		p.add(n.pos, keyPath+" matches every response", example)
	}
	if status := m.get("status"); status != nil {
		r.Statuses = p.statuses(status, keyPath+".status")
	}
	if when := m.get("when"); when != nil {
		r.When = p.condition(when, scope{keyPath + ".when", responseVariables})
	}
	as := m.get("as")
	if as == nil {
		p.add(n.pos, keyPath+".as is required", "allowed: succeeded, rejected, retry, unknown, pending, misconfigured")
		return r, false
	}
	r.As = outcomesByName[choice(p.reader, as, keyPath+".as", "succeeded", "rejected", "retry", "unknown", "pending", "misconfigured")]
	if r.When != nil || !r.MatchesStatus(500) {
		return r, len(p.problems) == before
	}
	switch r.As {
	case saga.OutcomeRejected:
		p.warn(n.pos, keyPath+" treats a server error as a rejection: a call that took effect would not be undone",
			"add a when condition that matches only rejections, or use as: unknown")
	case saga.OutcomeRetry:
		p.warn(n.pos, keyPath+" treats a server error as retryable: a call that took effect could be duplicated or never undone",
			"use as: unknown")
	case saga.OutcomeSucceeded:
		p.warn(n.pos, keyPath+" treats a server error as a success", "add a when condition that matches only successes, or use as: unknown")
	}
	return r, len(p.problems) == before
}

func (p *fileParser) statuses(n *node, keyPath string) []StatusRange {
	items := []*node{n}
	if n.kind == kindList {
		items = n.items
	}
	var out []StatusRange
	for _, item := range items {
		if r, ok := parseStatuses(item); ok {
			out = append(out, r)
			continue
		}
		p.add(item.pos, fmt.Sprintf("%s cannot be %s", keyPath, describe(item)),
			`use status codes from 100 to 599, such as 409, "4xx" or "500-504"`)
	}
	if len(items) == 0 {
		p.add(n.pos, keyPath+" is an empty list", "add a status code, or remove the key")
	}
	return out
}

func parseStatuses(n *node) (StatusRange, bool) {
	const lowest, highest = 100, 599
	if n.kind != kindNumber && n.kind != kindString {
		return StatusRange{}, false
	}
	if class, ok := strings.CutSuffix(n.text, "xx"); ok && len(class) == 1 && class >= "1" && class <= "5" {
		from := int(class[0]-'0') * 100
		return StatusRange{from, from + 99}, true
	}
	first, last, isRange := strings.Cut(n.text, "-")
	if !isRange {
		last = first
	}
	from, err := strconv.Atoi(first)
	to, err2 := strconv.Atoi(last)
	return StatusRange{from, to}, err == nil && err2 == nil && from >= lowest && from <= to && to <= highest
}

// unreachableRules reports rules that are shadowed by an earlier rule.
func (p *fileParser) unreachableRules(rules []Rule, keyPath string) {
	for i := 1; i < len(rules); i++ {
		for j := range i {
			if coversStatuses(rules[j], rules[i]) && covers(rules[j].When, rules[i].When) {
				p.add(rules[i].Pos, fmt.Sprintf("%s[%d] is unreachable: %s[%d] at line %d always matches first",
					keyPath, i, keyPath, j, rules[j].Pos.Line),
					"put the more specific rule first, or remove one")
				break
			}
		}
	}
}

func coversStatuses(earlier, later Rule) bool {
	if len(later.Statuses) == 0 {
		return len(earlier.Statuses) == 0
	}
	for _, s := range later.Statuses {
		for status := s.From; status <= s.To; status++ {
			if !earlier.MatchesStatus(status) {
				return false
			}
		}
	}
	return true
}
