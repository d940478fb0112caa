package config

import (
	"fmt"
	"time"

	"github.com/ebbline/ebb/consumers/expr"
)

// LookupCall is a read-only call that determines whether an in-doubt call took effect.
type LookupCall struct {
	// Call is the lookup request. Its placeholders may refer to the original request.
	Call Call
	// ConsistencyDelay is how long a request may still take effect after its attempt's lease ends.
	// Until then, "not found" is inconclusive.
	ConsistencyDelay time.Duration
	// The conditions are evaluated against a 2xx response in this order. If none matches, the step
	// stays in doubt, except that a nil FoundWhen always matches. 404 and 410 mean not found.
	RejectedWhen *expr.Expr
	NotFoundWhen *expr.Expr
	PendingWhen  *expr.Expr
	FoundWhen    *expr.Expr
	// Map converts the lookup response into the forward call's response. If nil, the response is
	// used as is.
	Map *Value
}

// lookup parses a call's lookup.
func (p *fileParser) lookup(n *node, keyPath string, common []Header) *LookupCall {
	if n == nil {
		return nil
	}
	keys := []string{"method", "url", "query", "headers", "consistency_delay", "found_when", "rejected_when", "not_found_when", "pending_when"}
	if keyPath == "lookup" {
		keys = append(keys, "map") // undo responses are unused
	}
	m := p.fields(n, keyPath, keys...)
	if n.kind != kindMap {
		return nil
	}
	p.requireKeys(m, n.pos, keyPath, "url")
	in := func(key string) scope { return scope{keyPath: keyPath + "." + key, variables: requestVariables} }
	out := &LookupCall{ConsistencyDelay: p.duration(m.get("consistency_delay"), keyPath+".consistency_delay", 30*time.Second, 0, 24*time.Hour)}
	if out.ConsistencyDelay < time.Second {
		p.warn(keyPos(m, "consistency_delay"), fmt.Sprintf("%s.consistency_delay is %s: an in-flight request could be mistaken for a lost one",
			keyPath, out.ConsistencyDelay), "set it to at least the destination's maximum processing time")
	}
	out.Call.Method = p.method(m.get("method"), keyPath+".method", "GET")
	if method := out.Call.Method; method != "GET" {
		p.add(keyPos(m, "method"), fmt.Sprintf("%s.method cannot be %s: lookups must be read-only", keyPath, method),
			"use method: GET, or remove it")
	}
	if m.get("url") != nil {
		out.Call.URL = p.url(m.get("url"), in("url"))
	}
	out.Call.URL.Params = p.query(m.get("query"), in("query"))
	out.Call.Headers = p.headers(m.get("headers"), common, in("headers"))
	out.FoundWhen = p.conditionAt(m, keyPath, "found_when")
	out.RejectedWhen = p.conditionAt(m, keyPath, "rejected_when")
	out.NotFoundWhen = p.conditionAt(m, keyPath, "not_found_when")
	out.PendingWhen = p.conditionAt(m, keyPath, "pending_when")
	out.Map = p.responseMap(m.get("map"), keyPath+".map")
	return out
}

// conditionAt parses a condition on the lookup response. It returns nil if key is absent.
func (p *fileParser) conditionAt(m *node, keyPath, key string) *expr.Expr {
	if n := m.get(key); n != nil {
		return p.condition(n, scope{keyPath + "." + key, responseVariables})
	}
	return nil
}

// responseMap parses the template for LookupCall.Map. It returns nil if there is none.
func (p *fileParser) responseMap(n *node, keyPath string) *Value {
	if n == nil {
		return nil
	}
	v := p.value(n, scope{keyPath: keyPath, variables: responseVariables})
	return &v
}
