package schemas

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	twmb "github.com/twmb/avro"

	"github.com/ebbline/ebb/internal/parse/jsondoc"
)

// node is a schema compiled for JSON conversion. Named references are resolved, so a recursive type
// forms a pointer cycle.
type node struct {
	kind    string // Avro type; "record" for errors too
	logical string
	name    string // full name of a named type
	connect string // Kafka Connect or Debezium type, from "connect.name"
	scale   int    // decimal scale
	prec    int    // decimal precision
	money   bool   // decimals use the scale of the record's currency

	fields   []fieldNode
	currency int // index of the currency field, or -1
	items    *node
	branches map[string]*node // union branches by decoder tag
	order    []string         // union branch names in schema order

	symbols  []string // enum symbols
	fallback string   // default symbol of an enum, "" if none
}

type fieldNode struct {
	name    string
	key     []byte // `"name":`
	node    *node
	aliases []string
	def     any // default value
	hasDef  bool
}

// compile converts the schema tree into nodes.
func compile(root *twmb.SchemaNode) (*node, error) {
	return (&compiler{named: map[string]*node{}}).compile(root, "")
}

type compiler struct {
	named map[string]*node
}

// compile converts one schema node. Unqualified names are looked up first in namespace, which is
// the namespace of the enclosing named type.
func (c *compiler) compile(s *twmb.SchemaNode, namespace string) (*node, error) {
	n := &node{kind: s.Type, logical: s.LogicalType, scale: s.Scale, prec: s.Precision, money: true, currency: -1}
	n.connect, _ = s.Props["connect.name"].(string)
	if on, ok := s.Props["ebb.money"].(bool); ok {
		n.money = on
	}
	switch s.Type {
	case "null", "boolean", "int", "long", "float", "double", "string", "bytes":
		return n, nil
	case "enum", "fixed":
		c.define(n, s)
		n.symbols = s.Symbols
		n.fallback = s.EnumDefault
		return n, nil
	case "record", "error":
		n.kind = "record"
		c.define(n, s)
		return n, c.fields(n, s)
	case "array":
		return n, c.compileInto(&n.items, s.Items, namespace)
	case "map":
		return n, c.compileInto(&n.items, s.Values, namespace)
	case "union":
		return n, c.union(n, s, namespace)
	}
	for _, name := range []string{qualified(namespace, s.Type), s.Type} {
		if ref := c.named[name]; ref != nil {
			return ref, nil
		}
	}
	return nil, fmt.Errorf("type %q is not defined", s.Type)
}

func (c *compiler) define(n *node, s *twmb.SchemaNode) {
	n.name = qualified(s.Namespace, s.Name)
	c.named[n.name] = n
}

func (c *compiler) compileInto(place **node, s *twmb.SchemaNode, namespace string) (err error) {
	if s == nil {
		return errors.New("element type is missing")
	}
	*place, err = c.compile(s, namespace)
	return err
}

func (c *compiler) fields(n *node, s *twmb.SchemaNode) error {
	namespace := n.name[:max(strings.LastIndexByte(n.name, '.'), 0)]
	for i := range s.Fields {
		f := &s.Fields[i]
		child, err := c.compile(&f.Type, namespace)
		if err != nil {
			return err
		}
		if on, ok := f.Props["ebb.money"].(bool); ok {
			copied := *child // the type may be shared with other fields
			copied.money = on
			child = &copied
		}
		if f.Name == "currency" && isTextual(child) {
			n.currency = i
		}
		key := append(jsondoc.AppendString(nil, f.Name), ':')
		n.fields = append(n.fields, fieldNode{f.Name, key, child, f.Aliases, f.Default, f.HasDefault})
	}
	return nil
}

func (c *compiler) union(n *node, s *twmb.SchemaNode, namespace string) error {
	n.branches = make(map[string]*node, len(s.Branches))
	for i := range s.Branches {
		child, err := c.compile(&s.Branches[i], namespace)
		if err != nil {
			return err
		}
		n.branches[child.tag()] = child
		n.order = append(n.order, child.tag())
	}
	return nil
}

// tag returns the name of a type as a branch of a union.
func (n *node) tag() string { return cmp.Or(n.name, n.kind) }

// isTextual reports whether n is a text type, possibly nullable.
func isTextual(n *node) bool {
	if n.kind == "union" {
		return n.branches["string"] != nil || len(n.branches) == 1
	}
	return n.kind == "string" || n.kind == "enum"
}

func qualified(namespace, name string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return name
	}
	return namespace + "." + name
}
