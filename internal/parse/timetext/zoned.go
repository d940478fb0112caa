package timetext

import (
	"errors"
	"regexp"
	"strings"
	"time"
)

// Errors returned by ParseZoned. Each completes a sentence about the value, and none quotes it.
var (
	ErrNotATime = errors.New("is not a time such as 2030-01-31T18:00:00Z")
	ErrNoZone   = errors.New("has no time zone; it needs Z or an offset such as +01:00")
)

// zoneName matches the suffix of RFC 9557, which Java's ZonedDateTime writes after the offset.
var zoneName = regexp.MustCompile(`\[[\w/+-]+\]$`)

// ParseZoned parses a time with an offset from UTC. Besides RFC 3339, it accepts the variants that PostgreSQL, Python and
// Java write: a space for the T, no seconds, a shorter offset, and a zone's name in brackets.
func ParseZoned(text string) (time.Time, error) {
	text = zoneName.ReplaceAllString(text, "")
	text = strings.Replace(strings.ToUpper(text), " ", "T", 1)
	for _, local := range []string{"2006-01-02T15:04:05", "2006-01-02T15:04"} {
		for _, offset := range []string{"Z07:00", "Z0700", "Z07"} {
			at, err := time.Parse(local+offset, text)
			if err == nil {
				return at, nil
			}
		}
		_, err := time.Parse(local, text)
		if err == nil {
			return time.Time{}, ErrNoZone
		}
	}
	return time.Time{}, ErrNotATime
}
