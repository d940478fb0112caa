// Package pasted cleans a value that a person has copied from an email, a chat or a spreadsheet.
package pasted

import (
	"strings"
	"unicode"
)

// Trim removes the spaces and the invisible characters that surround a value. It keeps a value that has nothing else,
// because an empty filter would match everything.
func Trim[T ~string](value T) T {
	if trimmed := TrimToEmpty(string(value)); trimmed != "" {
		return T(trimmed)
	}
	return value
}

// TrimToEmpty is like [Trim], for a field or a cell that may be left blank. It returns "" for a value that has nothing else.
func TrimToEmpty(value string) string {
	return strings.TrimFunc(value, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) })
}
