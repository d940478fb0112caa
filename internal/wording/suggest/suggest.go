// Package suggest builds the commands that Ebb suggests to operators.
//
// A message that names a command with arguments or flags takes it from this package, and the tests
// of cmd/ebb run every constructor's result through the parser. Uppercase words are placeholders
// for values that only the operator knows: TEXT is a reason, FILE holds a destination's response,
// WHERE refers to the record of manual work, TIME is the start of a period, and URL is that of Kafka
// Connect.
//
// # Safe advice
//
// People paste the first command that they see. A command that moves or abandons money therefore appears
// only in a [Choice], beside its alternatives and the question that decides between them. The command of a
// [Fix] is harmless: it shows the evidence, repairs Ebb, or retries what the order's plan asks for.
// [Command.WithChoice] enforces this.
//
// A condition in a comment beside the command would not be read. The cost of the rule is that an
// operator who only pastes is sometimes left with evidence and a question. Ebb does not know its
// answer either.
//
// A command stays a list of arguments until it is printed, because parsing a printed line would
// need a second implementation of shell quoting.
package suggest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Command is an invocation of ebb. Its methods return modified copies.
type Command struct {
	path     []string // such as saga, retry
	operands []string
	flags    []string
	reason   bool // the command changes something, so it requires --reason
	// wait adds --wait, which a dry run does not accept.
	wait     bool
	stake    stake
	evidence *Command // see withEvidence
}

// command returns the command with the given space-separated path.
func command(path string, operands ...string) Command {
	return Command{path: strings.Fields(path), operands: operands}
}

// with returns c with a Boolean flag.
func (c Command) with(flag string) Command {
	c.flags = append(slices.Clip(c.flags), flag)
	return c
}

// withValue returns c with a flag and its value, or c itself if the value is empty.
func (c Command) withValue(flag, value string) Command {
	switch {
	case value == "":
		return c
	case looksLikeFlag(value):
		return c.with(flag + "=" + value)
	}
	return c.with(flag).with(value)
}

// withReason returns c with a placeholder for the reason that every change requires.
func (c Command) withReason() Command {
	c.reason = true
	return c
}

// DryRun returns the command that previews c. A preview requires no reason.
func (c Command) DryRun() Command {
	c.reason = false
	c.wait = false
	c.stake = harmless
	return c.with("--dry-run")
}

func looksLikeFlag(arg string) bool { return strings.HasPrefix(arg, "-") }

// Args returns the arguments that follow the program name.
func (c Command) Args() []string {
	if c.wait {
		c = c.with("--wait")
	}
	if c.reason {
		c = c.withValue("--reason", reasonPlaceholder)
	}
	if slices.ContainsFunc(c.operands, looksLikeFlag) {
		return slices.Concat(c.path, c.flags, []string{"--"}, c.operands)
	}
	return slices.Concat(c.path, c.operands, c.flags)
}

// IsZero reports whether c is the zero Command, which stands for none.
func (c Command) IsZero() bool { return len(c.path) == 0 }

// String returns the command as one line for a POSIX shell, or "" for the zero Command.
func (c Command) String() string {
	if c.IsZero() {
		return ""
	}
	return Line(c.Args())
}

// MarshalText implements encoding.TextMarshaler. It returns the result of String.
func (c Command) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// Line returns the result of [Command.Args] as one line for a POSIX shell.
func Line(args []string) string {
	words := []string{"ebb"}
	for _, arg := range args {
		words = append(words, Quote(arg))
	}
	return strings.Join(words, " ")
}

// Code returns the command in backquotes, for use within a sentence.
func (c Command) Code() string { return "`" + c.String() + "`" }

var safe = regexp.MustCompile(`^[A-Za-z0-9_./:@+=,-]+$`)

// Quote returns text as one argument of a POSIX shell, quoted only if necessary. IDs come from
// other services and may contain anything.
func Quote(text string) string {
	switch {
	case safe.MatchString(text):
		return text
	case !utf8.ValidString(text) || strings.ContainsFunc(text, needsEscape):
		return quoteEscaped(text)
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// needsEscape reports whether r would not survive being displayed and copied.
func needsEscape(r rune) bool { return !unicode.IsPrint(r) }

// quoteEscaped returns text in the dollar-single-quotes of POSIX.1-2024, section 2.2.4.
func quoteEscaped(text string) string {
	var b strings.Builder
	for _, c := range []byte(text) {
		if c < ' ' || c > '~' || c == '\'' || c == '\\' {
			fmt.Fprintf(&b, `\%03o`, c)
		} else {
			b.WriteByte(c)
		}
	}
	return "$'" + b.String() + "'"
}

const (
	reasonPlaceholder    = "TEXT"
	referencePlaceholder = "WHERE"
	filePlaceholder      = "FILE"
	timePlaceholder      = "TIME"
)

// IsPlaceholder reports whether value is a placeholder for free text that was not filled in. Other
// placeholders, such as TIME, are not valid values anyway.
func IsPlaceholder(value string) bool {
	value = strings.TrimSpace(value)
	return value == reasonPlaceholder || value == referencePlaceholder
}
