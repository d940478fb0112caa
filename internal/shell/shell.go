// Package shell formats the commands that Ebb suggests to operators.
package shell

import (
	"regexp"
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
