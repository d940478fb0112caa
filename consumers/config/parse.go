package config

import (
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/consumers/expr"
	"github.com/ebbline/ebb/saga"
)

// Parse parses one destination file, using name in messages. The error is a *Problems that lists
// every problem in the file. Use CheckSet to find problems that span files.
func Parse(name string, data []byte) (*Spec, error) {
	s, problems := parse(name, data)
	if err := asError(problems); err != nil {
		return nil, err
	}
	return s, nil
}

// NameIn returns the destination that a file names, even if the rest of it is invalid, or "".
func NameIn(data []byte) string {
	s, _ := parse("", data)
	return s.Name
}

// parse returns a possibly incomplete Spec along with its problems, so that a whole directory can
// be checked in one pass.
func parse(name string, data []byte) (*Spec, []Problem) {
	p := &fileParser{
		reader: &reader{file: name},
		spec:   &Spec{File: name, Source: slices.Clone(data), Hash: hashOf(data)},
	}
	if root := p.tree(data); root != nil {
		p.document(root)
	}
	return p.spec, p.problems
}

type fileParser struct {
	*reader
	spec *Spec
	// expressions counts the expressions compiled so far.
	expressions int
	// invalidCondition is set if a condition failed to parse, which makes route reachability unknown.
	invalidCondition bool
}

var topLevelKeys = []string{
	"destination", "aggregate", "on", "after", "base_url", "auth", "headers", "request", "when", "undo",
	"routes", "otherwise", "idempotent", "timeout", "concurrency", "rate_limit", "breaker", "retry",
	"on_rejected",
	"result", "poll", "callback", "pending_timeout", "lookup", "redact",
	"pivot", "compensation_hold", "renamed_from", "distinct_from",
	"handler", "input", "find",
	"tls", "proxy",
}

func (p *fileParser) document(root *node) {
	p.fields(root, "", topLevelKeys...)
	p.identity(root)
	p.renames(root)
	if root.get("handler") != nil {
		p.handler(root)
		return
	}
	p.forbid(root, "requires handler: go", "input", "find")
	p.connection(root)
	p.rules(root)
	p.redact(root)
	p.routes(root)
	p.checkUndos()
	p.setUndoRules()
	p.pendingTimeout(root)
	p.after(root)
	p.unreachable()
}

// connection parses base_url, auth, tls and proxy.
func (p *fileParser) connection(root *node) {
	p.spec.BaseURL = p.baseURL(root)
	p.spec.Auth = p.auth(root.get("auth"))
	if u, reason := checkBaseURL(p.spec.BaseURL.text); reason == "" && p.spec.Auth.Kind != AuthNone && checkTLS(u) != "" {
		p.add(keyPos(root, "base_url"), "base_url "+checkTLS(u), "single-label hostnames, such as cluster services, count as private")
	}
	p.spec.TLS, p.spec.Proxy = p.tls(root), p.proxy(root.get("proxy"))
}

func (p *fileParser) identity(root *node) {
	p.spec.Name = p.name(root, "destination", nameLike("billing"))
	if root.get("destination") == nil {
		p.add(root.pos, "destination is required", "add destination: NAME")
	}
	p.spec.Aggregate = p.name(root, "aggregate", aggregates)
	on := p.names(root.get("on"), "on", eventTypes)
	if root.get("on") == nil || root.get("on").kind == kindList && len(root.get("on").items) == 0 {
		p.add(root.pos, "on must list at least one event type", "example: on: OrderCreated")
	}
	for _, eventType := range on {
		p.spec.EventTypes = append(p.spec.EventTypes, eventType.name)
	}
}

// name parses a key whose value is a single name. It returns "" if there is none.
func (p *fileParser) name(root *node, key string, rule nameRule) string {
	found := p.names(root.get(key), key, rule)
	if len(found) == 0 {
		return ""
	}
	if root.get(key).kind == kindList {
		p.add(found[min(1, len(found)-1)].pos, key+" must be a single name", "use one file per destination")
	}
	return found[0].name
}

// rules parses the keys that control a step's scheduling and retries, and whether its saga is
// compensated.
func (p *fileParser) rules(root *node) {
	r := &p.spec.Rules
	p.spec.Timeout = p.duration(root.get("timeout"), "timeout", 30*time.Second, 10*time.Millisecond, 10*time.Minute)
	r.IgnoreRejections = choice(p.reader, root.get("on_rejected"), "on_rejected", "compensate", "ignore") == "ignore"
	p.spec.Otherwise = map[string]saga.Outcome{
		"park": saga.OutcomeParked, "skip": saga.OutcomeSkipped, "reject": saga.OutcomeRejected,
	}[choice(p.reader, root.get("otherwise"), "otherwise", "park", "skip", "reject")]
	r.Pivot = p.boolean(root.get("pivot"), "pivot")
	p.limits(root)
	p.retry(root.get("retry"))
	p.idempotent(root)
	p.compensationHold(root.get("compensation_hold"))
}

func (p *fileParser) limits(root *node) {
	l := &p.spec.Limits
	l.Concurrency = p.integer(root.get("concurrency"), "concurrency", 16, 10_000)
	if n := root.get("rate_limit"); n != nil {
		m := p.fields(n, "rate_limit", "per_second", "burst")
		p.requireKeys(m, n.pos, "rate_limit", "per_second")
		l.RateInterval = p.interval(m.get("per_second"), "rate_limit.per_second")
		l.RateBurst = p.integer(m.get("burst"), "rate_limit.burst", 1, 100_000)
	}
	m := p.fields(root.get("breaker"), "breaker", "after", "probe", "probe_max")
	l.BreakerThreshold = p.integer(m.get("after"), "breaker.after", 3, 1000)
	l.ProbeInterval = p.duration(m.get("probe"), "breaker.probe", time.Second, 10*time.Millisecond, time.Hour)
	l.ProbeMax = p.durationAtLeast(m, "breaker.probe_max", 30*time.Second, 10*time.Millisecond, "breaker.probe", l.ProbeInterval)
}

// durationAtLeast parses a duration of up to 24 hours that must be at least floor.
func (p *fileParser) durationAtLeast(
	m *node, keyPath string, fallback, low time.Duration, lower string, floor time.Duration,
) time.Duration {
	n := m.get(lastSegment(keyPath))
	d := p.duration(n, keyPath, max(fallback, floor), low, 24*time.Hour)
	if d < floor {
		p.add(n.pos, fmt.Sprintf("%s (%s) is less than %s (%s)", keyPath, d, lower, floor), "increase "+keyPath+" or decrease "+lower)
	}
	return d
}

func (p *fileParser) compensationHold(n *node) {
	const keyPath = "compensation_hold"
	defaults := saga.HoldPolicy{}.OrDefault()
	m := p.fields(n, keyPath, "count", "window", "percent")
	p.spec.Rules.Hold = saga.HoldPolicy{
		Count:   p.integer(m.get("count"), keyPath+".count", defaults.Count, 1_000_000),
		Window:  p.duration(m.get("window"), keyPath+".window", defaults.Window, time.Second, 24*time.Hour),
		Percent: p.integer(m.get("percent"), keyPath+".percent", defaults.Percent, 100),
	}
}

func (p *fileParser) retry(n *node) {
	r := &p.spec.Rules
	m := p.fields(n, "retry", "max_attempts", "max_elapsed", "base", "max", "retry_after")
	r.MaxAttempts = p.integer(m.get("max_attempts"), "retry.max_attempts", 4, 100)
	r.MaxElapsed = p.duration(m.get("max_elapsed"), "retry.max_elapsed", 24*time.Hour, time.Second, 90*24*time.Hour)
	r.BackoffBase = p.duration(m.get("base"), "retry.base", 2*time.Second, time.Millisecond, time.Hour)
	r.BackoffMax = p.durationAtLeast(m, "retry.max", 5*time.Minute, time.Millisecond, "retry.base", r.BackoffBase)
	after := p.fields(m.get("retry_after"), "retry.retry_after", "header", "body", "format", "fallback", "cap")
	p.spec.RetryAfter = RetryAfter{
		Header: "Retry-After",
		Body:   p.path(after.get("body"), "retry.retry_after.body"),
		Format: choice(p.reader, after.get("format"), "retry.retry_after.format", WaitAuto, WaitSeconds,
			WaitMilliseconds, WaitUnix, WaitUnixMillis, WaitHTTPDate, WaitISO8601),
		Fallback: p.duration(after.get("fallback"), "retry.retry_after.fallback", 0, 0, 24*time.Hour),
		Cap:      p.duration(after.get("cap"), "retry.retry_after.cap", 10*time.Minute, time.Millisecond, 24*time.Hour),
	}
	if n := after.get("header"); n != nil {
		if name, ok := p.text(n, "retry.retry_after.header"); ok {
			if !validHeaderName(name) {
				p.add(n.pos, fmt.Sprintf("retry.retry_after.header %q is not a valid header name", truncate(name)), "example: Retry-After")
			}
			p.spec.RetryAfter.Header = name
		}
	}
}

func (p *fileParser) idempotent(root *node) {
	r := &p.spec.Rules
	n := root.get("idempotent")
	suggestion, hasLookup := "set idempotent: true if it honors Idempotency-Key, or add a lookup", root.get("lookup") != nil
	if p.spec.Handler {
		suggestion, hasLookup = "set idempotent: true if the handler deduplicates by key, or implement Find and set find: true", r.Lookup
	}
	policy := p.keyPolicy(n, "idempotent")
	r.Idempotency = policy.Idempotency
	r.Window = policy.Window
	if n == nil && !hasLookup {
		p.warn(root.pos, "a lost response requires operator action: the destination is not idempotent and has no lookup",
			suggestion+"; to accept this, set idempotent: false")
	}
	// The default needs no warning: an in-doubt call is never resent blindly after the window.
	if r.Window > 0 && r.MaxElapsed > r.Window && root.get("retry").get("max_elapsed") != nil {
		p.warn(n.pos, fmt.Sprintf("retry.max_elapsed of %s is longer than the idempotency window of %s", r.MaxElapsed, r.Window),
			"set retry.max_elapsed to the window or less")
	}
}

// keyPolicy parses the value of idempotent or undo.idempotent.
func (p *fileParser) keyPolicy(n *node, keyPath string) saga.KeyPolicy {
	var policy saga.KeyPolicy
	switch {
	case n == nil:
	case n.kind == kindBool:
		if n.text == "true" {
			policy.Idempotency = saga.Idempotent
		}
	case n.kind == kindMap && len(n.pairs) > 0:
		policy.Idempotency = saga.Idempotent
		m := p.fields(n, keyPath, "same_response", "window")
		if p.boolean(m.get("same_response"), keyPath+".same_response") {
			policy.Idempotency = saga.SameResponse
		}
		policy.Window = p.duration(m.get("window"), keyPath+".window", 0, time.Second, 365*24*time.Hour)
	default:
		p.add(n.pos, fmt.Sprintf("%s cannot be %s", keyPath, describe(n)), "allowed: true, false, { same_response: true }, { window: 24h }")
	}
	return policy
}

func (p *fileParser) warn(pos Pos, message, suggestion string) {
	p.spec.Warnings = append(p.spec.Warnings, Problem{p.spec.File, pos.Line, pos.Column, message, suggestion})
}

// after collects the upstream destinations. It must run after all conditions and placeholders have
// been parsed.
func (p *fileParser) after(root *node) {
	p.spec.after = p.names(root.get("after"), "after", nameLike("inventory"))
	for _, list := range [][]named{p.spec.after, p.spec.from} {
		for _, n := range list {
			if n.name == p.spec.Name {
				p.add(n.pos, fmt.Sprintf("%s cannot depend on itself", n.name), "remove it")
			}
			if !slices.Contains(p.spec.Rules.After, n.name) {
				p.spec.Rules.After = append(p.spec.Rules.After, n.name)
			}
		}
	}
}

// routes parses either form of a file: a routes list, or request.url with a top-level undo and
// optional when.
func (p *fileParser) routes(root *node) {
	common := p.headers(root.get("headers"), nil, scope{keyPath: "headers", variables: commonVariables})
	request := p.fields(root.get("request"), "request", callKeys...)
	results := Call{Lookup: p.lookup(root.get("lookup"), "lookup", common)}
	if results.Lookup != nil {
		p.spec.Rules.Lookup, p.spec.Rules.ConsistencyDelay = true, results.Lookup.ConsistencyDelay
	}
	p.results(&results, root, "", common)
	list := root.get("routes")
	if list == nil {
		p.singleRoute(root, request, common, results)
		return
	}
	for _, key := range []string{"when", "undo"} {
		if n := root.get(key); n != nil {
			p.add(keyPos(root, key), "top-level "+key+" cannot be combined with routes", "move it into each route")
		}
	}
	if request.get("url") != nil {
		p.add(keyPos(request, "url"), "request.url cannot be combined with routes", "set url in each route")
	}
	if list.kind != kindList || len(list.items) == 0 {
		p.add(list.pos, "routes must be a list with at least one route", "example: - url: /path")
		return
	}
	shared := p.headers(request.get("headers"), common, scope{keyPath: "request.headers", variables: forwardVariables})
	for i, item := range list.items {
		p.spec.Routes = append(p.spec.Routes, p.route(item, i, request, common, shared, results))
	}
}

func (p *fileParser) singleRoute(root, request *node, common []Header, results Call) {
	p.spec.Single = true
	requestNode := root.get("request")
	if requestNode == nil {
		p.add(root.pos, "request is required", "add a request with a method and url, or add routes")
		return
	}
	if root.get("otherwise") != nil {
		p.add(keyPos(root, "otherwise"), "otherwise requires routes", "without routes, the step is skipped if its condition is false")
	}
	route := Route{Pos: requestNode.pos, When: p.condition(root.get("when"), scope{"when", forwardVariables})}
	route.Call = p.call(request, nil, "POST", common, scope{"request", forwardVariables})
	route.Call.inheritResults(results)
	p.checkResults(&route.Call, root.pos, "")
	route.Undo = p.undo(root.get("undo"), root.pos, "undo", common)
	p.spec.Routes = []Route{route}
}

func (p *fileParser) route(n *node, i int, request *node, common, shared []Header, results Call) Route {
	keyPath := fmt.Sprintf("routes[%d]", i)
	m := p.fields(n, keyPath, slices.Concat([]string{"when", "undo"}, callKeys, resultKeys)...)
	route := Route{Pos: n.pos}
	if when := m.get("when"); when != nil {
		route.When = p.condition(when, scope{keyPath + ".when", forwardVariables})
		p.invalidCondition = p.invalidCondition || route.When == nil
	}
	route.Call = p.call(m, request, "POST", shared, scope{keyPath, forwardVariables})
	route.Call.inheritResults(results)
	p.results(&route.Call, m, keyPath+".", common)
	p.checkResults(&route.Call, n.pos, keyPath+".")
	route.Undo = p.undo(m.get("undo"), n.pos, keyPath+".undo", common)
	return route
}

// unreachable reports routes that follow one without a condition, or with the same condition.
func (p *fileParser) unreachable() {
	if p.invalidCondition {
		return
	}
	routes := p.spec.Routes
	for i := 1; i < len(routes); i++ {
		for j := range i {
			if covers(routes[j].When, routes[i].When) {
				p.add(routes[i].Pos, fmt.Sprintf("routes[%d] is never reached: routes[%d] at line %d always matches first", i, j, routes[j].Pos.Line),
					"put the narrower condition first, or remove one")
				break
			}
		}
	}
}

// covers reports whether earlier is known to be true whenever later is.
func covers(earlier, later *expr.Expr) bool {
	return earlier == nil || later != nil && earlier.String() == later.String()
}

func (n *node) entries() []pair {
	if n == nil {
		return nil
	}
	return n.pairs
}

func keyPos(n *node, key string) Pos {
	for _, p := range n.pairs {
		if p.key == key {
			return p.pos
		}
	}
	return n.pos
}
