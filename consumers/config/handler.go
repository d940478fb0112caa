package config

import (
	"cmp"
	"time"
)

// Methods of the stored requests of a Go handler. They cannot collide with HTTP methods.
const (
	MethodDo   = "Do"
	MethodUndo = "Undo"
)

// handler parses the rest of a file with "handler: go".
func (p *fileParser) handler(root *node) {
	s := p.spec
	choice(p.reader, root.get("handler"), "handler", "go")
	s.Handler, s.Single = true, true
	const httpOnly = "does not apply to a Go handler"
	p.forbid(root, httpOnly, "base_url", "auth", "tls", "proxy", "headers", "request", "routes", "otherwise", "lookup")
	p.forbid(root, httpOnly, "result", "poll", "callback", "pending_timeout")
	p.forbid(root.get("redact"), httpOnly, "headers")
	p.forbid(root.get("retry").get("retry_after"), httpOnly, "header", "body", "format", "fallback")
	p.find(root.get("find"))
	p.rules(root)
	p.handlerUndo(root.get("undo"))
	p.redact(root)

	route := Route{Pos: root.pos, Call: Call{Method: MethodDo}}
	route.When = p.condition(root.get("when"), scope{"when", forwardVariables})
	input := cmp.Or(root.get("input"), &node{kind: kindString, text: "{{ event }}", pos: root.pos})
	route.Call.Body = p.body(input, MethodDo, scope{keyPath: "input", variables: forwardVariables})
	route.Call.URL.Path = Template{Parts: []Part{{Literal: "/" + s.Name}}}
	s.Routes = []Route{route}
	p.after(root)
}

// handlerUndo parses the undo section of a Go handler, which describes or turns off its Undo method.
func (p *fileParser) handlerUndo(n *node) {
	if n == nil {
		return
	}
	if n.kind == kindString && n.text == "none" {
		p.spec.Rules.UndoNone = true
		return
	}
	if n.get("idempotent") == nil {
		p.add(n.pos, "an undo request does not apply to a Go handler", "set only undo.idempotent, or undo: none")
		return
	}
	idempotent := p.fields(n, "undo", "idempotent").get("idempotent")
	p.spec.Rules.UndoKeyPolicy = new(p.keyPolicy(idempotent, "undo.idempotent"))
}

// find parses the declaration that the handler implements Find: a boolean or a mapping.
func (p *fileParser) find(n *node) {
	var delay *node
	if n != nil && n.kind == kindMap {
		delay = p.fields(n, "find", "consistency_delay").get("consistency_delay")
	} else if !p.boolean(n, "find") {
		return
	}
	p.spec.Rules.Lookup = true
	p.spec.Rules.ConsistencyDelay = p.duration(delay, "find.consistency_delay", 30*time.Second, time.Second, 24*time.Hour)
}

// forbid reports each of the keys that the mapping contains.
func (p *fileParser) forbid(m *node, reason string, keys ...string) {
	for _, key := range keys {
		if m.get(key) != nil {
			p.add(keyPos(m, key), key+" "+reason, "remove it")
		}
	}
}
