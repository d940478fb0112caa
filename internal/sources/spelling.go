package sources

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// placeholderLine matches a comment that stands for a missing rule, and captures its event type.
var placeholderLine = regexp.MustCompile(`(?m)^[ \t]*#[ \t]*("[^\n]*?"|\S+): ` + Placeholder + `\b`)

// PlaceholderTypes returns the event types for which `ebb source add` has left a comment in place of a rule.
func (s *Spec) PlaceholderTypes() []string {
	var types []string
	for _, match := range placeholderLine.FindAllSubmatch(s.Text, -1) {
		eventType := string(match[1])
		if unquoted, err := strconv.Unquote(eventType); err == nil {
			eventType = unquoted
		}
		types = append(types, eventType)
	}
	return types
}

// ListedTypes returns the event types that the file names as creates or cancels, or with a rule or a placeholder.
func (s *Spec) ListedTypes() []string {
	return slices.Concat(s.CreatedBy, s.CanceledBy, s.UniqueTypes(), s.PlaceholderTypes())
}

// SimilarType returns the first of the known event types that is one typo away from eventType, or "". A looser match
// would take order.captured for a misspelling of order.canceled, because the types of a source share most of their letters.
func SimilarType(eventType string, known []string) string {
	for _, other := range known {
		if other != eventType && differsByOneTypo(other, eventType) {
			return other
		}
	}
	return ""
}

// separators removes the characters between the words of an event type.
var separators = strings.NewReplacer(".", "", "_", "", "-", "", ":", "", "/", "", " ", "")

// differsByOneTypo reports whether adding, removing or replacing at most one byte, or swapping two neighbors, turns a
// into b. It ignores case and separators, so OrderShiped is one typo away from order.shipped.
func differsByOneTypo(a, b string) bool {
	a = separators.Replace(strings.ToLower(a))
	b = separators.Replace(strings.ToLower(b))
	for a != "" && b != "" && a[0] == b[0] {
		a = a[1:]
		b = b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a = a[:len(a)-1]
		b = b[:len(b)-1]
	}
	isSwap := len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
	return isSwap || len(a) <= 1 && len(b) <= 1
}
