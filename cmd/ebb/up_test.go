package main

import (
	"bytes"
	"context"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/cmd/internal/infra"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/process/runfile"
	"github.com/ebbline/ebb/producer/sample/postgres"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// occupiedAddr returns an address that is in use for the duration of the test.
func occupiedAddr(t *testing.T) string {
	t.Helper()
	ln, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = ln.Close() })
	return ln.Addr().String()
}

func TestUp_PortInUseNamesFlag(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	addr := occupiedAddr(t)
	for _, flag := range []string{"--http", "--simulator-http"} {
		other := map[string]string{"--http": "--simulator-http", "--simulator-http": "--http"}[flag]
		data := t.TempDir()
		status, _, stderr := ebb(t, "up", "--data", data, flag, addr, other, "127.0.0.1:0")
		require.Equal(t, exitUsage, status)
		require.Contains(t, stderr, addr)
		require.Contains(t, stderr, "choose another address with "+flag+"\n")
		require.NoDirExists(t, filepath.Join(data, "postgres"), "no server should have started")
	}
}

func TestListen_FallsBackToFreePort(t *testing.T) {
	t.Parallel()
	busy := occupiedAddr(t)
	ln, err := listen(t.Context(), "", busy, "--http")
	require.NoError(t, err)
	defer ln.Close()
	require.NotEqual(t, busy, ln.Addr().String())
}

func TestUp_ExitsCleanlyDuringStartup(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var out, errs bytes.Buffer
	status := run(ctx, []string{"up", "--data", t.TempDir(), "--http", "127.0.0.1:0", "--simulator-http", "127.0.0.1:0"}, &out, &errs)
	require.Equal(t, exitOK, status, errs.String())
}

func TestUp_ReportsLockHolder(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	lock, err := infra.Lock(dir)
	require.NoError(t, err)
	defer lock.Close()

	require.NoError(t, runfile.File{PID: 1 << 30, HTTP: "http://127.0.0.1:1"}.Write(dir))
	status, _, stderr := ebb(t, "up", "--data", dir)
	require.Equal(t, exitUsage, status)
	require.Equal(t, "ebb: another ebb instance is using "+dir+": stop it, or choose another directory with --data\n",
		stderr, "the run file is stale")

	require.NoError(t, runfile.File{PID: os.Getpid(), HTTP: "http://127.0.0.1:1"}.Write(dir))
	_, _, stderr = ebb(t, "up", "--data", dir)
	require.Contains(t, stderr, "another ebb instance is using "+dir+" at http://127.0.0.1:1 (process ")
}

func TestUp_RejectsOtherUsersDirectory(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	if os.Getuid() != 0 {
		t.Skip("changing file ownership requires root")
	}
	dir := t.TempDir()
	lock, err := infra.Lock(dir)
	require.NoError(t, err)
	require.NoError(t, lock.Close())
	require.NoError(t, os.Chown(filepath.Join(dir, "lock"), 65534, 65534))
	status, _, stderr := ebb(t, "up", "--data", dir)
	require.Equal(t, exitUsage, status)
	require.Equal(t, "ebb: "+dir+" is owned by another user: remove it, or choose another directory with --data\n", stderr)
}

// Each demo run creates new orders and prints only those.
func TestUp_DemoCreatesNewOrders(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	args := []string{
		"up", "--demo", "2", "--exit", "--quiet", "--data", dir, "--http", "127.0.0.1:0", "--simulator-http", "127.0.0.1:0",
		"--postgres", testkit.DB(t), "--slot", testkit.Name(t, "slot"),
	}
	installation := harness.NewInstallation(t, "SAMPLE_DSN="+testkit.DB(t))
	for _, orders := range []string{"1 +Completed .*\n2 +Completed .*", "3 +Completed .*\n4 +Completed .*"} {
		r := installation.Exec(args...)
		require.Equal(t, exitOK, r.Code, r.Stderr)
		require.Regexp(t, "^Logs: "+regexp.QuoteMeta(filepath.Join(dir, "ebb.log"))+"\n\nORDER .*\n"+orders+
			"\n\n2 orders: 2 completed, 0 undone, 0 need action; ledger consistent\n$", r.Stdout)
		require.Equal(t, "stopped: 0 sagas open, 0 need action\n", r.Stderr)
	}
	log, err := os.ReadFile(filepath.Join(dir, "ebb.log"))
	require.NoError(t, err)
	require.Regexp(t, `(?s)msg=starting.*msg=starting`, string(log))
}

func TestUp_StatusAgreesWithReadyMessage(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	installation := harness.NewInstallation(t, "EBB_DATA="+t.TempDir(), "SAMPLE_DSN="+testkit.DB(t, postgres.Migrate))
	up := installation.StartCommand("up", "--http", "127.0.0.1:0", "--simulator-http", "127.0.0.1:0",
		"--postgres", testkit.DB(t), "--slot", testkit.Name(t, "slot"))
	up.WaitLine("msg=ready")
	status := installation.Exec("status")
	require.Contains(t, status.Stdout, "1 service ready", status.Stderr)
	require.NotContains(t, up.Output(), "failed to read destination files", "the built-in files need no directory")
	require.Equal(t, exitOK, up.Stop())
}

func TestSampleDatabase_IsUniquePerInstallation(t *testing.T) {
	t.Parallel()
	require.Equal(t, "orders", sampleDatabase(names.Default.Slot()))
	require.Equal(t, "eu_orders", sampleDatabase(names.Namespace("eu").Slot()))
	require.Equal(t, "staging_orders", sampleDatabase("staging"))
}
