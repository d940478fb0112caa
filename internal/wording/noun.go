package wording

import (
	"regexp"
	"strings"
)

var (
	wordStart = regexp.MustCompile(`([a-z0-9])([A-Z])`)
	separator = regexp.MustCompile(`[-_. ]+`)

	endsInSibilant   = regexp.MustCompile(`(ss|us|x|z|ch|sh)$`)
	endsInConsonantY = regexp.MustCompile(`[^aeiou]y$`)
)

// Noun returns an identifier, such as "gift_card" or "GiftCard", as lowercase words.
func Noun(identifier string) string {
	words := wordStart.ReplaceAllString(identifier, "$1 $2")
	return strings.ToLower(strings.TrimSpace(separator.ReplaceAllString(words, " ")))
}

// Plural returns the regular English plural of a noun. It leaves one that looks plural unchanged.
func Plural(noun string) string {
	switch {
	case endsInSibilant.MatchString(noun):
		return noun + "es"
	case endsInConsonantY.MatchString(noun):
		return strings.TrimSuffix(noun, "y") + "ies"
	case strings.HasSuffix(noun, "s"):
		return noun
	}
	return noun + "s"
}
