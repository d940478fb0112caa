package explain

import (
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/wording"
)

// maxNouns is the number of aggregate types that a phrase names. Beyond that, it says "aggregates".
const maxNouns = 3

// Noun returns what to call an aggregate of one of the given types, such as "gift card" or "booking or voucher".
// Types may repeat. Without any, it returns "order".
func Noun(types []string) string { return alternatives(nounsOf(types)) }

// Nouns returns what to call all aggregates of the given types, such as "bookings and vouchers".
func Nouns(types []string) string { return wording.List(pluralsOf(types)) }

// None returns the subject of a sentence about no aggregates, such as "No bookings or vouchers".
func None(types []string) string { return "No " + alternatives(pluralsOf(types)) }

// Count formats a number of aggregates of the given types, such as "1,200 bookings".
func Count(n int, types []string) string {
	return wording.Number(n) + " " + wording.Agree(n, Noun(types), Nouns(types))
}

// IDHeading returns the heading of a column of aggregates: "Booking", or "ID" unless they have one type.
func IDHeading(types []string) string {
	if len(distinct(types)) != 1 {
		return "ID"
	}
	return wording.Capitalize(Noun(types))
}

// TotalNoun returns what to call the amount of aggregates, so that it is not taken for the amount of a call:
// "booking total", or "total value" unless they have one type.
func TotalNoun(types []string) string {
	if len(distinct(types)) != 1 {
		return "total value"
	}
	return Noun(types) + " total"
}

func distinct(types []string) []string {
	sorted := slices.Sorted(slices.Values(types))
	return slices.DeleteFunc(slices.Compact(sorted), func(t string) bool { return t == "" })
}

func nounsOf(types []string) []string {
	var nouns []string
	for _, t := range distinct(types) {
		nouns = append(nouns, wording.Noun(t))
	}
	switch {
	case len(nouns) == 0:
		return []string{"order"}
	case len(nouns) > maxNouns:
		return []string{"aggregate"}
	}
	return nouns
}

func pluralsOf(types []string) []string {
	var plurals []string
	for _, noun := range nounsOf(types) {
		plurals = append(plurals, wording.Plural(noun))
	}
	return plurals
}

// alternatives joins one or more words, as in "a, b or c".
func alternatives(words []string) string {
	last := len(words) - 1
	if last == 0 {
		return words[0]
	}
	return strings.Join(words[:last], ", ") + " or " + words[last]
}
