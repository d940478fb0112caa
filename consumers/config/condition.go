package config

import (
	"encoding/json"
	"fmt"
	"math/big"
	"reflect"
	"slices"
	"strings"
)

// Op is a condition's operator.
type Op string

// The operators. The truth table in package render defines their results for absent, null and other
// kinds of values.
const (
	Eq       Op = "eq"
	Ne       Op = "ne"
	Gt       Op = "gt"
	Gte      Op = "gte"
	Lt       Op = "lt"
	Lte      Op = "lte"
	Contains Op = "contains"
	Exists   Op = "exists"
)

var ops = []string{"eq", "ne", "gt", "gte", "lt", "lte", "contains", "exists"}

// LiteralKind is the kind of a condition's value.
type LiteralKind uint8

// The kinds.
const (
	LiteralNull LiteralKind = iota
	LiteralBool
	LiteralNumber
	LiteralText
)

// Literal is the value that a condition compares with.
type Literal struct {
	Kind LiteralKind
	// Text is "true" or "false", the number as written, or the text.
	Text string
	// Number is the exact value for LiteralNumber.
	Number *big.Rat
}

// Condition is a test over the event or an earlier response. Exactly one of All, Any, Not and Op is
// set.
type Condition struct {
	All []Condition
	Any []Condition
	Not *Condition

	// From names the destination whose response is read; "" means the event, or the call's own
	// response if Response is set.
	From     string
	Response bool
	Path     Path
	Op       Op
	Value    Literal
}

// String describes a condition for messages. It has the text of the file, never a value of an
// event.
func (c Condition) String() string {
	switch {
	case c.All != nil:
		return fmt.Sprintf("all of %d conditions", len(c.All))
	case c.Any != nil:
		return fmt.Sprintf("any of %d conditions", len(c.Any))
	case c.Not != nil:
		return "not (" + c.Not.String() + ")"
	}
	subject := "event"
	switch {
	case c.Response:
		subject = "response"
	case c.From != "":
		subject = "from " + c.From
	}
	if c.Op == Exists {
		return fmt.Sprintf("%s %s exists", subject, c.Path)
	}
	value := c.Value.Text
	switch c.Value.Kind {
	case LiteralNull:
		value = "null"
	case LiteralText:
		value = fmt.Sprintf("%q", c.Value.Text)
	}
	return fmt.Sprintf("%s %s %s %s", subject, c.Path, c.Op, value)
}

// Paths lists the paths that the condition reads.
func (c *Condition) Paths() []Path {
	if c.Op != "" {
		return []Path{c.Path}
	}
	var out []Path
	for _, part := range slices.Concat(c.All, c.Any) {
		out = append(out, part.Paths()...)
	}
	if c.Not != nil {
		out = append(out, c.Not.Paths()...)
	}
	return out
}

// condition reads a condition over the event or earlier responses, or over the response to the call
// itself.
func (p *fileParser) condition(n *node, keyPath string, response bool) *Condition {
	if from := n.get("from"); from != nil && response {
		p.add(keyPos(n, "from"), keyPath+" reads the response to this call", "remove from")
	}
	m := p.fields(n, keyPath, "from", "path", "op", "value", "all", "any", "not")
	if n.kind != kindMap {
		return nil
	}
	var groups []string
	for _, key := range []string{"all", "any", "not"} {
		if m.get(key) != nil {
			groups = append(groups, key)
		}
	}
	if len(groups) == 0 {
		return p.leaf(m, keyPath, response)
	}
	if len(m.pairs) > 1 {
		p.add(n.pos, fmt.Sprintf("%s mixes %s with other keys", keyPath, groups[0]), "nest them under all or any")
		return nil
	}
	val := m.get(groups[0])
	if groups[0] == "not" {
		if inner := p.condition(val, keyPath+".not", response); inner != nil {
			return &Condition{Not: inner}
		}
		return nil
	}
	list := p.conditions(val, keyPath+"."+groups[0], response)
	if groups[0] == "all" {
		return &Condition{All: list}
	}
	return &Condition{Any: list}
}

func (p *fileParser) conditions(n *node, keyPath string, response bool) []Condition {
	if n.kind != kindList || len(n.items) == 0 {
		p.add(n.pos, keyPath+" must be a list of conditions", "write - { path: $.a, op: eq, value: b }")
		return nil
	}
	list := make([]Condition, 0, len(n.items))
	for i, item := range n.items {
		if c := p.condition(item, fmt.Sprintf("%s[%d]", keyPath, i), response); c != nil {
			list = append(list, *c)
		}
	}
	return list
}

func (p *fileParser) leaf(m *node, keyPath string, response bool) *Condition {
	p.requireKeys(m, m.pos, keyPath, "path", "op")
	c := &Condition{Response: response}
	if from := m.get("from"); from != nil && !response {
		text, ok := p.text(from, keyPath+".from")
		if ok && !validName(text) {
			p.add(from.pos, fmt.Sprintf("%s.from %q is not a destination's name", keyPath, truncate(text)),
				"write the name of another file's destination")
		} else if ok {
			c.From = text
			p.spec.from = append(p.spec.from, named{text, from.pos})
		}
	}
	if path, ok := p.text(m.get("path"), keyPath+".path"); ok {
		parsed, message, suggestion := parsePath(path)
		if message != "" {
			p.add(m.get("path").pos, keyPath+".path: "+message, suggestion)
		}
		c.Path = parsed
		if c.From != "" && message == "" {
			p.spec.reads = append(p.spec.reads, upstreamRead{named{c.From, m.get("path").pos}, parsed})
		}
		if c.From == "" && !response && message == "" {
			p.spec.eventReads = append(p.spec.eventReads, eventRead{parsed, m.get("path").pos})
		}
	}
	op, ok := p.text(m.get("op"), keyPath+".op")
	if !ok {
		return nil
	}
	if !slices.Contains(ops, op) {
		p.add(m.get("op").pos, fmt.Sprintf("unknown operator %q in %s", truncate(op), keyPath), didYouMean(op, ops))
		return nil
	}
	c.Op = Op(op)
	p.literal(c, m, keyPath)
	return c
}

func (p *fileParser) literal(c *Condition, m *node, keyPath string) {
	val := m.get("value")
	if c.Op == Exists {
		if val != nil {
			p.add(val.pos, keyPath+": exists takes no value", "remove value, or use not for absence")
		}
		return
	}
	if val == nil {
		p.add(m.get("op").pos, fmt.Sprintf("%s: %s needs a value", keyPath, c.Op), "add value:")
		return
	}
	switch val.kind {
	case kindNull:
		c.Value = Literal{Kind: LiteralNull}
	case kindBool:
		c.Value = Literal{Kind: LiteralBool, Text: val.text}
	case kindNumber:
		number, ok := ParseNumber(val.text)
		if !ok {
			p.add(val.pos, keyPath+".value is too long a number", "write it with fewer digits")
		}
		c.Value = Literal{Kind: LiteralNumber, Text: val.text, Number: number}
	case kindString:
		c.Value = Literal{Kind: LiteralText, Text: val.text}
	default:
		p.add(val.pos, fmt.Sprintf("%s.value must be text, a number, true, false or null, not %s", keyPath, val.kind),
			"compare one field at a time, with all or any around")
		return
	}
	if c.Op.ordered() && c.Value.Kind != LiteralNumber {
		suggestion := "use eq or ne"
		if IsNumber(val.text) {
			suggestion = "write " + val.text + " without quotes"
		}
		p.add(val.pos, fmt.Sprintf("%s: %s compares numbers, and the value is %s", keyPath, c.Op, val.kind), suggestion)
	}
	if c.Op == Contains && c.Value.Kind == LiteralText && c.Value.Text == "" {
		p.add(val.pos, keyPath+": every text contains the empty text", "use exists")
	}
}

func (o Op) ordered() bool { return o == Gt || o == Gte || o == Lt || o == Lte }

// unreachable reports routes that are never chosen because an earlier one always matches, or has
// the same condition.
func (p *fileParser) unreachable() {
	if p.invalidCondition {
		return
	}
	routes := p.spec.Routes
	for i := 1; i < len(routes); i++ {
		for j := range i {
			if covers(routes[j].When, routes[i].When) {
				p.add(routes[i].Pos, fmt.Sprintf("routes[%d] is never reached: routes[%d] at line %d always matches first", i, j, routes[j].Pos.Line),
					"put the narrower condition first, or remove one")
				break
			}
		}
	}
}

// covers reports whether earlier is known to be true whenever later is.
func covers(earlier, later *Condition) bool {
	return earlier == nil || reflect.DeepEqual(earlier, later)
}

// Holds reports whether a comparison with the given result of big.Rat.Cmp
// satisfies the operator. It is false for operators that compare nothing.
func (o Op) Holds(order int) bool {
	switch o {
	case Eq:
		return order == 0
	case Ne:
		return order != 0
	case Gt:
		return order > 0
	case Gte:
		return order >= 0
	case Lt:
		return order < 0
	case Lte:
		return order <= 0
	}
	return false
}

// Numbers longer than this, and exponents of more than three digits, are not compared: they cost
// much, and mean nothing.
const (
	maxNumber   = 1000
	maxExponent = len("e-999")
)

// ParseNumber returns the exact value of a number in JSON's grammar. It reports false for any other
// text.
func ParseNumber(text string) (*big.Rat, bool) {
	if i := strings.IndexAny(text, "eE"); !IsNumber(text) || len(text) > maxNumber || i >= 0 && len(text)-i > maxExponent {
		return nil, false
	}
	return new(big.Rat).SetString(text)
}

// IsNumber reports whether text is a number in JSON's grammar, without blanks around it.
func IsNumber(text string) bool {
	isDigit := func(c byte) bool { return c >= '0' && c <= '9' }
	return text != "" && (text[0] == '-' || isDigit(text[0])) && isDigit(text[len(text)-1]) && json.Valid([]byte(text))
}
