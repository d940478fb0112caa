package config

import (
	"fmt"
	"slices"
	"strings"
)

// revert parses a call's undo. The key is required because accidentally omitting an undo would be
// costly.
func (p *fileParser) revert(n *node, pos Pos, what string, common []Header) *Call {
	const how = "write revert: none, or revert with method and url"
	if n == nil {
		p.add(pos, what+" is missing: how is this call undone?", how)
		return nil
	}
	if n.kind == kindString && n.text == "none" {
		return nil
	}
	if n.kind != kindMap {
		p.add(n.pos, fmt.Sprintf("%s cannot be %s", what, shape(n)), how)
		return nil
	}
	m := p.fields(n, what, slices.Concat([]string{"extract", "lookup", "tombstones"}, callKeys, answerKeys)...)
	p.need(m, n.pos, what, "method", "url")
	extract := p.extract(m.get("extract"), what+".extract")
	in := func(key string) scope {
		return scope{what: what + "." + key, sources: revertSources, extract: extract, unclear: extract == nil}
	}
	c := &Call{Method: p.method(m.get("method"), what+".method", "DELETE")}
	p.readsReply = nil
	if m.get("url") != nil {
		c.URL = p.url(m.get("url"), in("url"))
	}
	p.query(m.get("query"), &c.URL, in("query"))
	c.Headers = p.headers(m.get("headers"), common, in("headers"))
	c.ContentType = p.contentType(m.get("content_type"), c.Headers, what+".content_type")
	c.Body = p.body(m.get("body"), c.Method, in("body"))
	c.ReadsReply = p.readsReply
	if c.Tombstones = p.boolean(m.get("tombstones"), what+".tombstones"); c.Tombstones {
		p.needsNoReply(keyPos(m, "tombstones"), *c, what)
	}
	c.Lookup = p.lookup(m.get("lookup"), what+".lookup", common)
	c.Answer = p.answer(m, Answer{}, c.Lookup != nil, what)
	for _, entry := range m.get("extract").entries() {
		if ref := extract[entry.key]; ref != nil && !p.used[ref] {
			p.warn(entry.pos, fmt.Sprintf("%s.extract.%s is not used", what, entry.key), "remove it, or name it in url, headers or body")
		}
	}
	return c
}

func (p *fileParser) extract(n *node, what string) map[string]*Ref {
	out := map[string]*Ref{}
	if n == nil {
		return out
	}
	if n.kind != kindMap {
		p.add(n.pos, fmt.Sprintf("%s must be a mapping, not %s", what, n.kind), `write name: "response:$.id"`)
		return nil
	}
	for _, entry := range n.pairs {
		out[entry.key] = nil // defined but invalid
		switch {
		case !validName(entry.key):
			p.add(entry.pos, fmt.Sprintf("%s: %q is not a name", what, clip(entry.key)), "letters, digits, - and _, starting with a letter")
			continue
		case slices.Contains(metaNames, entry.key):
			p.add(entry.pos, fmt.Sprintf("%s: {%s} has a meaning of its own", what, entry.key), "choose another name")
			continue
		}
		text, ok := p.text(entry.val, what+"."+entry.key)
		if !ok {
			continue
		}
		if !strings.Contains(text, ":") {
			p.add(entry.val.pos, fmt.Sprintf("%s.%s names no source", what, entry.key), "write request:$.path, response:$.path or event:$.path")
			continue
		}
		if ref := p.ref(text, entry.val.pos, scope{what: what + "." + entry.key, sources: revertSources}); ref != nil {
			ref.Name = entry.key
			out[entry.key] = ref
		}
	}
	return out
}

// reverts checks that all routes agree on lookup and tombstones, because a step's rules do not
// depend on its route.
func (p *fileParser) reverts() {
	r := &p.spec.Rules
	var with *Route
	for i := range p.spec.Routes {
		route := &p.spec.Routes[i]
		if c := route.Revert; c != nil && with == nil && (c.Lookup != nil || c.Tombstones) {
			with = route
		}
	}
	if with == nil {
		return
	}
	r.Tombstones, r.UndoLookup = with.Revert.Tombstones, with.Revert.Lookup != nil
	for i := range p.spec.Routes {
		route := &p.spec.Routes[i]
		if route.Revert == nil && !r.Tombstones {
			continue
		}
		if route.Revert == nil || (route.Revert.Lookup != nil) != r.UndoLookup || route.Revert.Tombstones != r.Tombstones {
			p.add(route.Pos, "the reverts of the routes differ in lookup or tombstones", "write both in every revert, or in none")
			return
		}
		if l := route.Revert.Lookup; l != nil {
			r.UndoSettle = max(r.UndoSettle, l.Settle)
		}
	}
}

// needsNoReply rejects an undo by key that reads the response, because it runs when no response is
// available.
func (p *fileParser) needsNoReply(pos Pos, c Call, what string) {
	if len(c.ReadsReply) > 0 {
		p.add(pos, fmt.Sprintf("%s.tombstones: the undo reads {%s} of the reply, and is needed where there is none", what, c.ReadsReply[0].Name),
			"read request:, event: or {idempotencyKey} only")
	}
}
