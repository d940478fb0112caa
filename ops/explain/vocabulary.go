package explain

import (
	"slices"
	"strconv"
	"strings"

	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/saga"
)

// Vocabulary holds what the destination files allow headlines to say.
type Vocabulary struct {
	Labels map[string]wording.Labels
	// RedactsSince is each destination's latest version that redacts more than the one before. The API
	// error of a step with an earlier version may have been stored without those rules.
	RedactsSince map[string]int
}

// Mask returns the failure of a step with the given destination version as users may see it. It is the
// counterpart of failureNameSQL in package inspect.
func (v Vocabulary) Mask(f saga.Failure, destination string, version int) saga.Failure {
	fromAPI := f.Status != 0 || f.Code == saga.ReasonHandlerError
	if fromAPI && version < v.RedactsSince[destination] {
		f.Name = render.Mask
	}
	return f
}

// ErrorOf returns the value of inspect.Filter.Error for a masked failure, or "". It is the counterpart of errorSQL
// in package inspect.
func ErrorOf(f saga.Failure) string {
	switch {
	case f.Status != 0:
		return strings.TrimSpace(strconv.Itoa(f.Status) + " " + f.Name)
	case f.Name != "":
		return f.Name
	}
	return string(f.Code)
}

// NoError is the value of inspect.Filter.Error for the steps that have had no failure.
const NoError = "none"

// Noun returns what to call an aggregate of one of the given types, such as "gift card". It is "order"
// unless all types are the same.
func Noun(types []string) string {
	if len(types) == 0 || types[0] == "" || slices.ContainsFunc(types, func(t string) bool { return t != types[0] }) {
		return "order"
	}
	return wording.Noun(types[0])
}

// Nouns returns the plural of Noun.
func Nouns(types []string) string { return wording.Plural(Noun(types)) }

// Count formats a number of aggregates of the given types, such as "1,200 bookings".
func Count(n int, types []string) string { return wording.Quantity(n, Noun(types)) }

// Values of inspect.Filter.Code that are not stored with a step.
const (
	CodeConflict    saga.ReasonCode = "conflict"     // a delivered result contradicts the recorded one
	CodeNotConsumed saga.ReasonCode = "not_consumed" // the destination is overdue to read the event
	CodeAfterPivot  saga.ReasonCode = "after_pivot"  // a cancel followed a pivot and awaits a decision
	CodeOther       saga.ReasonCode = "other"        // the step has no code
)
