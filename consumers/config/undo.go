package config

import (
	"fmt"
	"slices"
	"strings"
)

// undo parses a call's undo. The key is required because accidentally omitting an undo would be
// costly.
func (p *fileParser) undo(n *node, pos Pos, keyPath string, common []Header) *Call {
	const hint = "add an undo with a method and url, or set undo: none"
	if n == nil {
		p.add(pos, keyPath+" is required", hint)
		return nil
	}
	if n.kind == kindString && n.text == "none" {
		return nil
	}
	if n.kind != kindMap {
		p.add(n.pos, fmt.Sprintf("%s cannot be %s", keyPath, describe(n)), hint)
		return nil
	}
	m := p.fields(n, keyPath, slices.Concat([]string{"extract", "lookup", "by_key"}, callKeys, classificationKeys)...)
	p.requireKeys(m, n.pos, keyPath, "method", "url")
	extract := p.extract(m.get("extract"), keyPath+".extract")
	in := func(key string) scope {
		return scope{keyPath: keyPath + "." + key, sources: undoSources, extract: extract, unclear: extract == nil}
	}
	c := &Call{Method: p.method(m.get("method"), keyPath+".method", "DELETE")}
	p.readsResponse = nil
	if m.get("url") != nil {
		c.URL = p.url(m.get("url"), in("url"))
	}
	p.query(m.get("query"), &c.URL, in("query"))
	c.Headers = p.headers(m.get("headers"), common, in("headers"))
	c.ContentType = p.contentType(m.get("content_type"), c.Headers, keyPath+".content_type")
	c.Body = p.body(m.get("body"), c.Method, in("body"))
	c.ReadsResponse = p.readsResponse
	if c.ByKey = p.boolean(m.get("by_key"), keyPath+".by_key"); c.ByKey {
		p.checkUndoByKey(keyPos(m, "by_key"), *c, keyPath)
	}
	c.Lookup = p.lookup(m.get("lookup"), keyPath+".lookup", common)
	c.Classification = p.classification(m, Classification{}, c.Lookup != nil, keyPath)
	for _, entry := range m.get("extract").entries() {
		if ref := extract[entry.key]; ref != nil && !p.used[ref] {
			p.warn(entry.pos, fmt.Sprintf("%s.extract.%s is not used", keyPath, entry.key), "remove it, or reference it in url, headers or body")
		}
	}
	return c
}

func (p *fileParser) extract(n *node, keyPath string) map[string]*Ref {
	out := map[string]*Ref{}
	if n == nil {
		return out
	}
	if n.kind != kindMap {
		p.add(n.pos, fmt.Sprintf("%s must be a mapping, not %s", keyPath, n.kind), `example: name: "response:$.id"`)
		return nil
	}
	for _, entry := range n.pairs {
		out[entry.key] = nil // defined but invalid
		switch {
		case !validName(entry.key):
			p.add(entry.pos, fmt.Sprintf("%s: invalid name %q", keyPath, truncate(entry.key)),
				"use letters, digits, - and _, starting with a letter")
			continue
		case slices.Contains(metaNames, entry.key):
			p.add(entry.pos, fmt.Sprintf("%s: {%s} is a reserved placeholder", keyPath, entry.key), "choose another name")
			continue
		}
		text, ok := p.text(entry.val, keyPath+"."+entry.key)
		if !ok {
			continue
		}
		if !strings.Contains(text, ":") {
			p.add(entry.val.pos, fmt.Sprintf("%s.%s has no source prefix", keyPath, entry.key),
				"use request:$.path, response:$.path or event:$.path")
			continue
		}
		if ref := p.ref(text, entry.val.pos, scope{keyPath: keyPath + "." + entry.key, sources: undoSources}); ref != nil {
			ref.Name = entry.key
			out[entry.key] = ref
		}
	}
	return out
}

// checkUndos checks that all routes agree on lookup and by_key, because a step's rules do not
// depend on its route.
func (p *fileParser) checkUndos() {
	r := &p.spec.Rules
	var reference *Route
	for i := range p.spec.Routes {
		route := &p.spec.Routes[i]
		if c := route.Undo; c != nil && reference == nil && (c.Lookup != nil || c.ByKey) {
			reference = route
		}
	}
	if reference == nil {
		return
	}
	r.UndoByKey, r.UndoLookup = reference.Undo.ByKey, reference.Undo.Lookup != nil
	for i := range p.spec.Routes {
		route := &p.spec.Routes[i]
		if route.Undo == nil && !r.UndoByKey {
			continue
		}
		if route.Undo == nil || (route.Undo.Lookup != nil) != r.UndoLookup || route.Undo.ByKey != r.UndoByKey {
			p.add(route.Pos, "routes have inconsistent undo.lookup or undo.by_key settings", "set each in all routes or in none")
			return
		}
		if l := route.Undo.Lookup; l != nil {
			r.UndoConsistencyDelay = max(r.UndoConsistencyDelay, l.ConsistencyDelay)
		}
	}
}

// checkUndoByKey rejects an undo by key that reads the response, because it runs when no response
// is available.
func (p *fileParser) checkUndoByKey(pos Pos, c Call, keyPath string) {
	if len(c.ReadsResponse) > 0 {
		p.add(pos, fmt.Sprintf("%s.by_key: the undo must work without a response, but reads {%s} from it", keyPath, c.ReadsResponse[0].Name),
			"use only request:, event: or {idempotencyKey}")
	}
}
