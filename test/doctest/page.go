package doctest

import (
	"regexp"
	"slices"
	"strings"
)

// A step is a file to write, a script to run, or a background script to interrupt.
type step struct {
	line      int // in the page
	file      string
	text      string // the file's content or the script
	mode      string // "", "background" or "eventually"
	output    string
	isExcerpt bool // whether output has only some of the paragraphs
	interrupt string
}

var (
	blockPattern = regexp.MustCompile("(?ms)^```(\\w*) ?(\\w*)\n(.*?)^```$|^<!-- interrupt: ([^\n]+) -->$")
	fileComment  = regexp.MustCompile(`^(?:#|//|--) ([\w/.-]+\.\w+)\n`)
)

func parse(page string) (steps []step) {
	afterScript := false
	for _, at := range blockPattern.FindAllStringIndex(page, -1) {
		m := blockPattern.FindStringSubmatch(page[at[0]:at[1]])
		language := m[1]
		s := step{line: 1 + strings.Count(page[:at[0]], "\n"), mode: m[2], text: m[3], interrupt: m[4]}
		switch name := fileComment.FindStringSubmatch(s.text); {
		case language == "sh", s.interrupt != "":
			steps = append(steps, s)
		case language == "text" && afterScript:
			steps[len(steps)-1].output = s.text
			steps[len(steps)-1].isExcerpt = s.mode == "excerpt"
		case name != nil:
			s.file = name[1]
			steps = append(steps, s)
		}
		afterScript = language == "sh"
	}
	return steps
}

// variable matches text that differs between runs: UUIDs, times and durations.
var variable = regexp.MustCompile(`\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b|` +
	`\b(\d{4}-\d\d-\d\d[ T])?\d\d:\d\d:\d\d(\.\d+)?Z?|\b(\d+(\.\d+)?(ms|µs|s|m|h))+\b`)

func normalize(output string) string {
	var b strings.Builder
	for line := range strings.Lines(variable.ReplaceAllString(output, "_")) {
		if words := strings.Fields(line); len(words) > 0 {
			b.WriteString(strings.Join(words, " ") + "\n")
		}
	}
	return b.String()
}

// shows reports whether the page shows got as the step's output.
//
// A paragraph of an excerpt must be shown to its end. Otherwise, a page could show how an order ends, without the
// refund that follows.
func (s step) shows(got string) bool {
	if !s.isExcerpt {
		return matches(s.output, got)
	}
	paragraphs := strings.Split(got, "\n\n")
	for quote := range strings.SplitSeq(s.output, "\n\n") {
		endsWithQuote := func(paragraph string) bool { return matches("…\n"+quote, paragraph) }
		if !slices.ContainsFunc(paragraphs, endsWithQuote) {
			return false
		}
	}
	return true
}

// matches reports whether got is the output that a page shows as want.
func matches(want, got string) bool {
	pattern := "^"
	for line := range strings.Lines(normalize(want)) {
		if line == "…\n" {
			pattern += `(.*\n)*`
			continue
		}
		pattern += strings.ReplaceAll(regexp.QuoteMeta(line), "…", ".*")
	}
	return regexp.MustCompile(pattern + "$").MatchString(normalize(got))
}
