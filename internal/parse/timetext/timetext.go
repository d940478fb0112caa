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
