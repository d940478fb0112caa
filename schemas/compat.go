package schemas

import (
	"errors"
	"fmt"
	"slices"

	twmb "github.com/twmb/avro"
)

// Source holds the text of an Avro schema and of its references, in dependency order.
type Source struct {
	Text       string   `json:"schema"`
	References []string `json:"references,omitempty"`
}

// Compatible returns an error unless each schema, given as JSON text, can read data written with
// the other. Applied to every earlier version, this corresponds to the registry's FULL_TRANSITIVE
// level.
func Compatible(oldSchema, newSchema string) error {
	o := Source{Text: oldSchema}
	n := Source{Text: newSchema}
	if err := CanRead(n, o); err != nil {
		return fmt.Errorf("the new schema cannot read old data: %w", err)
	}
	if err := CanRead(o, n); err != nil {
		return fmt.Errorf("the old schema cannot read new data: %w", err)
	}
	return nil
}

// CanRead returns nil if reader can read data written with writer. Otherwise the error gives the
// field path and the reason.
func CanRead(reader, writer Source) error {
	r, err := parse(reader)
	if err != nil {
		return fmt.Errorf("reader: %w", err)
	}
	w, err := parse(writer)
	if err != nil {
		return fmt.Errorf("writer: %w", err)
	}
	if err := twmb.CheckCompatibility(w, r); err != nil {
		return errors.New(schemaDetail(err))
	}
	written, err := compile(w.Root())
	if err != nil {
		return fmt.Errorf("writer: %w", err)
	}
	return sameSemantics(r, written)
}

// sameSemantics rejects a writer schema whose values would be misinterpreted, such as milliseconds
// as microseconds. Avro schema resolution does not check this.
func sameSemantics(reader *twmb.Schema, writer *node) error {
	root, err := compile(reader.Root())
	if err != nil {
		return fmt.Errorf("reader: %w", err)
	}
	return (&semanticChecker{seen: map[[2]*node]bool{}}).compare(root, writer, root.name)
}

// semanticChecker compares the semantics of two schemas. Avro schema resolution mostly ignores
// them, so it would let microseconds become milliseconds, an amount raw bytes, or text base64.
type semanticChecker struct {
	seen map[[2]*node]bool // visited pairs, for recursive types
}

func (m *semanticChecker) compare(reader, writer *node, path string) error {
	if reader == nil || writer == nil || m.seen[[2]*node{reader, writer}] {
		return nil
	}
	m.seen[[2]*node{reader, writer}] = true
	if err := m.sameNode(reader, writer, path); err != nil {
		return err
	}
	for _, f := range reader.fields {
		if g, ok := writer.field(f.name); ok {
			if err := m.compare(f.node, g.node, path+"."+f.name); err != nil {
				return err
			}
		}
	}
	for name, branch := range reader.alternatives() {
		if err := m.compare(branch, writer.alternatives()[name], path); err != nil {
			return err
		}
	}
	return m.compare(reader.items, writer.items, path+"[]")
}

// sameNode compares two types, ignoring their children.
func (m *semanticChecker) sameNode(reader, writer *node, path string) error {
	if reader.kind == "union" || writer.kind == "union" {
		return sameOrder(reader, writer, path)
	}
	a := unit(reader)
	b := unit(writer)
	if a != b {
		return fmt.Errorf("%s: logical type changed from %q to %q", path, b, a)
	}
	if reader.money != writer.money {
		return fmt.Errorf("%s: ebb.money changed, which alters how amounts are formatted", path)
	}
	if (reader.kind == "string" || reader.kind == "bytes") && reader.kind != writer.kind {
		return fmt.Errorf("%s: %s changed to %s: text and base64 have different JSON representations", path, writer.kind, reader.kind)
	}
	return nil
}

// sameOrder rejects reordered union branches. Order matters because a value that matches no branch
// exactly resolves to the first that can hold it, and a field's default has the type of the first
// branch.
func sameOrder(reader, writer *node, path string) error {
	if reader.kind != writer.kind {
		return nil
	}
	shared := func(of, other *node) (out []string) {
		for _, name := range of.order {
			if other.branches[name] != nil {
				out = append(out, name)
			}
		}
		return out
	}
	a := shared(reader, writer)
	b := shared(writer, reader)
	if !slices.Equal(a, b) {
		return fmt.Errorf("%s: union branches were reordered", path)
	}
	return nil
}

func (n *node) field(name string) (fieldNode, bool) {
	for _, f := range n.fields {
		if f.name == name {
			return f, true
		}
	}
	return fieldNode{}, false
}

// alternatives returns the branches of a union, or else the type itself.
func (n *node) alternatives() map[string]*node {
	if n.kind == "union" {
		return n.branches
	}
	return map[string]*node{n.tag(): n}
}

// unit returns the logical or Connect type that determines how a value is interpreted. It ignores
// uuid, which is text either way.
func unit(n *node) string {
	switch {
	case n.connect != "" && n.logical == "":
		return n.connect
	case n.logical == "uuid":
		return ""
	}
	return n.logical
}

// Validate returns an error if the schema is invalid. It also rejects the string "null" as the
// default of a nullable field, where null was intended.
func Validate(s Source) error {
	parsed, err := parse(s)
	if err != nil {
		return err
	}
	return lint(parsed.Root(), "")
}

func parse(s Source) (*twmb.Schema, error) {
	if len(s.References) == 0 {
		return twmb.Parse(s.Text)
	}
	var cache twmb.SchemaCache
	for i, ref := range s.References {
		if _, err := cache.Parse(ref); err != nil {
			return nil, fmt.Errorf("reference %d: %w", i+1, err)
		}
	}
	return cache.Parse(s.Text)
}

// lint checks the definitions in a schema. It does not follow references to named types, so it
// terminates on recursive schemas.
func lint(s *twmb.SchemaNode, path string) error {
	if s == nil {
		return nil
	}
	for i := range s.Fields {
		f := &s.Fields[i]
		at := f.Name
		if path != "" {
			at = path + "." + f.Name
		}
		if text, ok := f.Default.(string); ok && text == "null" && f.Type.Type == "union" {
			return fmt.Errorf(`field %s: default is the string "null"; use null, and put "null" first in the union`, at)
		}
		if err := lint(&f.Type, at); err != nil {
			return err
		}
	}
	for i := range s.Branches {
		if err := lint(&s.Branches[i], path); err != nil {
			return err
		}
	}
	return errors.Join(lint(s.Items, path), lint(s.Values, path))
}

func schemaDetail(err error) string {
	if c, ok := errors.AsType[*twmb.CompatibilityError](err); ok {
		return fmt.Sprintf("%s: %s (reader %s, writer %s)", c.Path, c.Detail, c.ReaderType, c.WriterType)
	}
	return err.Error()
}
