package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/test/testkit"
)

func TestStatus_ReportsFailuresThatReadinessOmits(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	users := filepath.Join(t.TempDir(), "users.yaml")
	require.NoError(t, os.WriteFile(users, []byte("users: [{ name: ada, role: admin }]"), 0o600))
	p := startPipeline(t, "testdata/destinations", "--users", users)
	pool := testkit.Pool(t, p.run.DSN)
	await := func(want int, text string) {
		t.Helper()
		testkit.Eventually(t, func() (bool, string) {
			status, stdout, stderr := p.ebb("status")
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

func TestWatchStatus_ContinuesAfterErrorUntilInterrupted(t *testing.T) {
	t.Parallel()
	watch := func(e env) (stdout string) {
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		var out, errs strings.Builder
		e.ctx = ctx
		e.stdout = &out
		e.stderr = &errs
		reads := 0
		require.NoError(t, watchStatus(&e, time.Nanosecond, statusPrinter{}, func() (health.Status, error) {
			reads++
			switch reads {
			case 1:
				return health.StatusOf(inspect.Finding{Message: "billing is down"}), nil
			case 2:
				return health.Status{}, errors.New("connection lost")
			case 4:
				interrupt()
			}
			return health.Status{}, ctx.Err()
		}))
		require.Contains(t, errs.String(), "connection lost")
		require.NotContains(t, errs.String(), "interrupted")
		return out.String()
	}
	plain := watch(env{})
	require.Regexp(t, "(?s)billing is down.*No problems found", plain)
	require.NotContains(t, plain, "\x1b")
	require.Equal(t, 3, strings.Count(watch(env{live: true}), clearScreen))
	require.Len(t, parseJSONLines(t, watch(env{json: true})), 2)
}
