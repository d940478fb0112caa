package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

// CheckSet validates destinations against each other. It reports duplicate names, unknown names in
// "after" or "from", reads of redacted values, and cycles within an event. The error is a *Problems.
func CheckSet(specs []*Spec) error {
	return yamlfile.AsError(checkSet(specs))
}

func checkSet(specs []*Spec) []yamlfile.Problem {
	c := &setChecker{byName: map[string]*Spec{}}
	for _, s := range specs {
		if first, duplicate := c.byName[s.Name]; duplicate {
			c.add(s, yamlfile.Pos{Line: 1, Column: 1}, fmt.Sprintf("destination %q is defined twice", s.Name), "first defined in "+first.File)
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
	problems []yamlfile.Problem
}

func (c *setChecker) add(s *Spec, pos yamlfile.Pos, message, suggestion string) {
	c.problems = append(c.problems, yamlfile.ProblemAt(s.File, pos, message, suggestion))
}

func (c *setChecker) references(s *Spec) {
	for _, name := range s.RenamedFrom {
		if old := c.byName[name]; old != nil && old != s {
			message := fmt.Sprintf("%q was renamed to %q, but both are defined: every call would be made twice", name, s.Name)
			c.add(old, yamlfile.Pos{Line: 1, Column: 1}, message, "remove this file")
			c.add(s, yamlfile.Pos{Line: 1, Column: 1}, message, "delete the other file, or remove renamed_from")
		}
	}
	for _, d := range s.Dependencies() {
		if c.byName[d.Name] == nil {
			c.add(s, d.Pos, fmt.Sprintf("%s refers to unknown destination %q", d.Key, d.Name), yamlfile.DidYouMean(d.Name, c.names))
		}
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
			name := r.path.String() + ", which " + s.Name + " reads"
			out = append(out, &Ref{Name: name, Key: r.key, Path: r.path, Shallow: r.shallow, InURL: r.inURL, Pos: r.pos})
		}
	}
	return out
}

// Dependency is a reference to another destination.
type Dependency struct {
	// Key is "after" or "from".
	Key  string
	Name string
	Pos  yamlfile.Pos
}

// Dependencies returns the file's references to other destinations.
func (s *Spec) Dependencies() []Dependency {
	var out []Dependency
	for _, n := range s.after {
		out = append(out, Dependency{"after", n.name, n.pos})
	}
	for _, n := range s.from {
		out = append(out, Dependency{"from", n.name, n.pos})
	}
	return out
}

func (s *Spec) subscribesTo(eventType string) bool { return slices.Contains(s.EventTypes, eventType) }

// SharesEventType reports whether both destinations subscribe to some event type.
func (s *Spec) SharesEventType(other *Spec) bool {
	return slices.ContainsFunc(s.EventTypes, other.subscribesTo)
}

// cycles reports each cycle once, at the destination whose name sorts first. Only the destinations of one
// event can wait for each other, because any other name refers to earlier events.
func (c *setChecker) cycles(specs []*Spec) {
	var eventTypes []string
	for _, s := range specs {
		eventTypes = append(eventTypes, s.EventTypes...)
	}
	slices.Sort(eventTypes)
	for _, eventType := range slices.Compact(eventTypes) {
		c.cyclesOf(eventType, specs)
	}
}

func (c *setChecker) cyclesOf(eventType string, specs []*Spec) {
	const (
		open = 1
		done = 2
	)
	state := map[string]int{}
	var path []string
	var visit func(name string)
	visit = func(name string) {
		s := c.byName[name]
		if s == nil || !s.subscribesTo(eventType) || state[name] == done {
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
	s := c.byName[cycle[0]]
	next := cycle[1%len(cycle)]
	pos := yamlfile.Pos{Line: 1, Column: 1}
	for _, d := range s.Dependencies() {
		if d.Name == next {
			pos = d.Pos
			break
		}
	}
	message := "dependency cycle: " + strings.Join(append(cycle, cycle[0]), " after ")
	if !slices.ContainsFunc(c.problems, func(p yamlfile.Problem) bool { return p.Message == message }) {
		c.add(s, pos, message, "remove one of these dependencies")
	}
}

// IsTestFile reports whether path names the test cases of a destination file.
func IsTestFile(path string) bool {
	name := yamlfile.ProperName(path)
	return strings.HasSuffix(name, ".test.yaml") || strings.HasSuffix(name, ".test.yml")
}

// WithoutTests returns the files that are not test files.
func WithoutTests(files []yamlfile.File) []yamlfile.File {
	return slices.DeleteFunc(slices.Clone(files), func(f yamlfile.File) bool { return IsTestFile(f.Path) && !f.IsStray })
}

// ParseSet parses destination files, and validates them individually and as a set. It returns the
// files that are valid on their own, even with an error. The error is a *yamlfile.Problems.
func ParseSet(files []yamlfile.File) ([]*Spec, error) {
	var all, valid []*Spec
	var problems []yamlfile.Problem
	for _, f := range files {
		s, found := parse(f.Path, f.Data)
		if f.Err != nil {
			found = yamlfile.ProblemsOf(f.Path, f.Err)
		}
		all = append(all, s)
		problems = append(problems, found...)
		if len(found) == 0 {
			valid = append(valid, s)
		}
	}
	// If a destination name failed to parse, every reference to it would be reported as unknown.
	if !slices.ContainsFunc(all, func(s *Spec) bool { return s.Name == "" }) {
		problems = append(problems, checkSet(all)...)
	}
	return valid, yamlfile.AsError(problems)
}
