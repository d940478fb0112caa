package suggest

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	// proseWidth is the number of characters after which a note continues on the next line.
	proseWidth = 110
	// hangingIndent aligns a line with the text after a label such as "next: ".
	hangingIndent = "      "
)

// Lines returns the fix as a terminal shows it. No line has more than one command, and nothing follows
// a command that stands without backquotes, so that it can be copied to the end of its line:
//
//	next: ebb saga retry order/7 --destination payment --reason TEXT
//	note: after fixing the cause
//	ask:  Can the charge still succeed?
//	      if it can: run the command above
//	      if you give up on it: ebb saga undo order/7 --reason TEXT
//
// If there are several things to run, the later ones are labeled "then:". If there is nothing to run,
// the note is labeled "next:".
func (f Fix) Lines() []string {
	var lines []string
	label := "next: "
	for _, command := range f.commands() {
		lines = append(lines, label+command)
		label = "then: "
	}
	if len(lines) > 0 {
		label = "note: "
	}
	lines = append(lines, labelLines(label, hangingIndent, wrapProse(f.Note))...)
	if f.Choice.IsZero() {
		return lines
	}
	lines = append(lines, "ask:  "+f.Choice.Question)
	for _, a := range f.Choice.Answers {
		lines = append(lines, f.answerLines(a)...)
	}
	return lines
}

// commands returns the SQL statements and the command line of the fix, in the order in which to run them.
func (f Fix) commands() []string {
	var commands []string
	for statement := range strings.Lines(f.SQL) {
		commands = append(commands, strings.TrimSpace(statement))
	}
	if len(f.Args) > 0 {
		commands = append(commands, f.Command())
	}
	return commands
}

func (f Fix) answerLines(a Answer) []string {
	var action []string
	switch {
	case len(a.Args) == 0:
	case slices.Equal(a.Args, f.Args):
		action = []string{"run the command above"}
	default:
		action = []string{a.Command()}
	}
	action = append(action, wrapProse(a.Note)...)
	return labelLines(hangingIndent+"if "+a.If+": ", hangingIndent+"  ", action)
}

// labelLines puts label before the first line, and indent before the others.
func labelLines(label, indent string, lines []string) []string {
	var labeled []string
	for _, line := range lines {
		labeled = append(labeled, label+line)
		label = indent
	}
	return labeled
}

var (
	// clausePattern matches text up to a semicolon that is not in backquotes.
	clausePattern = regexp.MustCompile("(?s)(?:`[^`]*`|.)+?(?:; |$)")
	// wordPattern matches a word. Text in backquotes is part of one, even if it has spaces.
	wordPattern = regexp.MustCompile("(?:`[^`]*`|\\S)+")
)

// wrapProse splits text into lines that fit proseWidth and have at most one command each. It prefers
// to break after a semicolon, and never breaks a command.
func wrapProse(text string) []string {
	var pieces []string
	for _, clause := range clausePattern.FindAllString(text, -1) {
		clause = strings.TrimSpace(clause)
		if fitsLine(clause) {
			pieces = append(pieces, clause)
		} else {
			pieces = append(pieces, wordPattern.FindAllString(clause, -1)...)
		}
	}
	var lines []string
	for _, piece := range pieces {
		last := len(lines) - 1
		if last >= 0 && fitsLine(lines[last]+" "+piece) {
			lines[last] += " " + piece
		} else {
			lines = append(lines, piece)
		}
	}
	return lines
}

func fitsLine(text string) bool {
	commands := 0
	for _, word := range wordPattern.FindAllString(text, -1) {
		if strings.Contains(word, " ") {
			commands++
		}
	}
	return commands <= 1 && utf8.RuneCountInString(text) <= proseWidth
}

// answerStart matches the boundary before an answer in the result of [Choice.String].
var answerStart = regexp.MustCompile(`([?.]) If `)

// BreakAnswers lays out a message for a terminal. If the message includes the result of
// [Choice.String], the question ends its line, and each answer gets an indented line of its own.
func BreakAnswers(message string) string {
	questionEnd := strings.Index(message, "? If ")
	if questionEnd < 0 {
		return message
	}
	return message[:questionEnd] + answerStart.ReplaceAllString(message[questionEnd:], "$1\n  If ")
}
