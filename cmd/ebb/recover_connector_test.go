package main

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/cmd/internal/project"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// After Kafka loses its data, Connect reports the cached status but fails every change.
func TestRecover_ReportsStalledConnect(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	r := newLostSlotFixture(t)
	stalled := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.Method == http.MethodGet {
			http.Redirect(w, req, r.connect.URL+req.URL.Path, http.StatusFound)
			return
		}
		// A connection reset is handled like a timeout, without the wait.
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			_ = conn.(*net.TCPConn).SetLinger(0)
			_ = conn.Close()
		}
	}))
	defer stalled.Close()

	status, _, stderr := ebb(t, append([]string{"recover", "--source", "booking", "--connect", stalled.URL}, r.args...)...)
	require.Equal(t, exitUnreachable, status, stderr)
	require.Contains(t, stderr, "restart the Kafka Connect workers")
	require.NotRegexp(t, "address (is )?from", stderr, "the error must not blame the broker address")
}

func TestRecover_ComparesSlotWithConnectorOffsets(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	r := newRecoveryFixture(t)
	status, _, stderr := r.recover("--accept-loss")
	require.Equal(t, exitOK, status, stderr)
	db := r.addSource("booking")
	slot := names.SourceStream(r.slot(), "booking").Slot
	_, err := db.Exec(t.Context(), "CHECKPOINT") // flushes WAL for the slot to advance over
	require.NoError(t, err)
	var confirmed uint64
	require.NoError(t, db.QueryRow(t.Context(),
		"SELECT (end_lsn - '0/0')::bigint FROM pg_replication_slot_advance($1, pg_current_wal_lsn())", slot).Scan(&confirmed))
	// The slot must be behind, or the dry run would look up rows that the fake connector never publishes.
	_, err = db.Exec(t.Context(), "SELECT pg_logical_emit_message(true, 'test', '')")
	require.NoError(t, err)

	for lsn, want := range map[uint64]int{confirmed: exitOK, confirmed - 1: exitFailed} {
		r.connect.Lock()
		r.connect.LSN = lsn
		r.connect.Unlock()
		status, stdout, stderr := r.recover("--dry-run")
		require.Equal(t, want, status, stdout+stderr)
	}
}

// A restored database may not know the latest versions, so new ones would reuse their numbers.
func TestApply_RefusesUnrecoveredDatabase(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	r := newRecoveryFixture(t)
	dir := dirWith(t, string(project.EchoDestination("echo", "example", "example.created")))
	apply := append([]string{"apply", "--destinations", dir}, r.args...)
	_, stderr := requireExit(t, exitRejected, apply...)
	require.Contains(t, stderr, "ebb recover")

	harness.NewInstallation(t).StartCommand(append(apply, "--watch")...).WaitLine("ebb recover")
	require.False(t, queryBool(t, testkit.Pool(t, r.args[1]), "SELECT EXISTS (SELECT FROM ebb.destinations)"))
}
