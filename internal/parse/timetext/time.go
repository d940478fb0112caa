package timetext

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/parse/pasted"
)

// ParseTime parses a duration before now (1w, 2h ago), a time of the current day (09:00), a date
// (2026-12-24, meaning its start), or a date and time (2026-12-24 09:00, RFC 3339). The last three may end
// in Z, UTC or an offset, and are otherwise in UTC. The empty string yields the zero time.
//
// A caller that changes something must first rule out [LacksOffset], unless it has told the user the zone.
func ParseTime(text string, now time.Time) (time.Time, error) {
	return ParseTimeIn(text, now, time.UTC)
}

// ParseTimeIn is like [ParseTime], but takes a time without an offset to be in zone.
func ParseTimeIn(text string, now time.Time, zone *time.Location) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	text = pasted.Trim(text)
	if ago, ok := ParseAgo(text); ok {
		return now.Add(-ago).UTC(), nil
	}
	at, ok := parseAbsolute(text, now, zone)
	if !ok {
		const formats = "1d, 2h ago, 09:00Z, 2026-12-24Z or 2026-12-24T09:00+01:00"
		return time.Time{}, fmt.Errorf("invalid time %q: use a format such as %s", text, formats)
	}
	if at.IsZero() { // callers would treat it as no bound
		return at, fmt.Errorf("%q is out of range", text)
	}
	return at, nil
}

// LacksOffset reports whether text is a valid clock time or date that does not say which zone it is in. Ebb cannot know
// that zone. Even the machine's may be that of a container, and not the operator's.
func LacksOffset(text string) bool {
	text = pasted.Trim(text)
	_, isValid := parseAbsolute(text, time.Now(), time.UTC)
	return isValid && absolutePattern.FindStringSubmatch(text)[offsetPart] == ""
}

// absolutePattern matches a date, a clock time or both, and an optional offset.
var absolutePattern = regexp.MustCompile(
	`(?i)^(\d{4}-\d\d-\d\d)?(?:(?:^|[T ])(\d\d?:\d\d)(:\d\d(?:[.,]\d+)?)?)? ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?$`)

// The groups of absolutePattern.
const (
	datePart = iota + 1
	clockPart
	secondsPart
	offsetPart
)

func parseAbsolute(text string, now time.Time, zone *time.Location) (at time.Time, ok bool) {
	parts := absolutePattern.FindStringSubmatch(text)
	if parts == nil || parts[datePart] == "" && parts[clockPart] == "" {
		return time.Time{}, false
	}
	if strings.HasPrefix(text, parts[datePart]+"-") { // in 2026-12-24-09:00, the offset may be meant as a clock time
		return time.Time{}, false
	}
	if offset := parts[offsetPart]; offset != "" {
		zone, ok = parseOffset(offset)
		if !ok {
			return time.Time{}, false
		}
	}
	date := cmp.Or(parts[datePart], now.In(zone).Format(time.DateOnly))
	clock := cmp.Or(parts[clockPart], "00:00") + cmp.Or(parts[secondsPart], ":00")
	at, err := time.ParseInLocation(time.DateTime, date+" "+clock, zone)
	return at, err == nil
}

// parseOffset parses Z, UTC, or an offset such as +01:00, +0100 or +01.
func parseOffset(text string) (zone *time.Location, ok bool) {
	if strings.EqualFold(text, "Z") || strings.EqualFold(text, "UTC") {
		return time.UTC, true
	}
	for _, layout := range []string{"-07:00", "-0700", "-07"} {
		if at, err := time.Parse(layout, text); err == nil {
			_, seconds := at.Zone()
			return time.FixedZone("", seconds), true
		}
	}
	return nil, false
}
