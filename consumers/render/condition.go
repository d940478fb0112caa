package render

import (
	"fmt"
	"math/big"
	"strings"

	"github.com/ebbline/ebb/consumers/config"
)

// matches evaluates a condition by the truth table in the package comment.
func (s *sources) matches(c *config.Condition) bool {
	switch {
	case c == nil:
		return true
	case c.All != nil:
		for i := range c.All {
			if !s.matches(&c.All[i]) {
				return false
			}
		}
		return true
	case c.Any != nil:
		for i := range c.Any {
			if s.matches(&c.Any[i]) {
				return true
			}
		}
		return false
	case c.Not != nil:
		return !s.matches(c.Not)
	}
	found := s.subject(c).find(c.Path)
	if s.masked != nil && c.From == "" {
		found = s.masked.find(c.Path)
	}
	if c.Op == config.Exists {
		return found.count > 0
	}
	return found.count == 1 && compare(found.one, c.Op, c.Value)
}

func (s *sources) subject(c *config.Condition) *node {
	if c.From == "" {
		return s.event.node()
	}
	return s.upstreamResponse(c.From)
}

func compare(n *node, op config.Op, value config.Literal) bool {
	if op == config.Contains {
		return containsValue(n, value)
	}
	switch value.Kind {
	case config.LiteralNull:
		return (n.kind == kindNull) == (op == config.Eq)
	case config.LiteralBool:
		return n.kind == kindBool && (string(n.raw) == value.Text) == (op == config.Eq)
	case config.LiteralNumber:
		found, ok := number(n)
		return ok && op.Holds(found.Cmp(value.Number))
	}
	text, ok := n.textValue()
	return ok && (text == value.Text) == (op == config.Eq)
}

func containsValue(n *node, value config.Literal) bool {
	if n.kind == kindArray {
		for i := range n.items {
			if compare(&n.items[i], config.Eq, value) {
				return true
			}
		}
		return false
	}
	text, ok := n.textValue()
	return ok && value.Kind == config.LiteralText && strings.Contains(text, value.Text)
}

func (n *node) textValue() (string, bool) {
	if n.kind != kindText {
		return "", false
	}
	return n.text()
}

// number returns the value of a number, or of a text that is exactly one.
func number(n *node) (*big.Rat, bool) {
	if n.kind == kindNumber {
		return config.ParseNumber(string(n.raw))
	}
	text, _ := n.textValue()
	return config.ParseNumber(text)
}

// explain says why a condition did not match: the condition, and the kind of the value found, never
// the value.
func (s *sources) explain(c *config.Condition) string {
	switch {
	case c == nil:
		return "always"
	case c.All != nil:
		for i := range c.All {
			if !s.matches(&c.All[i]) {
				return s.explain(&c.All[i])
			}
		}
	case c.Any != nil:
		parts := make([]string, len(c.Any))
		for i := range c.Any {
			parts[i] = s.explain(&c.Any[i])
		}
		return strings.Join(parts, ", ")
	}
	if c.Op == "" {
		return c.String() + " is false"
	}
	return fmt.Sprintf("%s: %s", c, s.state(c))
}

func (s *sources) state(c *config.Condition) string {
	if c.From != "" {
		if why := s.missingReason(c.From); why != "" {
			return why
		}
	}
	return s.subject(c).find(c.Path).String()
}

func (f selection) String() string {
	switch f.count {
	case 0:
		return "value is absent"
	case 1:
		return "value is " + f.one.kind.String()
	}
	return fmt.Sprintf("path selects %d values", f.count)
}
