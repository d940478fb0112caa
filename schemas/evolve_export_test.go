package schemas

import (
	"fmt"
	"reflect"
	"slices"

	twmb "github.com/twmb/avro"
)

// Evolves returns nil if newSchema may be released after oldSchema. Otherwise the error gives the
// field path and the reason. Unlike [Compatible], it also rejects changes that Avro allows but that
// lose or misinterpret a value. Fields cannot be removed or renamed, because a reader of the other
// version would silently use the default. Defaults cannot change, because the same bytes would then
// decode to different values.
func Evolves(oldSchema, newSchema string) error {
	if err := Compatible(oldSchema, newSchema); err != nil {
		return err
	}
	o, err := twmb.Parse(oldSchema)
	if err != nil {
		return fmt.Errorf("old schema: %w", err)
	}
	n, err := twmb.Parse(newSchema)
	if err != nil {
		return fmt.Errorf("new schema: %w", err)
	}
	to, err := compile(n.Root())
	if err != nil {
		return err
	}
	from, err := compile(o.Root())
	if err != nil {
		return err
	}
	return (&evolution{seen: map[[2]*node]bool{}}).from(from, to, to.name)
}

// evolution compares two compatible versions of a type.
type evolution struct {
	seen map[[2]*node]bool // visited pairs, for recursive types
}

func (e *evolution) from(o, n *node, path string) error {
	if o == nil || n == nil || e.seen[[2]*node{o, n}] {
		return nil
	}
	e.seen[[2]*node{o, n}] = true
	if err := e.checkNode(o, n, path); err != nil {
		return err
	}
	for _, f := range o.fields {
		if err := e.field(f, n, path+"."+f.name); err != nil {
			return err
		}
	}
	for name, branch := range o.alternatives() {
		if err := e.from(branch, n.alternatives()[name], path); err != nil {
			return err
		}
	}
	return e.from(o.items, n.items, path+"[]")
}

// checkNode compares the names and symbols of two types, ignoring their children.
func (e *evolution) checkNode(o, n *node, path string) error {
	if o.kind != n.kind {
		return nil
	}
	if o.name != n.name {
		return fmt.Errorf("%s: record was renamed from %s; records are identified by full name", path, o.name)
	}
	for _, symbol := range o.symbols {
		if !slices.Contains(n.symbols, symbol) {
			return fmt.Errorf("%s: symbol %s was removed and would be read as the default %s", path, symbol, n.fallback)
		}
	}
	if o.fallback != "" && o.fallback != n.fallback {
		return fmt.Errorf("%s: default symbol changed from %s to %q, so the same data would decode differently", path, o.fallback, n.fallback)
	}
	return nil
}

// field compares a field with its new version.
func (e *evolution) field(f fieldNode, n *node, path string) error {
	g, ok := n.field(f.name)
	if !ok {
		for _, other := range n.fields {
			if slices.Contains(other.aliases, f.name) {
				return fmt.Errorf("%s: field was renamed to %s; the old schema lacks the alias and would read the default instead of the value",
					path, other.name)
			}
		}
		return fmt.Errorf("%s: field was removed or renamed; the old schema would read the default instead of a value", path)
	}
	if f.hasDef && (!g.hasDef || !reflect.DeepEqual(f.def, g.def)) {
		return fmt.Errorf("%s: default changed, so the same data would decode differently", path)
	}
	return e.from(f.node, g.node, path)
}

// CheckReleases checks that a subject's current schema matches its latest release and is a valid
// evolution of all releases, which are ordered oldest first. It returns an [IncompatibleError] or
// an [UnreleasedError] otherwise.
func CheckReleases(subject string, releases []Release, schema string) error {
	if err := checkEvolution(subject, releases, schema); err != nil {
		return err
	}
	if n := len(releases); n == 0 || !sameText(releases[n-1].Schema, schema) {
		return &UnreleasedError{Subject: subject, Version: n + 1}
	}
	return nil
}

func checkEvolution(subject string, releases []Release, schema string) error {
	if err := Validate(Source{Text: schema}); err != nil {
		return &IncompatibleError{Subject: subject, Detail: err.Error()}
	}
	for _, r := range releases {
		if err := Evolves(r.Schema, schema); err != nil {
			return &IncompatibleError{Subject: subject, Version: r.Version, Detail: err.Error()}
		}
	}
	return nil
}

// sameText reports whether two schemas are equal, ignoring whitespace between tokens. Doc strings
// are significant because registries treat a changed doc as a new schema.
func sameText(a, b string) bool {
	x, errX := compact(a)
	y, errY := compact(b)
	return errX == nil && errY == nil && x == y
}
