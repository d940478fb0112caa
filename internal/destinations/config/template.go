package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/expr"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

// Part is a piece of a template: literal text, or the expression of a {{ }} placeholder.
type Part struct {
	Literal string
	Expr    *expr.Expr
}

// Template is text with placeholders.
type Template struct {
	Parts []Part
}

// Whole returns the expression of a template that is exactly one placeholder, or nil.
func (t Template) Whole() *expr.Expr {
	if len(t.Parts) == 1 {
		return t.Parts[0].Expr
	}
	return nil
}

// Literal returns the text of a template without placeholders.
func (t Template) Literal() (string, bool) {
	switch {
	case len(t.Parts) == 0:
		return "", true
	case len(t.Parts) == 1 && t.Parts[0].Expr == nil:
		return t.Parts[0].Literal, true
	}
	return "", false
}

func (t Template) appendExpressions(out []*expr.Expr) []*expr.Expr {
	for _, part := range t.Parts {
		if part.Expr != nil {
			out = append(out, part.Expr)
		}
	}
	return out
}

// template parses text with placeholders. asJSON indicates that a placeholder that is the whole text
// may have any type.
func (p *fileParser) template(n *yamlfile.Node, in scope, asJSON bool) Template {
	var t Template
	for at := 0; at < len(n.Text); {
		literal, rest, found := strings.Cut(n.Text[at:], "{{")
		if i := strings.Index(literal, "${"); i >= 0 {
			p.Add(p.PosIn(n, at+i), in.keyPath+" holds a ${…} reference, which would be stored with each request",
				"references belong in base_url and auth")
			return Template{}
		}
		if literal != "" {
			t.Parts = append(t.Parts, Part{Literal: literal})
		}
		if !found {
			break
		}
		open := at + len(literal)
		length := placeholderLength(rest)
		if length < 0 {
			p.Add(p.PosIn(n, open), in.keyPath+" has {{ without }}", "check the quotes and braces, or write {{ '{{' }} for literal braces")
			return Template{}
		}
		at = open + len("{{") + length + len("}}")
		e := p.compile(n, open+len("{{"), at-len("}}"), in)
		switch whole := open == 0 && at == len(n.Text); {
		case e == nil:
			continue
		case e.IsOptional() && !whole:
			p.Add(p.PosIn(n, open), in.keyPath+": an optional cannot be part of a longer text", "add .orValue(default)")
		case !e.MayBeText() && (!whole || !asJSON):
			p.Add(p.PosIn(n, open), in.keyPath+": the value must be a string, number or boolean", "convert it with json(), string() or join()")
		}
		t.Parts = append(t.Parts, Part{Expr: e})
	}
	return t
}

// celString matches a CEL string literal at the start of a text.
var celString = regexp.MustCompile(`^(?s:[rR](?:""".*?"""|'''.*?'''|"[^"]*"|'[^']*')|` +
	`"""(?:\\.|[^\\])*?"""|'''(?:\\.|[^\\])*?'''|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*')`)

// placeholderLength returns the index of the first }} outside strings and map literals, or -1.
func placeholderLength(text string) int {
	depth := 0
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case depth == 0 && strings.HasPrefix(text[i:], "}}"):
			return i
		case c == '{':
			depth++
		case c == '}':
			depth = max(0, depth-1)
		case c == '"' || c == '\'':
			if i > 0 && (text[i-1] == 'r' || text[i-1] == 'R') {
				i--
			}
			literal := celString.FindString(text[i:])
			if literal == "" {
				return -1
			}
			i += len(literal) - 1
		}
	}
	return -1
}

// ValueKind is the kind of a body value.
type ValueKind uint8

// The kinds.
const (
	ValueRaw    ValueKind = iota + 1 // null, true, false or a number, as JSON text
	ValueText                        // a template
	ValueList                        // Items
	ValueObject                      // Fields
)

// Value is a body: a structure whose texts are templates.
type Value struct {
	Kind   ValueKind
	Raw    string
	Text   Template
	Items  []Value
	Fields []Field
	// For is set on a list item that repeats.
	For *Loop
}

// Loop is a "$for: Variable in List" key.
type Loop struct {
	Variable string
	List     *expr.Expr
}

// Field is one member of a body object; the order is the file's.
type Field struct {
	Name  string
	Value Value
	// Pos is the position of the key. It is not encoded, so that moving a line does not change the request.
	Pos yamlfile.Pos `json:"-"`
}

func (v Value) appendExpressions(out []*expr.Expr) []*expr.Expr {
	if v.For != nil {
		out = append(out, v.For.List)
	}
	for _, item := range v.Items {
		out = item.appendExpressions(out)
	}
	for _, field := range v.Fields {
		out = field.Value.appendExpressions(out)
	}
	return v.Text.appendExpressions(out)
}

const loopKey = "$for"

func (p *fileParser) value(n *yamlfile.Node, in scope) Value {
	switch n.Kind {
	case yamlfile.Null:
		return Value{Kind: ValueRaw, Raw: "null"}
	case yamlfile.Bool, yamlfile.Number:
		return Value{Kind: ValueRaw, Raw: n.Text}
	case yamlfile.List:
		v := Value{Kind: ValueList}
		for _, item := range n.Items {
			v.Items = append(v.Items, p.listItem(item, in))
		}
		return v
	case yamlfile.Map:
		v := Value{Kind: ValueObject}
		for _, pair := range n.Pairs {
			switch {
			case pair.Key == loopKey:
				p.Add(pair.Pos, loopKey+" in "+in.keyPath+" must be a key of a list item", `start the line with "- "`)
				return v
			case strings.Contains(pair.Key, "{{"):
				p.Add(pair.Pos, fmt.Sprintf("key %q in %s has a placeholder", yamlfile.Truncate(pair.Key), in.keyPath),
					"placeholders are allowed in values only")
			default:
				v.Fields = append(v.Fields, Field{Name: pair.Key, Value: p.value(pair.Value, in), Pos: pair.Pos})
			}
		}
		return v
	}
	return Value{Kind: ValueText, Text: p.template(n, in, true)}
}

var loopHeader = regexp.MustCompile(`^\s*(\S+)\s+in\s`)

// listItem parses a list item, which repeats if it has a $for key.
func (p *fileParser) listItem(n *yamlfile.Node, in scope) Value {
	header := n.Get(loopKey)
	if header == nil {
		return p.value(n, in)
	}
	match := loopHeader.FindStringSubmatch(header.Text)
	switch {
	case match == nil:
		p.Add(header.Pos, loopKey+" in "+in.keyPath+" must be NAME in LIST", "example: $for: line in event.lines")
		return Value{}
	case !expr.IsLoopVariable(match[1]) || slices.Contains(in.variables, match[1]):
		p.Add(header.Pos, fmt.Sprintf("%s in %s cannot use the name %q", loopKey, in.keyPath, yamlfile.Truncate(match[1])),
			"choose another, such as item")
		return Value{}
	case len(n.Pairs) == 1:
		p.Add(n.Pos, loopKey+" in "+in.keyPath+" has no keys to repeat", `for a list of scalars, write "{{ event.lines.map(l, l.sku) }}"`)
		return Value{}
	}
	list := p.compile(header, len(match[0]), len(header.Text), in)
	item := *n
	item.Pairs = slices.DeleteFunc(slices.Clone(n.Pairs), func(p yamlfile.Pair) bool { return p.Key == loopKey })
	v := p.value(&item, scope{in.keyPath, append(slices.Clip(in.variables), match[1])})
	if list != nil {
		v.For = &Loop{Variable: match[1], List: list}
		if !list.MayBeList() {
			p.Add(p.PosIn(header, len(match[0])), loopKey+" in "+in.keyPath+" requires a list", "example: $for: line in event.lines")
		}
	}
	return v
}
