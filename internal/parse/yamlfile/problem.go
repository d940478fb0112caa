package yamlfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Pos is a 1-based position in a file.
type Pos struct {
	Line   int
	Column int
}

// Problem is an error or warning in a file.
type Problem struct {
	File    string `json:"file"`
	Line    int    `json:"line"`
	Column  int    `json:"column"`
	Message string `json:"message"`
	// Suggestion is an optional suggested fix.
	Suggestion string `json:"suggestion,omitempty"`
}

// ProblemAt returns a problem at pos in a file. suggestion may be empty.
func ProblemAt(file string, pos Pos, message, suggestion string) Problem {
	return Problem{File: file, Line: pos.Line, Column: pos.Column, Message: message, Suggestion: suggestion}
}

// String returns "file:line:column: message (suggestion)".
func (p Problem) String() string {
	text := fmt.Sprintf("%s:%d:%d: %s", p.File, p.Line, p.Column, p.Message)
	if p.Suggestion != "" {
		text += " (" + p.Suggestion + ")"
	}
	return text
}

// Problems is the error for invalid files. It lists every problem, sorted by file, line and column.
type Problems struct {
	List []Problem
}

// Error returns one line per problem.
func (p *Problems) Error() string {
	lines := make([]string, len(p.List))
	for i, problem := range p.List {
		lines[i] = problem.String()
	}
	return strings.Join(lines, "\n")
}

// AsError wraps list in a *Problems. It returns an untyped nil for an empty list.
func AsError(list []Problem) error {
	if len(list) == 0 {
		return nil
	}
	slices.SortStableFunc(list, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line),
			cmp.Compare(a.Column, b.Column), cmp.Compare(a.Message, b.Message))
	})
	// Deduplicate, because every use of a YAML anchor reports the same problems.
	return &Problems{List: slices.Compact(list)}
}

// ProblemsOf returns the problems in err. Any other error becomes one problem at the start of file.
func ProblemsOf(file string, err error) []Problem {
	if err == nil {
		return nil
	}
	if found, ok := errors.AsType[*Problems](err); ok {
		return found.List
	}
	return []Problem{{File: file, Line: 1, Column: 1, Message: err.Error()}}
}

// Nearest returns the known word closest to word, or "" if none is within an edit distance of a
// third of its length.
func Nearest(word string, known []string) string {
	best := ""
	bestDistance := 1 + max(1, len(word)/3)
	for _, candidate := range known {
		if max(len(word), len(candidate)) > 64 {
			continue // distance is quadratic
		}
		if d := distance(strings.ToLower(word), strings.ToLower(candidate)); d < bestDistance {
			best = candidate
			bestDistance = d
		}
	}
	return best
}

// DidYouMean returns a suggestion from Nearest, or lists the allowed words.
func DidYouMean(word string, known []string) string {
	if best := Nearest(word, known); best != "" {
		return fmt.Sprintf("did you mean %q?", best)
	}
	if len(known) == 0 {
		return ""
	}
	return "allowed: " + strings.Join(known, ", ")
}

// distance returns the edit distance, counting an adjacent transposition as one edit.
func distance(a, b string) int {
	var before []int
	last := make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row := make([]int, len(b)+1)
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			row[j] = min(last[j]+1, row[j-1]+1, last[j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before = last
		last = row
	}
	return last[len(b)]
}

// Truncate truncates text for use in a message.
func Truncate(text string) string {
	const limit = 60
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "…"
}
