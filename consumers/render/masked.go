package render

import (
	"bytes"
	"errors"
	"hash/fnv"
	"slices"
	"strconv"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/expr"
	"github.com/ebbline/ebb/internal/jsondoc"
)

// DoMasked is Do for an event that the caller may not read. It ignores in.Event and uses only what
// sent, the masked request that sentBy rendered, reveals about the event. A placeholder that needs
// more is rendered as a stand-in that depends on its expression, so the result can be compared but
// not sent.
//
// hidden is the path of a value that a condition needs and that sent does not reveal. If it is not
// empty, the route is unknown.
func DoMasked(s, sentBy *config.Spec, sent Request, in Input) (out Rendered, hidden string) {
	if sent.Route >= len(sentBy.Routes) {
		return parked("the stored request has an unknown route"), ""
	}
	in.Event = nil
	r := Scope{Destination: s.Name, Input: in}.renderer()
	r.masked = &maskedEvent{root: jsondoc.Node{Kind: jsondoc.Object, Invalid: true}}
	r.event = &r.masked.root
	if template, body := sentBy.Routes[sent.Route].Call.Body, jsondoc.Parse(sent.Body); template != nil {
		r.masked.learn(*template, body)
	}
	out = r.route(s, func(when *expr.Expr) (bool, error) {
		// The route that was taken reveals the results of the conditions up to it.
		same := func(r config.Route) bool { return r.When != nil && r.When.String() == when.String() }
		if i := slices.IndexFunc(sentBy.Routes[:sent.Route+1], same); i >= 0 {
			return i == sent.Route, nil
		}
		matches, err := r.Test(when)
		if r.masked.hides(when, err) {
			hidden = r.masked.missing(when)
		}
		return matches, err
	})
	return out, hidden
}

// maskedEvent holds the part of an event that a masked request reveals. To expressions it looks like
// a truncated document, so reading anything else is an error.
type maskedEvent struct{ root jsondoc.Node }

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

// standIn returns a number, which is valid in every placeholder.
func (*maskedEvent) standIn(e *expr.Expr) string {
	text := e.String()
	if read, ok := e.Path(); ok && !read.Optional {
		text = read.String()
	}
	sum := fnv.New64a()
	sum.Write([]byte(text))
	return strconv.FormatUint(sum.Sum64(), 10)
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
