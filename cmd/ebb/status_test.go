package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

func TestStatus_ReportsFailuresThatReadinessOmits(t *testing.T) {
	t.Parallel()
	users := filepath.Join(t.TempDir(), "users.yaml")
	require.NoError(t, os.WriteFile(users, []byte("users: [{ name: ada, role: admin }]"), 0o600))
	p := startPipeline(t, "testdata/destinations", "--users", users)
	pool := testkit.Pool(t, p.run.DSN)
	await := func(want int, text string) {
		t.Helper()
		testkit.Eventually(t, func() (bool, string) {
			status, stdout, stderr := ebb(t, "status", "--data", p.data)
			return status == want && strings.Contains(stdout, text), stdout + stderr
		})
	}

	_, err := pool.Exec(t.Context(), `ALTER TABLE ebb.operations ADD CONSTRAINT never_ends CHECK (finished_at IS NULL);
		INSERT INTO ebb.operations (action, selection, who, reason, rate) VALUES ('retry', '', 'ada', 'test', 0)`)
	require.NoError(t, err)
	require.NoError(t, os.Rename(users, users+".old"))
	await(1, "never_ends")
	await(1, "the previous users still have access")

	_, err = pool.Exec(t.Context(), "ALTER TABLE ebb.operations DROP CONSTRAINT never_ends")
	require.NoError(t, err)
	require.NoError(t, os.Rename(users+".old", users))
	await(exitOK, "")
}
