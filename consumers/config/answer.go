package config

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/ebbline/ebb/saga"
)

// meanings maps the values of "as" in a classify rule to outcomes.
var meanings = map[string]saga.Outcome{
	"succeeded":     saga.OutcomeSucceeded,     // took effect
	"rejected":      saga.OutcomeRejected,      // rejected; had no effect
	"retry":         saga.OutcomeRetry,         // not processed; retry later
	"unknown":       saga.OutcomeUnknown,       // may have taken effect
	"pending":       saga.OutcomePending,       // accepted; a lookup finds the result
	"misconfigured": saga.OutcomeMisconfigured, // invalid destination config
}

// Answer configures how the responses to a call are classified. The zero value classifies by status
// code alone.
type Answer struct {
	// Classify lists the rules in order. The first match wins.
	Classify []Rule
	// FailureWhen classifies a matching 2xx response as a rejection.
	FailureWhen *Condition
	// SuccessWhen must hold for a 2xx response to count as a success.
	SuccessWhen *Condition
	// PendingWhen classifies a matching 2xx response as accepted but not yet complete.
	PendingWhen *Condition
}

// Rule assigns an outcome to matching responses.
type Rule struct {
	// Statuses lists the status codes that the rule matches. An empty list matches all.
	Statuses []StatusRange
	// When is a condition on the response. A nil condition always matches.
	When *Condition
	As   saga.Outcome
	Pos  Pos
}

// StatusRange is an inclusive range of HTTP status codes.
type StatusRange struct{ From, To int }

// Has reports whether the rule applies to a status.
func (r Rule) Has(status int) bool {
	for _, s := range r.Statuses {
		if status >= s.From && status <= s.To {
			return true
		}
	}
	return len(r.Statuses) == 0
}

var answerKeys = []string{"success_when", "failure_when", "pending_when", "classify"}

// answer parses the response classification keys of m, using base for any that are missing. A
// pending outcome requires a lookup.
func (p *fileParser) answer(m *node, base Answer, hasLookup bool, what string) Answer {
	position := func(key string) string {
		if what == "" {
			return key
		}
		return what + "." + key
	}
	if n := m.get("success_when"); n != nil {
		base.SuccessWhen = p.condition(n, position("success_when"), true)
	}
	if n := m.get("failure_when"); n != nil {
		base.FailureWhen = p.condition(n, position("failure_when"), true)
	}
	if n := m.get("pending_when"); n != nil {
		base.PendingWhen = p.condition(n, position("pending_when"), true)
		p.needsLookup(keyPos(m, "pending_when"), position("pending_when"), hasLookup)
	}
	if n := m.get("classify"); n != nil {
		base.Classify = p.classify(n, position("classify"))
		for _, r := range base.Classify {
			if r.As == saga.OutcomePending {
				p.needsLookup(r.Pos, "as: pending in "+position("classify"), hasLookup)
			}
		}
	}
	return base
}

// needsLookup rejects a pending rule without a lookup, because the step would stay pending forever.
func (p *fileParser) needsLookup(pos Pos, what string, hasLookup bool) {
	if !hasLookup {
		p.add(pos, what+" requires a lookup", "add a lookup with a url to poll for the result")
	}
}

// paths parses a JSONPath or a list of them.
func (p *fileParser) paths(n *node, what string) []Path {
	items := []*node{n}
	if n.kind == kindList {
		items = n.items
	}
	var out []Path
	for _, item := range items {
		text, ok := p.text(item, what)
		if !ok {
			continue
		}
		path, message, suggestion := parsePath(text)
		if message != "" {
			p.add(item.pos, what+": "+message, suggestion)
			continue
		}
		out = append(out, path)
	}
	if len(items) == 0 {
		p.add(n.pos, what+" is an empty list", "add a JSONPath, such as [ $.id ]")
	}
	return out
}

// path parses exactly one JSONPath.
func (p *fileParser) path(n *node, what string) Path {
	if n == nil {
		return Path{}
	}
	list := p.paths(n, what)
	if len(list) > 1 {
		p.add(n.pos, what+" must be a single JSONPath", "remove the others")
	}
	if len(list) == 0 {
		return Path{}
	}
	return list[0]
}

func (p *fileParser) classify(n *node, what string) []Rule {
	const example = "example: - { status: 409, when: { path: $.code, op: eq, value: in_progress }, as: unknown }"
	if n.kind != kindList || len(n.items) == 0 {
		p.add(n.pos, what+" must be a list of rules", example)
		return nil
	}
	var out []Rule
	clear := true
	for i, item := range n.items {
		rule, ok := p.rule(item, fmt.Sprintf("%s[%d]", what, i), example)
		clear = clear && ok
		out = append(out, rule)
	}
	if clear {
		p.unreachableRules(out, what)
	}
	return out
}

func (p *fileParser) rule(n *node, what, example string) (Rule, bool) {
	before := len(p.problems)
	r := Rule{Pos: n.pos}
	m := p.fields(n, what, "status", "when", "as")
	if n.kind != kindMap {
		return r, false
	}
	if m.get("status") == nil && m.get("when") == nil {
		p.add(n.pos, what+" matches every response", example)
	}
	if status := m.get("status"); status != nil {
		r.Statuses = p.statuses(status, what+".status")
	}
	if when := m.get("when"); when != nil {
		r.When = p.condition(when, what+".when", true)
	}
	as := m.get("as")
	if as == nil {
		p.add(n.pos, what+".as is required", "allowed: succeeded, rejected, retry, unknown, pending, misconfigured")
		return r, false
	}
	r.As = meanings[choice(p.reader, as, what+".as", "succeeded", "rejected", "retry", "unknown", "pending", "misconfigured")]
	if r.When != nil || !r.Has(500) {
		return r, len(p.problems) == before
	}
	switch r.As {
	case saga.OutcomeRejected:
		p.warn(n.pos, what+" treats a server error as a rejection: a call that took effect would not be undone", "add a when condition that matches only rejections, or use as: unknown")
	case saga.OutcomeRetry:
		p.warn(n.pos, what+" treats a server error as retryable: a call that took effect could be duplicated or never undone", "use as: unknown")
	case saga.OutcomeSucceeded:
		p.warn(n.pos, what+" treats a server error as a success", "add a when condition that matches only successes, or use as: unknown")
	}
	return r, len(p.problems) == before
}

func (p *fileParser) statuses(n *node, what string) []StatusRange {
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
		p.add(item.pos, fmt.Sprintf("%s cannot be %s", what, shape(item)), `use status codes from 100 to 599, such as 409, "4xx" or "500-504"`)
	}
	if len(items) == 0 {
		p.add(n.pos, what+" is an empty list", "add a status code, or remove the key")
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
func (p *fileParser) unreachableRules(rules []Rule, what string) {
	for i := 1; i < len(rules); i++ {
		for j := range i {
			if coversStatuses(rules[j], rules[i]) && covers(rules[j].When, rules[i].When) {
				p.add(rules[i].Pos, fmt.Sprintf("%s[%d] is unreachable: %s[%d] at line %d always matches first", what, i, what, j, rules[j].Pos.Line),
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
			if !earlier.Has(status) {
				return false
			}
		}
	}
	return true
}
