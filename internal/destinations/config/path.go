package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/theory/jsonpath"
	pathspec "github.com/theory/jsonpath/spec"

	"github.com/ebbline/ebb/internal/destinations/expr"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

// Path is an RFC 9535 JSONPath.
type Path struct {
	text   string
	query  *jsonpath.Path
	steps  []Step
	simple bool
}

// Step is one segment of a simple path: a member name or an array index. A negative index counts
// from the end.
type Step = expr.Step

// simplePath returns the path that an expression reads. It has no Query.
func simplePath(text string, steps []Step) Path { return Path{text: text, steps: steps, simple: true} }

// String returns the path as it is written in the file.
func (p Path) String() string { return p.text }

// Fields returns a simple path without the variable that it starts from, such as "items[0].id".
func (p Path) Fields() string {
	return strings.TrimPrefix(expr.Read{Steps: p.steps}.String(), ".")
}

// IsZero reports whether the path is unset.
func (p Path) IsZero() bool { return p.text == "" }

// Query returns the compiled path.
func (p Path) Query() *jsonpath.Path { return p.query }

// Simple returns the steps of a path that consists only of member names and indexes, and so selects
// at most one value. It returns false for any other path.
func (p Path) Simple() ([]Step, bool) { return p.steps, p.simple }

// parsePath parses a JSONPath. On failure it returns a message and a suggestion.
func parsePath(text string) (p Path, message, suggestion string) {
	if !strings.HasPrefix(text, "$") {
		return Path{}, "JSONPath must start with $", "use $." + yamlfile.Truncate(strings.TrimPrefix(text, "."))
	}
	if len(text) > maxExpression {
		return Path{}, fmt.Sprintf("JSONPath is longer than %d bytes", maxExpression), "shorten it"
	}
	query, err := jsonpath.Parse(text)
	if err != nil {
		return Path{}, "JSONPath " + yamlfile.Truncate(text) + ": " + strings.TrimPrefix(err.Error(),
			"jsonpath: "), "use RFC 9535 syntax, such as $.lines[0].id"
	}
	if tooComplex(query.String()) {
		return Path{}, "JSONPath is too complex",
			fmt.Sprintf("use at most %d filters and %d wildcards, descendant segments or commas", maxFilters, maxBranches)
	}
	if !patternsBounded(query.String()) {
		return Path{}, "JSONPath has an invalid or oversized regular expression",
			fmt.Sprintf("use a string literal that expands to at most %d characters", maxPatternSize)
	}
	if comparesNumbers(query.String()) {
		return Path{}, "JSONPath filter compares numbers, which would be rounded to floating point",
			"compare with a string, true, false or null"
	}
	p = Path{text: text, query: query, simple: true}
	for _, segment := range query.Query().Segments() {
		selectors := segment.Selectors()
		if segment.IsDescendant() || len(selectors) != 1 {
			return Path{text: text, query: query}, "", ""
		}
		switch s := selectors[0].(type) {
		case pathspec.Name:
			p.steps = append(p.steps, Step{Name: string(s)})
		case pathspec.Index:
			p.steps = append(p.steps, Step{Index: int(s), IsIndex: true})
		default:
			return Path{text: text, query: query}, "", ""
		}
	}
	return p, "", ""
}

// comparesNumbers reports whether a canonical path may compare numbers, that is, whether it has a
// comparison in which neither operand is a string literal, true, false or null.
func comparesNumbers(canonical string) bool {
	for i := 0; i < len(canonical); i++ {
		switch c := canonical[i]; {
		case c == '"':
			i = skipString(canonical, i)
		case strings.IndexByte("=!<>", c) >= 0:
			end := i + 1
			if end < len(canonical) && canonical[end] == '=' {
				end++
			}
			if c == '!' && end == i+1 {
				continue // a negation, not a comparison
			}
			if !literalBefore(canonical[:i]) && !literalAfter(canonical[end:]) {
				return true
			}
			i = end - 1
		}
	}
	return false
}

func skipString(text string, i int) int {
	for i++; i < len(text) && text[i] != '"'; i++ {
		if text[i] == '\\' {
			i++
		}
	}
	return i
}

// literalEdges are the texts with which a string, Boolean or null literal begins and ends.
var literalEdges = []string{`"`, "true", "false", "null"}

func literalBefore(text string) bool {
	text = strings.TrimRight(text, " ")
	return slices.ContainsFunc(literalEdges, func(word string) bool { return strings.HasSuffix(text, word) })
}

func literalAfter(text string) bool {
	text = strings.TrimLeft(text, " ")
	return slices.ContainsFunc(literalEdges, func(word string) bool { return strings.HasPrefix(text, word) })
}

// paths parses a JSONPath or a list of them.
func (p *fileParser) paths(n *yamlfile.Node, keyPath string) []Path {
	items := n.AsList()
	var out []Path
	for _, item := range items {
		text, ok := p.Text(item, keyPath)
		if !ok {
			continue
		}
		path, message, suggestion := parsePath(text)
		if message != "" {
			p.Add(item.Pos, keyPath+": "+message, suggestion)
			continue
		}
		out = append(out, path)
	}
	if len(items) == 0 {
		p.Add(n.Pos, keyPath+" is an empty list", "add a JSONPath, such as [ $.id ]")
	}
	return out
}

// path parses exactly one JSONPath.
func (p *fileParser) path(n *yamlfile.Node, keyPath string) Path {
	if n == nil {
		return Path{}
	}
	list := p.paths(n, keyPath)
	if len(list) > 1 {
		p.Add(n.Pos, keyPath+" must be a single JSONPath", "remove the others")
	}
	if len(list) == 0 {
		return Path{}
	}
	return list[0]
}
