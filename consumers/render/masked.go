package render

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/expr"
	"github.com/ebbline/ebb/internal/jsondoc"
)

// Masked returns the input for an event that the caller may not read. It drops Event and uses only
// what sent, the masked request that sentBy rendered, reveals about it. A placeholder that needs more
// is rendered as a stand-in that names its expression, so the result can be compared but not sent.
// sent.Route must be a route of sentBy.
func (in Input) Masked(sentBy *config.Spec, sent Request) Input {
	in.Event = nil
	in.masked = &maskedEvent{root: jsondoc.Node{Kind: jsondoc.Object, Invalid: true}, tried: sentBy.Routes[:sent.Route+1]}
	if template := sentBy.Routes[sent.Route].Call.Body; template != nil {
		in.masked.learn(*template, jsondoc.Parse(sent.Body))
	}
	return in
}

// maskedRoute is route for a masked input.
func (r *renderer) maskedRoute(s *config.Spec) Rendered {
	var hidden string
	out := r.route(s, func(when *expr.Expr) (bool, error) {
		same := func(r config.Route) bool { return r.When != nil && r.When.String() == when.String() }
		if i := slices.IndexFunc(r.masked.tried, same); i >= 0 {
			return i == len(r.masked.tried)-1, nil
		}
		matches, err := r.Test(when)
		if r.masked.hides(when, err) {
			hidden = r.masked.missing(when)
		}
		return matches, err
	})
	out.Hidden = hidden
	return out
}

// maskedEvent holds the part of an event that a masked request reveals. To expressions it looks like
// a truncated document, so reading anything else is an error.
type maskedEvent struct {
	root jsondoc.Node
	// tried holds the routes up to the one that was taken, whose conditions have known results.
	tried []config.Route
}

// learn records the event values that a body template has copied unchanged to n, which may be nil.
func (m *maskedEvent) learn(template config.Value, n *jsondoc.Node) {
	if n == nil {
		return
	}
	if e := template.Text.Whole(); e != nil && scalar(n) != Mask {
		if read, ok := e.Path(); ok && read.Variable == expr.Event {
			insert(&m.root, read.Steps, n)
		}
	}
	// Loops and omitted items would shift the indexes.
	if len(template.Items) == len(n.Items) && !slices.ContainsFunc(template.Items, func(v config.Value) bool { return v.For != nil }) {
		for i, item := range template.Items {
			m.learn(item, &n.Items[i])
		}
	}
	for _, field := range template.Fields {
		m.learn(field.Value, n.Member(field.Name))
	}
}

// insert puts a value at a path below n, creating incomplete objects and arrays on the way.
func insert(n *jsondoc.Node, steps []config.Step, value *jsondoc.Node) {
	const maxIndex = 1000
	for _, step := range steps {
		switch {
		case !n.Invalid || step.Index < 0 || step.Index > maxIndex:
			return
		case step.IsIndex:
			for n.Kind = jsondoc.Array; len(n.Items) <= step.Index; {
				n.Items = append(n.Items, jsondoc.Node{Invalid: true})
			}
		case n.Member(step.Name) == nil:
			n.Kind, n.Members = jsondoc.Object, append(n.Members, jsondoc.Member{Name: []byte(step.Name), Value: jsondoc.Node{Invalid: true}})
		}
		n = child(n, step)
	}
	*n = *value
}

// hides reports whether err is the result of reading a hidden value. m may be nil.
func (m *maskedEvent) hides(e *expr.Expr, err error) bool {
	return m != nil && errors.Is(err, expr.ErrUnavailable) && (e.Reads(expr.Event) || !e.Reads(expr.From))
}

// standIn returns text that contains Mask, so that an undo that reads it gets a stand-in too.
func (*maskedEvent) standIn(e *expr.Expr) string {
	text := e.String()
	if read, ok := e.Path(); ok && !read.Optional {
		text = read.String()
	}
	return Mask + "(" + strings.Join(strings.Fields(text), " ") + ")"
}

// missing returns the first path of the event that e reads and that is not fully revealed.
func (m *maskedEvent) missing(e *expr.Expr) string {
	for _, read := range e.Paths() {
		n := &m.root
		for _, step := range read.Steps {
			n = child(n, step)
		}
		if read.Variable == expr.Event && (n == nil || n.Invalid || bytes.Contains(n.Raw, []byte(Mask))) {
			return read.String()
		}
	}
	return "a redacted response"
}
