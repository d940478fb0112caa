package main

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

func TestFlags_TimesAndDurations(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	parse := func(args ...string) *cli {
		var c cli
		parser, err := newParser(&c, io.Discard, io.Discard, func(int) {})
		require.NoError(t, err)
		_, err = parser.Parse(args)
		require.NoError(t, err)
		return &c
	}
	date := time.Date(2026, 12, 24, 0, 0, 0, 0, time.UTC)
	require.Equal(t, date, parse("recover", "--dry-run", "--since", "2026-12-24Z").Recover.Since)
	cancel := parse("saga", "cancel", "--until", "2026-12-24Z").Saga.Cancel
	require.Equal(t, date, cancel.Filter.Until)
	require.True(t, cancel.Filter.Since.IsZero())
	require.Equal(t, 720*time.Hour, parse("admin", "retention", "--keep", "30d").Admin.Retention.Keep)
	require.Equal(t, 24*time.Hour, parse("run", "simulator", "rates", "--latency", "crm=1d").Service.Simulator.Rates.Latency["crm"])

	for want, args := range map[string][]string{
		`--since: invalid time "soon"`:  {"saga", "retry", "--since", "soon"},
		"--since: must not be empty":    {"saga", "cancel", "--since", ""},
		"--until must not be repeated":  {"saga", "cancel", "--until", "1d", "--until", "2d"},
		`--keep: invalid duration "90"`: {"admin", "retention", "--keep", "90"},
	} {
		status, _, stderr := ebb(t, args...)
		require.Equal(t, exitUsage, status)
		require.Contains(t, stderr, want)
	}
}
