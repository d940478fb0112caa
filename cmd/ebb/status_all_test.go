package main

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

// TestDoctor_RunningPipeline checks that a healthy `ebb up` has no errors, and that a problem
// produces exit code 1 and a suggested fix.
func TestDoctor_RunningPipeline(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	p := startPipeline(t, "testdata/destinations")
	files := "--destinations=testdata/destinations"
	out := p.mustRun("status", "--all", "--slot", p.slot, files)
	require.Contains(t, out, " 0 errors")
	require.Contains(t, out, "no Kafka Connect URL configured")

	stdout, stderr := p.requireExit(exitFailed, "status", "--all", "--slot", "another", files, "--json")
	require.Contains(t, stderr, "checks failed")
	byID := map[string]map[string]any{}
	for _, f := range parseJSONLines(t, stdout) {
		byID[f["id"].(string)] = f
	}
	require.Equal(t, "error", byID["slot.missing"]["level"])
	require.Contains(t, byID["slot.missing"]["next"], "ebb recover")
	require.Equal(t, "ok", byID["destinations.applied"]["level"])

	other := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(other, "crm.yaml"), []byte("destination: crm\n"), 0o600))
	stdout, _ = p.requireExit(exitFailed, "status", "--all", "--slot", p.slot, "--destinations", other)
	require.Contains(t, strings.Join(strings.Fields(stdout), " "), "crm.yaml is invalid: the destination receives no events")
	require.Contains(t, stdout, "→ ebb check --destinations "+other+"\n")

	// No service watches this directory, so the modified file is never applied.
	require.NoError(t, os.CopyFS(other, os.DirFS("testdata/destinations")))
	text, err := os.ReadFile(filepath.Join(other, "billing.yaml"))
	require.NoError(t, err)
	for change, says := range map[string]string{
		"concurrency: 3\n": `billing.yaml has unapplied changes: version 1 is still in use`,
		"urll: x\n":        `billing.yaml is invalid: version 1 is still in use`,
	} {
		require.NoError(t, os.WriteFile(filepath.Join(other, "billing.yaml"), append(text, change...), 0o600))
		stdout, _ = p.requireExit(exitFailed, "status", "--all", "--slot", p.slot, "--destinations", other)
		require.Contains(t, strings.Join(strings.Fields(stdout), " "), says)
	}

	resp, err := http.Get(p.run.Ops + "/metrics")
	require.NoError(t, err)
	defer resp.Body.Close()
	metrics, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.Contains(t, string(metrics), `ebb_ready{check="slot"} 1`)
}

// At startup, a service reports the same problem as `ebb status --all`.
func TestService_RejectsUnmigratedDatabase(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	s := testkit.DB(t)
	status, _, stderr := ebb(t, "run", "compensator", "--dsn", s, "--brokers", "127.0.0.1:1",
		"--registry", "http://127.0.0.1:1", "--data", t.TempDir())
	require.Equal(t, exitFailed, status)
	require.Contains(t, stderr, "tables are missing")
	require.Contains(t, stderr, "ebb admin migrate")
}
