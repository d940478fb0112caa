package dryrun_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/dryrun"
)

func parseWithDelay(delay string) (*config.Spec, error) {
	return config.Parse("kitchen.yaml", []byte("destination: kitchen\non: placed\nhandler: go\nidempotent: true\ndelay: "+delay))
}

func TestTry_AppliesDelay(t *testing.T) {
	t.Parallel()
	try := func(delay string) dryrun.Call {
		spec, err := parseWithDelay(delay)
		require.NoError(t, err)
		calls, err := dryrun.Try(spec, config.TestCase{Event: []byte(`{"at": "2026-01-01T03:00:00+01:00", "local": "2026-01-01T03:00:00"}`)})
		require.NoError(t, err)
		return calls[0]
	}
	require.Equal(t, 48*time.Hour, try("2d").NotBefore.Sub(dryrun.StartTime))
	require.Equal(t, 2*time.Hour, try("$.at").NotBefore.Sub(dryrun.StartTime))
	require.True(t, try("$.local").Broken())
}

func TestDelay_RefusesOtherValues(t *testing.T) {
	t.Parallel()
	for _, delay := range []string{"", "60", "0s", "-5m", "event.at", `"{{ event.at }}"`, "$", "$..at", "[1m]", "2030-01-01T00:00:00Z"} {
		_, err := parseWithDelay(delay)
		require.ErrorContains(t, err, "delay", delay)
	}
}
