package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
)

func TestPprof_RequiresLoopback(t *testing.T) {
	t.Parallel()
	for _, addr := range []string{"0.0.0.0:0", "192.0.2.1:6060", "example.org:6060", ":6060", "6060"} {
		_, err := listenPprof(t.Context(), addr)
		var usage *cmderr.UsageError
		require.ErrorAs(t, err, &usage, addr)
		require.ErrorContains(t, err, "--pprof", addr)
	}
	for _, addr := range []string{"127.0.0.1:0", "localhost:0"} {
		ln, err := listenPprof(t.Context(), addr)
		require.NoError(t, err, addr)
		require.NoError(t, ln.Close())
	}
}
