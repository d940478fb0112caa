package config

import (
	"cmp"
	"time"

	"github.com/ebbline/ebb/internal/yamlfile"
)

// Methods of the stored requests of a Go handler. They cannot collide with HTTP methods.
const (
	MethodDo   = "Do"
	MethodUndo = "Undo"
)

// handler parses the rest of a file with "handler: go".
func (p *fileParser) handler(root *yamlfile.Node) {
	s := p.spec
	yamlfile.Choice(p.Reader, root.Get("handler"), "handler", "go")
	s.Handler = true
	s.Single = true
	const httpOnly = "does not apply to a Go handler"
	p.forbid(root, httpOnly, "base_url", "auth", "tls", "proxy", "headers", "request", "routes", "otherwise", "lookup")
	p.forbid(root, httpOnly, "result", "poll", "callback", "pending_timeout", "on_timeout", "abort")
	p.forbid(root.Get("redact"), httpOnly, "headers")
	p.forbid(root.Get("retry").Get("retry_after"), httpOnly, "header", "body", "format", "fallback")
	p.find(root.Get("find"))
	p.rules(root)
	p.handlerUndo(root.Get("undo"))
	p.redact(root)

	route := Route{Pos: root.Pos, Call: Call{Method: MethodDo}}
	route.When = p.condition(root.Get("when"), scope{"when", forwardVariables})
	input := cmp.Or(root.Get("input"), &yamlfile.Node{Kind: yamlfile.String, Text: "{{ event }}", Pos: root.Pos})
	route.Call.Body = p.body(input, MethodDo, scope{keyPath: "input", variables: forwardVariables})
	route.Call.URL.Path = Template{Parts: []Part{{Literal: "/" + s.Name}}}
	s.Routes = []Route{route}
	p.after(root)
}

// handlerUndo parses the undo section of a Go handler, which describes or turns off its Undo method.
func (p *fileParser) handlerUndo(n *yamlfile.Node) {
	if n == nil {
		return
	}
	if n.Kind == yamlfile.String && n.Text == "none" {
		p.spec.Rules.UndoNone = true
		return
	}
	if n.Get("idempotent") == nil {
		p.Add(n.Pos, "an undo request does not apply to a Go handler", "set only undo.idempotent, or undo: none")
		return
	}
	idempotent := p.Fields(n, "undo", "idempotent").Get("idempotent")
	p.spec.Rules.UndoKeyPolicy = new(p.keyPolicy(idempotent, "undo.idempotent"))
}

// find parses the declaration that the handler implements Find: a boolean or a mapping.
func (p *fileParser) find(n *yamlfile.Node) {
	var delay *yamlfile.Node
	if n != nil && n.Kind == yamlfile.Map {
		delay = p.Fields(n, "find", "consistency_delay").Get("consistency_delay")
	} else if !p.Boolean(n, "find") {
		return
	}
	p.spec.Rules.Lookup = true
	p.spec.Rules.ConsistencyDelay = p.Duration(delay, "find.consistency_delay", 30*time.Second, time.Second, 24*time.Hour)
}

// forbid reports each of the keys that the mapping contains.
func (p *fileParser) forbid(m *yamlfile.Node, reason string, keys ...string) {
	for _, key := range keys {
		if m.Get(key) != nil {
			p.Add(yamlfile.KeyPos(m, key), key+" "+reason, "remove it")
		}
	}
}
