package wording

import (
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Capitalize returns text with its first letter in uppercase.
func Capitalize(text string) string {
	first, size := utf8.DecodeRuneInString(text)
	if size == 0 {
		return ""
	}
	return string(unicode.ToUpper(first)) + text[size:]
}

// List joins items as in "a, b and c".
func List(items []string) string {
	last := len(items) - 1
	if last < 1 {
		return strings.Join(items, "")
	}
	return strings.Join(items[:last], ", ") + " and " + items[last]
}

// Number formats n with thousands separators.
func Number[T int | int64](n T) string { return Decimal(strconv.FormatInt(int64(n), 10)) }

// Decimal adds thousands separators to an exact decimal, such as "-1234.50". It keeps every digit.
func Decimal(text string) string {
	start := len(text) - len(strings.TrimPrefix(text, "-"))
	end := len(text) - len(strings.TrimLeft(text[start:], "0123456789"))
	for i := end - 3; i > start; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// Money formats an exact amount in major units, such as "1,234.50 EUR".
func Money(amount, currency string) string { return Decimal(amount) + " " + currency }

// Duration formats d in its largest whole unit, such as "14 min". It rounds down.
func Duration(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d < time.Minute:
		return Number(int64(max(d, 0)/time.Second)) + " s"
	case d < 2*time.Hour:
		return Number(int64(d/time.Minute)) + " min"
	case d < 2*day:
		return Number(int64(d/time.Hour)) + " h"
	}
	return Number(int64(d/day)) + " days"
}

// UTC formats t in UTC for people, such as "2026-03-01 09:30:00".
func UTC(t time.Time) string { return t.UTC().Format(time.DateTime) }

// ISO formats t in UTC for programs, as RFC 3339 with full precision.
func ISO(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

// Relative formats t as seen from now, such as "14 min ago" or "in 23 h". It has no unit below a minute, so
// that a page which shows it rarely changes.
func Relative(now, t time.Time) string {
	since := now.Sub(t)
	switch {
	case since >= time.Minute:
		return Duration(since) + " ago"
	case since <= -time.Minute:
		return "in " + Duration(-since)
	}
	return "just now"
}
