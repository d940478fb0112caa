package config

import (
	"slices"

	"github.com/theory/jsonpath"
	pathspec "github.com/theory/jsonpath/spec"

	"github.com/ebbline/ebb/internal/destinations/expr"
)

// WholeDocument selects everything in an event or a body.
var WholeDocument = pathOf(nil)

// Origins selects the data that may flow into the redacted fields of a destination's requests.
type Origins struct {
	// Event selects parts of the event.
	Event []Path
	// Bodies selects parts of requests and responses, by destination. It includes the destination's own,
	// which its undo and its queries can read.
	Bodies map[string][]Path
}

// RedactedOrigins returns the origins of the redacted fields. It reads only the templates, so it errs toward
// selecting too much: all that an expression reads, and all of the list that a $for repeats over. It cannot see
// what an API or a Go handler copies from one field to another.
func (s *Spec) RedactedOrigins() Origins {
	f := flow{destination: s.Name, redact: s.Redact, found: Origins{Bodies: map[string][]Path{}}}
	for _, route := range s.Routes {
		f.traceCall(&route.Call, nil)
		f.traceCall(route.Undo, []*Call{&route.Call})
	}
	return f.found
}

// Covers reports whether p may select the value at a singular path, or a value that contains it.
func (p Path) Covers(singular *jsonpath.Path) bool {
	patterns := []pattern{p.query.Query().Segments()}
	for _, segment := range singular.Query().Segments() {
		if slices.ContainsFunc(patterns, pattern.matched) {
			return true
		}
		name, isName := segment.Selectors()[0].(pathspec.Name)
		var next []pattern
		for _, rest := range patterns {
			next = append(next, rest.enter(Step{Name: string(name), IsIndex: !isName})...)
		}
		patterns = next
	}
	return slices.ContainsFunc(patterns, pattern.matched)
}

// pattern holds the segments of a path that have yet to match.
type pattern []*pathspec.Segment

func pathOf(p pattern) Path {
	query := jsonpath.New(pathspec.Query(true, p...))
	return Path{text: query.String(), query: query}
}

// matched reports whether the pattern selects the current value.
func (p pattern) matched() bool { return len(p) == 0 }

// enter returns the patterns that may apply to a member or item of the current value. It does not tell items
// apart, and assumes that filters match.
func (p pattern) enter(step Step) []pattern {
	var out []pattern
	if p[0].IsDescendant() {
		out = append(out, p)
	}
	if slices.ContainsFunc(p[0].Selectors(), func(s pathspec.Selector) bool { return maySelect(s, step) }) {
		out = append(out, p[1:])
	}
	return out
}

func maySelect(selector pathspec.Selector, step Step) bool {
	switch s := selector.(type) {
	case pathspec.Name:
		return !step.IsIndex && string(s) == step.Name
	case pathspec.Index, pathspec.SliceSelector:
		return step.IsIndex
	}
	return true
}

// lastName returns the last member name that the pattern requires. All that it selects lies in such a member.
func (p pattern) lastName() (pathspec.Name, bool) {
	for _, segment := range slices.Backward(p) {
		selectors := segment.Selectors()
		if name, ok := selectors[0].(pathspec.Name); ok && len(selectors) == 1 {
			return name, true
		}
	}
	return "", false
}

// flow traces redacted fields back through the templates to their origins.
type flow struct {
	destination string
	redact      Redact
	found       Origins
}

// place describes the surroundings of a template.
type place struct {
	requests []*Call      // the calls that the variable request may stand for
	loops    []*expr.Expr // the lists of the enclosing $for items
}

// traceCall traces a call, which may be nil, and its polls, lookups and aborts. earlier holds the calls whose
// requests it may read.
func (f *flow) traceCall(c *Call, earlier []*Call) {
	if c == nil {
		return
	}
	at := place{requests: earlier}
	for _, h := range c.Headers {
		if f.redact.HasHeader(h.Name) {
			f.traceValue(Value{Kind: ValueText, Text: h.Value}, nil, at)
		}
	}
	for _, path := range f.redact.Body {
		if c.Body != nil {
			f.traceValue(*c.Body, path.query.Query().Segments(), at)
		}
	}
	earlier = append(slices.Clip(earlier), c)
	for _, query := range []*Query{c.Poll, c.Lookup} {
		if query != nil {
			f.traceCall(&query.Call, earlier)
		}
	}
	if c.Abort != nil {
		f.traceCall(c.Abort.Call, earlier)
	}
}

// traceValue traces the parts of a body value that p selects.
func (f *flow) traceValue(v Value, p pattern, at place) {
	if v.For != nil {
		at.loops = append(slices.Clip(at.loops), v.For.List)
	}
	enter := func(child Value, step Step) {
		patterns := []pattern{p}
		if !p.matched() {
			patterns = p.enter(step)
		}
		for _, rest := range patterns {
			f.traceValue(child, rest, at)
		}
	}
	for _, item := range v.Items {
		enter(item, Step{IsIndex: true})
	}
	for _, field := range v.Fields {
		enter(field.Value, Step{Name: field.Name})
	}
	if whole := v.Text.Whole(); p.matched() || whole != nil && whole.MayBeCollection() {
		for _, e := range v.Text.appendExpressions(nil) {
			f.traceExpression(e, p, at)
		}
	}
}

// traceExpression traces the parts of an expression's result that p selects. A member that the expression
// does not build itself has the same name somewhere in a value that it reads.
func (f *flow) traceExpression(e *expr.Expr, p pattern, at place) {
	expressions := append(slices.Clip(at.loops), e)
	name, isNamed := p.lastName()
	isCopied := isNamed && !slices.ContainsFunc(expressions, func(e *expr.Expr) bool { return e.MayBuildMember(string(name)) })
	for _, e := range expressions {
		for _, read := range e.Paths() {
			source := patternOf(read.Steps)
			isWholeVariable := e.String() == read.Variable // as opposed to a computed member, such as event[name]
			if isCopied && (len(source) > 0 || isWholeVariable) {
				source = append(source, pathspec.Descendant(name))
			}
			f.traceVariable(read.Variable, source, at)
		}
	}
}

func (f *flow) traceVariable(variable string, p pattern, at place) {
	switch variable {
	case expr.Event:
		f.found.Event = append(f.found.Event, pathOf(p))
	case expr.From: // the parser requires a destination's name as the first step
		name, _ := p[0].Selectors()[0].(pathspec.Name)
		f.addBody(string(name), p[1:])
	case expr.Response, expr.Accepted:
		f.addBody(f.destination, p)
	case expr.Body:
		f.addBody(f.destination, nil)
	case expr.Request:
		f.addBody(f.destination, p)
		for i, c := range at.requests {
			if c.Body != nil {
				f.traceValue(*c.Body, p, place{requests: at.requests[:i]})
			}
		}
	}
}

func (f *flow) addBody(destination string, p pattern) {
	f.found.Bodies[destination] = append(f.found.Bodies[destination], pathOf(p))
}

func patternOf(steps []Step) pattern {
	var p pattern
	for _, step := range steps {
		if step.IsIndex {
			p = append(p, pathspec.Child(pathspec.Index(step.Index)))
		} else {
			p = append(p, pathspec.Child(pathspec.Name(step.Name)))
		}
	}
	return p
}
