package config

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/destinations/expr"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/saga"
)

// Parse parses one destination file, using name in messages. The error is a *Problems that lists
// every problem in the file. Use CheckSet to find problems that span files.
func Parse(name string, data []byte) (*Spec, error) {
	s, problems := parse(name, data)
	if err := yamlfile.AsError(problems); err != nil {
		return nil, err
	}
	return s, nil
}

// ParseStored is like Parse, for a registered version of a file. It tolerates the misplaced secrets and the
// lookalikes of YAML's syntax that Parse refuses but that a database may hold, because steps still need that version.
func ParseStored(name string, data []byte) (*Spec, error) {
	p := newFileParser(name, data)
	p.isStored = true
	p.AllowLookalikes = true
	s, problems := p.run()
	if err := yamlfile.AsError(problems); err != nil {
		return nil, err
	}
	return s, nil
}

// NameIn returns the destination that a file names, even if the rest of it is invalid, or "".
func NameIn(data []byte) string {
	s, _ := parse("", data)
	if s.Name != "" {
		return s.Name
	}
	// A syntax error hides the whole document, but the line with the name may be valid on its own.
	for line := range bytes.Lines(data) {
		if bytes.HasPrefix(line, []byte("destination:")) {
			s, _ = parse("", line)
			return s.Name
		}
	}
	return ""
}

// parse returns a possibly incomplete Spec along with its problems, so that a whole directory can
// be checked in one pass.
func parse(name string, data []byte) (*Spec, []yamlfile.Problem) {
	return newFileParser(name, data).run()
}

func newFileParser(name string, data []byte) *fileParser {
	return &fileParser{
		Reader: newReader(name),
		spec:   &Spec{File: name, Source: slices.Clone(data), Hash: hashOf(data)},
	}
}

func (p *fileParser) run() (*Spec, []yamlfile.Problem) {
	if root := p.Parse(p.spec.Source); root != nil {
		p.document(root)
	}
	p.spec.Rules.Conditional = p.spec.maySkip()
	p.spec.Rules.ConditionsRead = p.spec.readByConditions()
	if p.spec.Rules.IsOwed() {
		p.spec.Rules.AfterUnread = p.spec.unreadByRequests()
	}
	return p.spec, p.Problems
}

// newReader returns the reader of a destination file.
func newReader(name string) *yamlfile.Reader {
	return &yamlfile.Reader{File: name, Subject: "destination", Hint: "add destination: NAME", Sensitive: holdsCredentials}
}

func holdsCredentials(keyPath string) bool {
	return strings.HasPrefix(keyPath, "auth") || keyPath == "tls"
}

type fileParser struct {
	*yamlfile.Reader
	spec *Spec
	// expressions counts the expressions compiled so far.
	expressions int
	// invalidCondition is set if a condition failed to parse, which makes route reachability unknown.
	invalidCondition bool
	// isStored is set for a registered version. See ParseStored.
	isStored bool
}

var topLevelKeys = []string{
	"destination", "aggregate", "on", "after", "delay", "base_url", "auth", "headers", "request", "when", "undo",
	"routes", "otherwise", "idempotent", "timeout", "concurrency", "rate_limit", "breaker", "retry",
	"on_rejected",
	"result", "poll", "callback", "pending_timeout", "on_timeout", "abort", "lookup", "redact",
	"pivot", "compensation_hold", "renamed_from", "distinct_from", "labels",
	"handler", "input", "find",
	"tls", "proxy",
}

func (p *fileParser) document(root *yamlfile.Node) {
	p.Fields(root, "", topLevelKeys...)
	p.spec.keys = map[string]yamlfile.Pos{}
	for _, entry := range root.Entries() {
		p.spec.keys[entry.Key] = entry.Pos
	}
	p.identity(root)
	p.renames(root)
	p.labels(root.Get("labels"))
	if root.Get("handler") != nil {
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
	p.warnOfLostResponses(root)
	p.pendingTimeout(root)
	p.after(root)
	p.unreachable()
}

// connection parses base_url, auth, tls and proxy.
func (p *fileParser) connection(root *yamlfile.Node) {
	p.spec.BaseURL = p.baseURL(root)
	p.spec.Auth = p.auth(root.Get("auth"))
	if u, reason := checkBaseURL(p.spec.BaseURL.text); reason == "" && p.spec.Auth.Kind != AuthNone && checkTLS(u) != "" {
		p.Add(yamlfile.KeyPos(root, "base_url"), "base_url "+checkTLS(u), "single-label hostnames, such as cluster services, count as private")
	}
	p.spec.TLS = p.tls(root)
	p.spec.Proxy = p.proxy(root.Get("proxy"))
}

func (p *fileParser) identity(root *yamlfile.Node) {
	p.spec.Name = p.name(root, "destination", nameLike("billing"))
	if root.Get("destination") == nil {
		p.Add(root.Pos, "destination is required", "add destination: NAME")
	}
	p.spec.Aggregate = p.name(root, "aggregate", aggregates)
	on := p.names(root.Get("on"), "on", eventTypes)
	if root.Get("on") == nil || root.Get("on").Kind == yamlfile.List && len(root.Get("on").Items) == 0 {
		p.Add(root.Pos, "on must list at least one event type", "example: on: OrderCreated")
	}
	for _, eventType := range on {
		p.spec.EventTypes = append(p.spec.EventTypes, eventType.name)
	}
}

// name parses a key whose value is a single name. It returns "" if there is none.
func (p *fileParser) name(root *yamlfile.Node, key string, rule nameRule) string {
	found := p.names(root.Get(key), key, rule)
	if len(found) == 0 {
		return ""
	}
	if root.Get(key).Kind == yamlfile.List {
		p.Add(found[min(1, len(found)-1)].pos, key+" must be a single name", "use one file per destination")
	}
	return found[0].name
}

// rules parses the keys that control a step's scheduling and retries, and whether its saga is
// compensated.
func (p *fileParser) rules(root *yamlfile.Node) {
	r := &p.spec.Rules
	p.spec.Timeout = p.Duration(root.Get("timeout"), "timeout", 30*time.Second, 10*time.Millisecond, 10*time.Minute)
	onRejected := yamlfile.Choice(p.Reader, root.Get("on_rejected"), "on_rejected", "compensate", "park", "ignore")
	r.ParkRejections = onRejected == "park"
	r.IgnoreRejections = onRejected == "ignore"
	p.spec.Otherwise = map[string]saga.Outcome{
		"park": saga.OutcomeParked, "skip": saga.OutcomeSkipped, "reject": saga.OutcomeRejected,
	}[yamlfile.Choice(p.Reader, root.Get("otherwise"), "otherwise", "park", "skip", "reject")]
	r.Delay = p.delay(root.Get("delay"))
	p.pivot(root.Get("pivot"))
	p.limits(root)
	p.retry(root.Get("retry"))
	p.idempotent(root)
	p.compensationHold(root.Get("compensation_hold"))
}

// pivot parses the pivot key: a boolean or "event".
func (p *fileParser) pivot(n *yamlfile.Node) {
	r := &p.spec.Rules
	switch {
	case n == nil:
	case n.Kind == yamlfile.Bool:
		r.Pivot = n.Text == "true"
	case n.Kind == yamlfile.String && n.Text == "event":
		r.Pivot = true
		r.PivotEvent = true
	default:
		p.Add(n.Pos, "pivot cannot be "+yamlfile.Describe(n), "allowed: true, false, event")
	}
}

func (p *fileParser) limits(root *yamlfile.Node) {
	l := &p.spec.Limits
	l.Concurrency = p.Integer(root.Get("concurrency"), "concurrency", 16, 10_000)
	if n := root.Get("rate_limit"); n != nil {
		m := p.Fields(n, "rate_limit", "per_second", "burst")
		p.requireKeys(m, n.Pos, "rate_limit", "per_second")
		l.RateInterval = p.interval(m.Get("per_second"), "rate_limit.per_second")
		l.RateBurst = p.Integer(m.Get("burst"), "rate_limit.burst", 1, 100_000)
	}
	m := p.Fields(root.Get("breaker"), "breaker", "after", "probe", "probe_max")
	l.BreakerThreshold = p.Integer(m.Get("after"), "breaker.after", 3, 1000)
	l.ProbeInterval = p.Duration(m.Get("probe"), "breaker.probe", time.Second, 10*time.Millisecond, time.Hour)
	l.ProbeMax = p.durationAtLeast(m, "breaker.probe_max", 30*time.Second, 10*time.Millisecond, "breaker.probe", l.ProbeInterval)
}

// durationAtLeast parses a duration of up to 24 hours that must be at least floor.
func (p *fileParser) durationAtLeast(
	m *yamlfile.Node, keyPath string, fallback, low time.Duration, lower string, floor time.Duration,
) time.Duration {
	n := m.Get(yamlfile.LastSegment(keyPath))
	d := p.Duration(n, keyPath, max(fallback, floor), low, 24*time.Hour)
	if d < floor {
		p.Add(n.Pos, fmt.Sprintf("%s (%s) is less than %s (%s)", keyPath, d, lower, floor), "increase "+keyPath+" or decrease "+lower)
	}
	return d
}

func (p *fileParser) compensationHold(n *yamlfile.Node) {
	const keyPath = "compensation_hold"
	defaults := saga.HoldPolicy{}.OrDefault()
	m := p.Fields(n, keyPath, "count")
	p.spec.Rules.Hold.Count = p.Integer(m.Get("count"), keyPath+".count", defaults.Count, 1_000_000)
}

func (p *fileParser) retry(n *yamlfile.Node) {
	r := &p.spec.Rules
	m := p.Fields(n, "retry", "max_attempts", "max_elapsed", "base", "max", "retry_after")
	// Nine attempts outlast several minutes of errors, so that the status names the trouble before
	// an order parks. A cancel may wait for as long. Twice as many attempts would take an hour.
	r.MaxAttempts = p.Integer(m.Get("max_attempts"), "retry.max_attempts", 9, 100)
	r.MaxElapsed = p.Duration(m.Get("max_elapsed"), "retry.max_elapsed", 24*time.Hour, time.Second, 90*24*time.Hour)
	r.BackoffBase = p.Duration(m.Get("base"), "retry.base", 2*time.Second, time.Millisecond, time.Hour)
	r.BackoffMax = p.durationAtLeast(m, "retry.max", 5*time.Minute, time.Millisecond, "retry.base", r.BackoffBase)
	after := p.Fields(m.Get("retry_after"), "retry.retry_after", "header", "body", "format", "fallback", "cap")
	p.spec.RetryAfter = RetryAfter{
		Header: "Retry-After",
		Body:   p.path(after.Get("body"), "retry.retry_after.body"),
		Format: yamlfile.Choice(p.Reader, after.Get("format"), "retry.retry_after.format", WaitAuto, WaitSeconds,
			WaitMilliseconds, WaitUnix, WaitUnixMillis, WaitHTTPDate, WaitISO8601),
		Fallback: p.Duration(after.Get("fallback"), "retry.retry_after.fallback", 0, 0, 24*time.Hour),
		Cap:      p.Duration(after.Get("cap"), "retry.retry_after.cap", 10*time.Minute, time.Millisecond, 24*time.Hour),
	}
	if n := after.Get("header"); n != nil {
		if name, ok := p.Text(n, "retry.retry_after.header"); ok {
			if !validHeaderName(name) {
				p.Add(n.Pos, fmt.Sprintf("retry.retry_after.header %q is not a valid header name", yamlfile.Truncate(name)), "example: Retry-After")
			}
			p.spec.RetryAfter.Header = name
		}
	}
}

func (p *fileParser) idempotent(root *yamlfile.Node) {
	r := &p.spec.Rules
	n := root.Get("idempotent")
	policy := p.keyPolicy(n, "idempotent")
	r.Idempotency = policy.Idempotency
	r.Window = policy.Window
	r.KeysAcrossCredentials = policy.AcrossCredentials
	// The default needs no warning: an in-doubt call is never resent blindly after the window.
	if r.Window > 0 && r.MaxElapsed > r.Window && root.Get("retry").Get("max_elapsed") != nil {
		p.warn(n.Pos, fmt.Sprintf("retry.max_elapsed of %s is longer than the idempotency window of %s", r.MaxElapsed, r.Window),
			"set retry.max_elapsed to the window or less")
	}
}

// warnOfLostResponses warns if a lost response would park the step, unless the file accepts that. It needs the undo
// rules, because a saga goes on without the result of a notice.
func (p *fileParser) warnOfLostResponses(root *yamlfile.Node) {
	suggestion := "set idempotent: true if it honors Idempotency-Key or another header that you set to {{ key }}, or add a lookup"
	hasLookup := root.Get("lookup") != nil
	if p.spec.Handler {
		suggestion = "set idempotent: true if the handler deduplicates by key, or implement Find and set find: true"
		hasLookup = p.spec.Rules.Lookup
	}
	if root.Get("idempotent") != nil || hasLookup || p.spec.Rules.IsNotice() {
		return
	}
	p.warn(root.Pos, "a lost response requires operator action: the destination is not idempotent and has no lookup",
		suggestion+"; to accept this, set idempotent: false")
}

// keyPolicy parses the value of idempotent or undo.idempotent.
func (p *fileParser) keyPolicy(n *yamlfile.Node, keyPath string) saga.KeyPolicy {
	var policy saga.KeyPolicy
	switch {
	case n == nil:
	case n.Kind == yamlfile.Bool:
		if n.Text == "true" {
			policy.Idempotency = saga.Idempotent
		}
	case n.Kind == yamlfile.Map && len(n.Pairs) > 0:
		policy.Idempotency = saga.Idempotent
		m := p.Fields(n, keyPath, "same_response", "window", "across_credentials")
		if p.Boolean(m.Get("same_response"), keyPath+".same_response") {
			policy.Idempotency = saga.SameResponse
		}
		policy.Window = p.DurationOrForever(m.Get("window"), keyPath+".window", saga.Forever, time.Second, 365*24*time.Hour)
		policy.AcrossCredentials = p.Boolean(m.Get("across_credentials"), keyPath+".across_credentials")
	default:
		p.Add(n.Pos, fmt.Sprintf("%s cannot be %s", keyPath, yamlfile.Describe(n)),
			"allowed: true, false, { same_response: true }, { window: 6h }, { window: forever }")
	}
	return policy
}

func (p *fileParser) warn(pos yamlfile.Pos, message, suggestion string) {
	p.spec.Warnings = append(p.spec.Warnings, yamlfile.ProblemAt(p.spec.File, pos, message, suggestion))
}

// after collects the upstream destinations. It must run after all conditions and placeholders have
// been parsed.
func (p *fileParser) after(root *yamlfile.Node) {
	p.spec.after = p.names(root.Get("after"), "after", nameLike("inventory"))
	for _, list := range [][]named{p.spec.after, p.spec.from} {
		for _, n := range list {
			if n.name == p.spec.Name {
				p.Add(n.pos, fmt.Sprintf("%s cannot depend on itself", n.name), "remove it")
			}
			if !slices.Contains(p.spec.Rules.After, n.name) {
				p.spec.Rules.After = append(p.spec.Rules.After, n.name)
			}
		}
	}
}

// routes parses either form of a file: a routes list, or request.url with a top-level undo and
// optional when.
func (p *fileParser) routes(root *yamlfile.Node) {
	common := p.headers(root.Get("headers"), nil, scope{keyPath: "headers", variables: commonVariables})
	request := p.Fields(root.Get("request"), "request", callKeys...)
	results := Call{Lookup: p.lookup(root.Get("lookup"), "lookup", common)}
	if results.Lookup != nil {
		p.spec.Rules.Lookup = true
		p.spec.Rules.ConsistencyDelay = results.Lookup.ConsistencyDelay
	}
	p.results(&results, root, "", common)
	p.abort(&results, root, "", common)
	defer p.checkAborts(results.Abort) // it needs the routes of either form
	list := root.Get("routes")
	if list == nil {
		p.singleRoute(root, request, common, results)
		return
	}
	for _, key := range []string{"when", "undo"} {
		if n := root.Get(key); n != nil {
			p.Add(yamlfile.KeyPos(root, key), "top-level "+key+" cannot be combined with routes", "move it into each route")
		}
	}
	if request.Get("url") != nil {
		p.Add(yamlfile.KeyPos(request, "url"), "request.url cannot be combined with routes", "set url in each route")
	}
	if list.Kind != yamlfile.List || len(list.Items) == 0 {
		p.Add(list.Pos, "routes must be a list with at least one route", "example: - url: /path")
		return
	}
	shared := p.headers(request.Get("headers"), common, scope{keyPath: "request.headers", variables: forwardVariables})
	for i, item := range list.Items {
		p.spec.Routes = append(p.spec.Routes, p.route(item, i, request, common, shared, results))
	}
}

func (p *fileParser) singleRoute(root, request *yamlfile.Node, common []Header, results Call) {
	p.spec.Single = true
	requestNode := root.Get("request")
	if requestNode == nil {
		p.Add(root.Pos, "request is required", "add a request with a method and url, or add routes")
		return
	}
	if root.Get("otherwise") != nil {
		p.Add(yamlfile.KeyPos(root, "otherwise"), "otherwise requires routes", "without routes, the step is skipped if its condition is false")
	}
	route := Route{Pos: requestNode.Pos, When: p.condition(root.Get("when"), scope{"when", forwardVariables})}
	route.Call = p.call(request, nil, "POST", common, scope{"request", forwardVariables})
	route.Call.inheritResults(results)
	p.checkResults(&route.Call, root.Pos, "")
	route.Undo = p.undo(root.Get("undo"), root.Pos, "undo", common)
	p.spec.Routes = []Route{route}
}

func (p *fileParser) route(n *yamlfile.Node, i int, request *yamlfile.Node, common, shared []Header, results Call) Route {
	keyPath := fmt.Sprintf("routes[%d]", i)
	m := p.Fields(n, keyPath, slices.Concat([]string{"when", "undo", "abort"}, callKeys, resultKeys)...)
	route := Route{Pos: n.Pos}
	if when := m.Get("when"); when != nil {
		route.When = p.condition(when, scope{keyPath + ".when", forwardVariables})
		p.invalidCondition = p.invalidCondition || route.When == nil
	}
	route.Call = p.call(m, request, "POST", shared, scope{keyPath, forwardVariables})
	route.Call.inheritResults(results)
	p.results(&route.Call, m, keyPath+".", common)
	p.abort(&route.Call, m, keyPath+".", common)
	p.checkResults(&route.Call, n.Pos, keyPath+".")
	route.Undo = p.undo(m.Get("undo"), n.Pos, keyPath+".undo", common)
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
				p.Add(routes[i].Pos, fmt.Sprintf("routes[%d] is never reached: routes[%d] at line %d always matches first", i, j, routes[j].Pos.Line),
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
