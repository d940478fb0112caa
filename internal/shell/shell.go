// Package shell formats the commands that Ebb suggests to operators.
package shell

import (
	"regexp"
	"slices"
	"strings"
)

var safe = regexp.MustCompile(`^[A-Za-z0-9_./:@+=,-]+$`)

// Quote returns text as one argument of a POSIX shell, quoted only if necessary. IDs come from other
// services and may contain anything.
func Quote(text string) string {
	if safe.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// placeholders are the words that stand for free text in suggested commands. Other placeholders,
// such as TIME, are not valid values anyway.
var placeholders = []string{"TEXT", "WHERE"}

// IsPlaceholder reports whether value is a placeholder of a suggested command that was not filled
// in.
func IsPlaceholder(value string) bool {
	return slices.Contains(placeholders, strings.TrimSpace(value))
}
