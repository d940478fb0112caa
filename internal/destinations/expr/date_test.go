package expr_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDate_ReferenceExamples(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/reference/destinations/expressions.md")
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(page), "\n## Dates and time zones\n")
	section, _, _ = strings.Cut(section, "\n## ")
	event := regexp.MustCompile("(?s)```json\n(.*?)```").FindStringSubmatch(section)[1]
	want := map[string]string{}
	for _, row := range regexp.MustCompile("(?m)^\\| `(.+?)` \\| `(.+?)` \\|").FindAllStringSubmatch(section, -1) {
		source := row[1]
		if strings.HasPrefix(source, "%") {
			source = fmt.Sprintf("date(event.paidAt, 'Europe/Berlin', '%s')", source)
		}
		want[source] = `"` + row[2] + `"`
	}
	require.Len(t, want, strings.Count(section, "\n| `"), "every row is an example")
	assertResults(t, event, want)
}

func TestDate_AddsCalendarDays(t *testing.T) {
	t.Parallel()
	assertResults(t, "{}", map[string]string{
		"date('2024-03-01 00:30:00.5+01', 'Europe/Berlin', '%F', -1)": `"2024-02-29"`,
		// The clocks change earlier on that day.
		"date('2024-03-30T12:00+01', 'Europe/Berlin', '%F %T%z', 1)": `"2024-03-31 12:00:00+0200"`,
		// The time is skipped.
		"date('2024-03-30T02:30+01', 'Europe/Berlin', '%F %T%z', 1)":    `"2024-03-31 03:30:00+0200"`,
		"date('2024-09-07T00:30-04', 'America/Santiago', '%F %T%z', 1)": `"2024-09-08 01:30:00-0300"`,
		// The time occurs twice.
		"date('2024-10-26T02:30+02', 'Europe/Berlin', '%F %T%z', 1)": `"2024-10-27 02:30:00+0200"`,
		"date('2024-10-27T02:30+01', 'Europe/Berlin', '%F %T%z', 0)": `"2024-10-27 02:30:00+0100"`,
	})
}

func TestDate_CopiesOtherText(t *testing.T) {
	t.Parallel()
	assertResults(t, order, map[string]string{"date(event.at, 'UTC', 'Jan 2006 %Y年 %%d')": `"Jan 2006 2026年 %d"`})
}

func TestDate_NeverGuesses(t *testing.T) {
	t.Parallel()
	assertErrors(t, order, map[string]string{
		"date(cut(event.at, 19), 'UTC')":        "has no time zone",
		"date(cut(event.at, 10), 'UTC')":        "is not a time",
		"date(event.secret, 'UTC')":             "is not a time",
		"date(event.pin, 'UTC')":                "convert Unix seconds",
		"date(event.note, 'UTC')":               "expected a time, got null",
		"date(event.at, event.note)":            "expected the name of a time zone",
		"date(event.at, 'UTC', event.secret)":   "no % directive",
		"date(event.at, 'UTC', '%F' + '%')":     "unknown % directive",
		"date(event.at, 'UTC', event.pin)":      "date failed",
		"date(event.at, 'UTC', '%F', 1.5)":      "must be an integer",
		"date(event.at, 'UTC', '%F', event.id)": "must be an integer",
	})
}

func TestZones_ExcludeThatOfTheHost(t *testing.T) {
	t.Parallel()
	for _, zone := range []string{"", "Local", "localtime", "posixrules", "right/UTC", "/etc/localtime", "Europe", "Europe/Xcanary"} {
		assertErrors(t, fmt.Sprintf(`{"zone":%q}`, zone), map[string]string{
			"date(timestamp(0), event.zone)":    "the time zone is unknown",
			"timestamp(0).getHours(event.zone)": "the time zone is unknown",
		})
	}
	assertResults(t, order, map[string]string{
		"timestamp(event.at).getHours()":                  "8",
		"timestamp(event.at).getHours('+01:00')":          "9",
		"timestamp(event.at).getHours('Asia/Tokyo')":      "17",
		"string(timestamp(event.at) + duration('4800h'))": `"2026-11-17T10:00:00+02:00"`,
	})
}
