package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// TestCalls_HoldNoTransaction checks that no database transaction stays open during an HTTP call
// (G3, G12).
//
// `ebb up` has a single pool of 24 connections, and the test allows four times as many concurrent
// calls.
func TestCalls_HoldNoTransaction(t *testing.T) {
	t.Parallel()
	const out = 96
	files := flat().with(simulator.Billing, func(d *file) { d.timeout = "5m" }).texts() // longer than all waits below
	files["billing.yaml"] += fmt.Sprintf("concurrency: %d\n", out)
	s := startFiles(t, files, harness.DefaultPools)
	s.addFaults(simulator.Fault{
		ID: "hang", Destination: simulator.Billing, Direction: simulator.Do, Action: simulator.Hang, At: simulator.HangDuring,
	})
	for range out {
		s.create()
	}
	calling := func() int {
		var n int
		require.NoError(t,
			s.ebb.DB().QueryRow(testkit.Context(t), `SELECT count(*) FROM ebb.steps WHERE destination = 'billing' AND state = 'CALLING'`).Scan(&n))
		return n
	}
	most := 0
	s.until(func() (bool, string) {
		most = max(most, calling())
		return most >= 2*24, fmt.Sprintf("at most %d calls in flight", most)
	})

	// While the calls are in flight, every open transaction finishes, health checks and commands
	// work, and other steps make progress.
	open := s.transactions()
	s.until(func() (bool, string) {
		still := slices.DeleteFunc(s.transactions(), func(tx string) bool { return !slices.Contains(open, tx) })
		return len(still) == 0, fmt.Sprintf("open during a call: %q", still)
	})
	for _, path := range []string{"/healthz", "/readyz"} {
		resp, err := http.Get(s.ebb.API() + path)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		require.Equal(t, http.StatusOK, resp.StatusCode, path)
	}
	list, code := s.run("saga", "list", "--limit", "5")
	require.Zero(t, code, list)
	require.Regexp(t, "In progress|Waiting", list)
	late := s.create()
	s.until(func() (bool, string) {
		return len(s.effects(late, simulator.Inventory, simulator.Do)) == 1, "other work made no progress"
	})
	require.Positive(t, calling(), "the calls finished too early")

	s.removeFault("hang")
	s.awaitAllConfirmed(3)
	for key, n := range s.requireIdenticalRetries() {
		require.Equal(t, 1, n, key)
	}
	s.oracle()
}

// transactions returns Ebb's open transactions, each identified by PID, start time and statement.
func (s *stack) transactions() []string {
	rows, err := s.ebb.DB().Query(testkit.Context(s.t), `SELECT pid || ' ' || xact_start || ' ' || left(query, 60) FROM pg_stat_activity
		WHERE datname = current_database() AND application_name = 'ebb' AND state LIKE 'idle in transaction%'`)
	require.NoError(s.t, err)
	open, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(s.t, err)
	return open
}
