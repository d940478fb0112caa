package timetext_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/parse/timetext"
)

func TestParseTime(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 26, 1, 0, 0, 0, time.FixedZone("", 2*60*60)) // December 25 in UTC
	for text, want := range map[string]string{
		"1d":                        "2026-12-24 23:00:00",
		"1w":                        "2026-12-18 23:00:00",
		"0.5w":                      "2026-12-22 11:00:00",
		"2w ago":                    "2026-12-11 23:00:00",
		"1.5d":                      "2026-12-24 11:00:00",
		"1d30m ago":                 "2026-12-24 22:30:00",
		"2h ago":                    "2026-12-25 21:00:00",
		"09:00":                     "2026-12-25 09:00:00",
		"2026-12-24":                "2026-12-24 00:00:00",
		"2026-12-24 09:30":          "2026-12-24 09:30:00",
		"2026-12-24 09:30:05Z":      "2026-12-24 09:30:05", // as the CLI prints it
		"2026-12-24 09:30:05 UTC":   "2026-12-24 09:30:05", // as the console prints it
		"09:00Z":                    "2026-12-25 09:00:00",
		"9:00 utc":                  "2026-12-25 09:00:00",
		"09:00+02:00":               "2026-12-26 07:00:00", // it is already December 26 there
		"2026-12-24Z":               "2026-12-24 00:00:00",
		"2026-12-24 09:30 -0500":    "2026-12-24 14:30:00",
		"2026-12-24 09:30:05.25+01": "2026-12-24 08:30:05", // as PostgreSQL prints it
		"2026-12-24T09:30:00+01:00": "2026-12-24 08:30:00",
	} {
		got, err := timetext.ParseTime(text, now)
		require.NoError(t, err, text)
		require.Equal(t, want, got.UTC().Format(time.DateTime), text)
	}
	for _, text := range []string{
		" ", "d", ".d", "7", "-2h", "0s", "1d2", "1d-2h", "999999d", "99999w", "09:00 ago", "2026-02-30", "0001-01-01",
		"Z", "+01:00", "25:00Z", "09:00+99:00", "09:00 EST", "2026-12-2409:00", "2026-12-24T", "2026-12-24-09:00",
		"30501w", "213504d", "106751d24h", "1.2.3w", // 30501w and 213504d would wrap around to a few days
	} {
		_, err := timetext.ParseTime(text, now)
		require.Error(t, err, text)
	}
}

func TestLacksOffset(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"09:00", "9:00:30", "2026-12-24", "2026-12-24 09:00", " 2026-12-24T09:00:00.5\u00a0"} {
		require.True(t, timetext.LacksOffset(text), text)
	}
	for _, text := range []string{"", "2h", "1w ago", "soon", "2026-02-30", "09:00Z", "2026-12-24 UTC", "2026-12-24T09:00-05:00"} {
		require.False(t, timetext.LacksOffset(text), text)
	}
}
