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

// Quantity formats a number with its noun, such as "1 refund" or "1,200 refunds".
func Quantity[T int | int64](n T, noun string) string {
	return Number(n) + " " + Agree(n, noun, Plural(noun))
}

// Agree returns the words that agree with a number, such as "is" or "are".
func Agree[T int | int64](n T, singular, plural string) string {
	if n == 1 {
		return singular
	}
	return plural
}
