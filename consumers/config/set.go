package config

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// CheckSet validates destinations against each other. It reports duplicate names, unknown names in
// "after" or "from", "from" references to a destination with no event type in common, and cycles.
// The error is a *Problems.
func CheckSet(specs []*Spec) error {
	return asError(checkSet(specs))
}

func checkSet(specs []*Spec) []Problem {
	c := &setChecker{byName: map[string]*Spec{}}
	for _, s := range specs {
		if first, duplicate := c.byName[s.Name]; duplicate {
			c.add(s, Pos{1, 1}, fmt.Sprintf("destination %q is defined twice", s.Name), "first defined in "+first.File)
			continue
		}
		c.byName[s.Name] = s
		c.names = append(c.names, s.Name)
	}
	for _, s := range specs {
		c.references(s)
	}
	c.cycles(specs)
	return c.problems
}

type setChecker struct {
	byName   map[string]*Spec
	names    []string
	problems []Problem
}

func (c *setChecker) add(s *Spec, pos Pos, message, suggestion string) {
	c.problems = append(c.problems, Problem{s.File, pos.Line, pos.Column, message, suggestion})
}

func (c *setChecker) references(s *Spec) {
	for _, name := range s.RenamedFrom {
		if old := c.byName[name]; old != nil && old != s {
			message := fmt.Sprintf("%q was renamed to %q, but both are defined: every call would be made twice", name, s.Name)
			c.add(old, Pos{1, 1}, message, "remove this file")
			c.add(s, Pos{1, 1}, message, "delete the other file, or remove renamed_from")
		}
	}
	for _, n := range s.after {
		c.resolveName(s, n, "after")
	}
	for _, n := range s.from {
		other := c.resolveName(s, n, "from")
		if other == nil || slices.ContainsFunc(s.EventTypes, other.subscribesTo) {
			continue
		}
		c.add(s, n.pos, fmt.Sprintf("from refers to %q, which shares no event type with %q", n.name, s.Name),
			"subscribe both to the same event type, or remove the reference")
	}
	for _, r := range s.reads {
		c.redacted(s, r)
	}
}

// redacted reports a read of a field that is masked before it is stored.
func (c *setChecker) redacted(s *Spec, r upstreamRead) {
	other, ok := c.byName[r.name]
	if !ok {
		return
	}
	for _, path := range other.Redact.Body {
		if r.needs(path) {
			c.add(s, r.pos, fmt.Sprintf("%s reads a value that %s redacts before it is stored", r.path, other.File),
				"use another field, or stop redacting this one")
			return
		}
	}
}

// ReadFrom returns the values that s reads from the responses of an upstream destination.
func (s *Spec) ReadFrom(destination string) []*Ref {
	var out []*Ref
	for _, r := range s.reads {
		if r.name == destination {
			out = append(out, &Ref{Name: r.path.String() + ", which " + s.Name + " reads", Path: r.path})
		}
	}
	return out
}

func (c *setChecker) resolveName(s *Spec, n named, key string) *Spec {
	other, ok := c.byName[n.name]
	if !ok {
		c.add(s, n.pos, fmt.Sprintf("%s refers to unknown destination %q", key, n.name), didYouMean(n.name, c.names))
	}
	return other
}

func (s *Spec) subscribesTo(eventType string) bool { return slices.Contains(s.EventTypes, eventType) }

// cycles reports each cycle once, at the destination whose name sorts first.
func (c *setChecker) cycles(specs []*Spec) {
	const (
		open = 1
		done = 2
	)
	state := map[string]int{}
	var path []string
	var visit func(name string)
	visit = func(name string) {
		s, resolveName := c.byName[name]
		if !resolveName || state[name] == done {
			return
		}
		if state[name] == open {
			c.cycle(path[slices.Index(path, name):])
			return
		}
		state[name] = open
		path = append(path, name)
		for _, next := range s.Rules.After {
			if next != name { // reported by Parse
				visit(next)
			}
		}
		path = path[:len(path)-1]
		state[name] = done
	}
	for _, s := range specs {
		visit(s.Name)
	}
}

func (c *setChecker) cycle(names []string) {
	first := slices.Index(names, slices.Min(names))
	cycle := append(slices.Clone(names[first:]), names[:first]...)
	s, next := c.byName[cycle[0]], cycle[1%len(cycle)]
	pos := Pos{1, 1}
	for _, n := range append(slices.Clone(s.after), s.from...) {
		if n.name == next {
			pos = n.pos
			break
		}
	}
	c.add(s, pos, "dependency cycle: "+strings.Join(append(cycle, cycle[0]), " after "), "remove one of these dependencies")
}

// File is an unparsed destination file.
type File struct {
	Path string
	Data []byte
}

// IsYAML reports whether a file name ends in .yaml or .yml and is not that of a dotfile.
func IsYAML(name string) bool {
	ext := filepath.Ext(name)
	return (ext == ".yaml" || ext == ".yml") && !strings.HasPrefix(name, ".")
}

// IsTestFile reports whether path names the test cases of a destination file.
func IsTestFile(path string) bool {
	return strings.HasSuffix(path, ".test.yaml") || strings.HasSuffix(path, ".test.yml")
}

// ReadDir reads the *.yaml and *.yml files in dir, sorted by name. It skips test files, and
// dotfiles, which editors often create.
func ReadDir(dir string) ([]File, error) {
	if info, err := os.Stat(dir); err == nil && !info.IsDir() {
		return nil, fmt.Errorf("%s is not a directory: pass %s instead, because destination files are validated together", dir, filepath.Dir(dir))
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("read destination directory: %w", err)
	}
	var files []File
	for _, entry := range entries {
		name := entry.Name()
		if entry.IsDir() || !IsYAML(name) || IsTestFile(name) {
			continue
		}
		path := filepath.Join(dir, name)
		data, err := os.ReadFile(path)
		if err != nil {
			return nil, fmt.Errorf("read destination file: %w", err)
		}
		files = append(files, File{path, data})
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("no destination files (*.yaml) in %s", dir)
	}
	return files, nil
}

// LoadDir reads dir like ReadDir and validates the files individually and as a set. The set
// includes any of others that have no file in dir. All validation problems are returned in one
// *Problems; any other error comes from the file system.
func LoadDir(dir string, others ...*Spec) ([]*Spec, error) {
	files, err := ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var specs []*Spec
	var problems []Problem
	named := true
	for _, f := range files {
		s, found := parse(f.Path, f.Data)
		specs, problems = append(specs, s), append(problems, found...)
		named = named && s.Name != ""
	}
	// If a destination name failed to parse, every reference to it would be reported as unknown.
	if named {
		all := slices.Clone(specs)
		for _, o := range others {
			if !slices.ContainsFunc(specs, func(s *Spec) bool { return s.Name == o.Name || slices.Contains(s.RenamedFrom, o.Name) }) {
				all = append(all, o)
			}
		}
		problems = append(problems, checkSet(all)...)
	}
	if err := asError(problems); err != nil {
		return nil, err
	}
	return specs, nil
}
