// Package pasted cleans a value that a person has copied from an email, a chat or a spreadsheet.
package pasted

import (
	"strings"
	"unicode"
)

// Trim removes the spaces and the invisible characters that surround a value. It keeps a value that has nothing else,
// because an empty filter would match everything.
func Trim[T ~string](value T) T {
	isPadding := func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }
	if trimmed := strings.TrimFunc(string(value), isPadding); trimmed != "" {
		return T(trimmed)
	}
	return value
}
