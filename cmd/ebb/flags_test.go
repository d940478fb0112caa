package main

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestFlags_TimesAndDurations(t *testing.T) {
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
	require.Equal(t, date, parse("reconcile", "--since", "2026-12-24").Reconcile.Since)
	cancel := parse("cancel", "--to", "2026-12-24").Cancel
	require.Equal(t, date, cancel.To)
	require.True(t, cancel.From.IsZero())
	require.Equal(t, 720*time.Hour, parse("retention", "--keep", "30d").Retention.Keep)
	require.Equal(t, 24*time.Hour, parse("simulator", "rates", "--latency", "crm=1d").Simulator.Rates.Latency["crm"])

	for want, args := range map[string][]string{
		`--since: invalid time "soon"`:  {"retry", "--since", "soon"},
		"--from: must not be empty":     {"cancel", "--from", ""},
		"--to must not be repeated":     {"cancel", "--to", "1d", "--to", "2d"},
		`--keep: invalid duration "90"`: {"retention", "--keep", "90"},
	} {
		status, _, stderr := ebb(t, args...)
		require.Equal(t, exitUsage, status)
		require.Contains(t, stderr, want)
	}
}
