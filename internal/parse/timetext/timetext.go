// Package timetext parses the durations and times that users write in flags, files and forms.
package timetext

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/parse/pasted"
)

var daysPattern = regexp.MustCompile(`^([0-9.]+)d([0-9].*)?$`)

// ParseDuration is like [time.ParseDuration], but also accepts a leading number of 24-hour days, as
// in 90d or 1d12h.
func ParseDuration(text string) (time.Duration, error) {
	d, err := time.ParseDuration(text)
	if m := daysPattern.FindStringSubmatch(text); m != nil {
		d, err = parseUnits(m[1], 24, m[2])
	}
	if err != nil {
		return 0, fmt.Errorf("invalid duration %q: use a format such as 30s, 15m, 2h or 1d", text)
	}
	return d, nil
}

// parseUnits parses a number of units that each have the given hours, and adds rest, which is a duration or empty.
func parseUnits(number string, hours int64, rest string) (time.Duration, error) {
	asHours, err := time.ParseDuration(number + "h")
	if err != nil {
		return 0, err
	}
	added, err := time.ParseDuration("0s" + rest)
	if err != nil {
		return 0, err
	}
	if int64(asHours) > int64(math.MaxInt64-added)/hours {
		return 0, strconv.ErrRange
	}
	return time.Duration(int64(asHours)*hours) + added, nil
}

var weeksPattern = regexp.MustCompile(`^([0-9.]+)w$`)

// ParseAgo parses a positive duration before now, as in 1d or 2h ago. It also accepts a number of weeks, as in 1w.
func ParseAgo(text string) (ago time.Duration, ok bool) {
	text = strings.TrimSuffix(pasted.Trim(text), " ago")
	ago, err := ParseDuration(text)
	if m := weeksPattern.FindStringSubmatch(text); m != nil {
		ago, err = parseUnits(m[1], 7*24, "")
	}
	return ago, err == nil && ago > 0
}

// timeLayouts lists the absolute formats, with "T" standing for either "T" or a space.
var timeLayouts = []string{time.RFC3339, "2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly}

// ParseTime parses a duration before now (1w, 2h ago), a time of the current day (09:00), a date
// (2026-12-24, meaning its start), or a date and time (2026-12-24 09:00, RFC 3339). Times without
// an offset are UTC. The empty string yields the zero time.
func ParseTime(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	text = pasted.Trim(text)
	if ago, ok := ParseAgo(text); ok {
		return now.Add(-ago).UTC(), nil
	}
	if clock, err := time.Parse("15:04", text); err == nil {
		y, m, d := now.UTC().Date()
		return time.Date(y, m, d, clock.Hour(), clock.Minute(), 0, 0, time.UTC), nil
	}
	for _, layout := range timeLayouts {
		at, err := time.Parse(layout, strings.Replace(strings.TrimSuffix(text, " UTC"), " ", "T", 1))
		if err != nil {
			continue
		}
		if at.IsZero() { // callers would treat it as no bound
			return at, fmt.Errorf("%q is out of range", text)
		}
		return at, nil
	}
	return time.Time{}, fmt.Errorf("invalid time %q: use a format such as 1d, 2h ago, 09:00, 2026-12-24 or 2026-12-24T09:00:00Z", text)
}
