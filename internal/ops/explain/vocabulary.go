package explain

import (
	"strconv"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/parse/apierror"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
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
	fromAPI := f.Status != 0 || f.Code == saga.ReasonHandlerError || f.Code == saga.ReasonAbortFailed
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
	case f.Name != "" && !apierror.IsQuote(f.Name):
		return f.Name
	}
	return string(f.Code)
}

// ForGroup returns the headline of one step as that of a group with the given number of members. A quoted message is
// then only an example.
func ForGroup(h wording.Headline, members int64) wording.Headline {
	if members > 1 && apierror.IsQuote(h.Error) {
		h.Detail += " errors such as"
	}
	return h
}

// NoError is the value of inspect.Filter.Error for the steps that have had no failure.
const NoError = "none"

// Values of inspect.Filter.Code that are not stored with a step.
const (
	CodeConflict    saga.ReasonCode = "conflict"     // a delivered result contradicts the recorded one
	CodeNotConsumed saga.ReasonCode = "not_consumed" // the destination is overdue to read the event
	CodeAfterPivot  saga.ReasonCode = "after_pivot"  // a cancel followed a pivot and awaits a decision
	CodeOther       saga.ReasonCode = "other"        // the step has no code
)
