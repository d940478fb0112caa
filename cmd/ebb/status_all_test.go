package main

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/test/testkit"
)

// A problem of the database's setup appears in the status, with or without --all, the console and the metrics.
func TestStatus_AgreesWithConsoleAndMetrics(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	p := startPipeline(t, "testdata/destinations")
	await := func(url, want string, present bool) {
		t.Helper()
		testkit.Eventually(t, func() (bool, string) {
			resp, err := http.Get(url)
			require.NoError(t, err)
			defer resp.Body.Close()
			body, err := io.ReadAll(resp.Body)
			require.NoError(t, err)
			return strings.Contains(string(body), want) == present, string(body)
		})
	}
	testkit.Eventually(t, func() (bool, string) {
		out := p.status("--all")
		return strings.Contains(out, "No problems found") && strings.Contains(out, "the relay streams it"), out
	})
	await(p.run.Ops+"/metrics", `ebb_slot_lag_bytes{subject="outbox"}`, true)

	pool := testkit.Pool(t, p.run.DSN)
	execSQL(t, pool, "ALTER DATABASE "+pool.Config().ConnConfig.Database+" SET synchronous_commit = off")
	await(p.run.Ops+"/metrics", `ebb_findings{code="database.setting",severity="error",subject="database"} 1`, true)
	await(p.run.HTTP+"/api/status", `"code":"database.setting"`, true)
	await(p.run.HTTP+"/", "synchronous_commit is off", true)
	await(p.run.Ops+"/readyz", "synchronous_commit", false)
	require.Contains(t, p.status("--all"), "synchronous_commit is off")
	stdout, _ := p.requireExit(exitFailed, "status", "--json")
	var status health.Status
	require.NoError(t, json.Unmarshal([]byte(stdout), &status))
	require.Len(t, status.Findings, 1, stdout)

	for statement := range strings.Lines(status.Findings[0].Fix.SQL) {
		execSQL(t, pool, statement)
	}
	p.mustRun("status")
}

// At startup, a service reports the same problem as `ebb status`.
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
