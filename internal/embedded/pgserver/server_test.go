package pgserver

import (
	"bufio"
	"context"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// newDir returns a directory that the server's user can access, unlike t.TempDir when running as
// root.
func newDir(t *testing.T) string {
	t.Helper()
	if testing.Short() { // testkit.Slow would be an import cycle
		t.Skip("slow; run make test-e2e")
	}
	dir, err := os.MkdirTemp("", "ebb-pgrun-")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	return dir
}

func config(dir string) Config {
	return Config{DataDir: dir, Logger: slog.New(slog.DiscardHandler), Settings: small()}
}

func mustStart(t *testing.T, cfg Config) *Server {
	t.Helper()
	s, err := Start(context.Background(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() { _ = s.Stop(context.Background()) })
	return s
}

func query(t *testing.T, dsn, sql string) string {
	t.Helper()
	conn, err := pgx.Connect(context.Background(), dsn)
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Close(context.Background())) }()
	var text string
	require.NoError(t, conn.QueryRow(context.Background(), sql).Scan(&text))
	return text
}

func TestServer_Restart(t *testing.T) {
	t.Parallel()
	dir := newDir(t)
	// Use a port below the ephemeral range, so that no other process takes it while the server is
	// down.
	port := 20000 + rand.IntN(10000)
	for !portIsFree(port) {
		port++
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "port"), []byte(strconv.Itoa(port)), 0o600))
	cfg := config(dir)
	cfg.Settings["work_mem"] = "7MB"
	s := mustStart(t, cfg)
	require.Equal(t, dir, s.DataDir())
	require.Equal(t, "logical", query(t, s.DSN("postgres"), "SHOW wal_level"))
	require.Equal(t, "on", query(t, s.DSN("postgres"), "SHOW synchronous_commit"))
	require.Equal(t, "off", query(t, s.DSN("postgres"), "SHOW fsync"))
	require.Equal(t, "127.0.0.1", query(t, s.DSN("postgres"), "SHOW listen_addresses"))
	require.Equal(t, "7MB", query(t, s.DSN("postgres"), "SHOW work_mem"))
	query(t, s.DSN("postgres"), "SELECT pg_create_logical_replication_slot('s', 'pgoutput')::text")
	require.NoError(t, s.Err())

	require.NoError(t, s.Stop(context.Background()))
	require.NoError(t, s.Stop(context.Background()), "Stop is idempotent")
	require.NoError(t, s.Err())

	cfg.Sync = true
	again := mustStart(t, cfg)
	require.Equal(t, s.DSN("x"), again.DSN("x"), "port and password survive a restart")
	require.Equal(t, "on", query(t, again.DSN("postgres"), "SHOW fsync"))
	require.Equal(t, "1", query(t, again.DSN("postgres"), "SELECT count(*)::text FROM pg_replication_slots"))
}

func TestServer_RequiresPassword(t *testing.T) {
	t.Parallel()
	s := mustStart(t, config(newDir(t)))
	info, err := os.Stat(filepath.Join(s.DataDir(), "password"))
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode().Perm())
	_, err = pgx.Connect(context.Background(), strings.Replace(s.DSN("postgres"), s.password, "wrong", 1))
	require.ErrorContains(t, err, "28P01")
}

func TestStart_RejectsSecondOwner(t *testing.T) {
	t.Parallel()
	dir := newDir(t)
	mustStart(t, config(dir))
	_, err := Start(context.Background(), config(dir))
	var inUse *InUseError
	require.ErrorAs(t, err, &inUse)
	require.Equal(t, os.Getpid(), inUse.PID)
}

func TestServer_ReportsUnexpectedExit(t *testing.T) {
	t.Parallel()
	dir := newDir(t)
	s := mustStart(t, config(dir))
	pid, _ := s.dir.postmasterState()
	require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
	select {
	case <-s.Done():
	case <-time.After(time.Minute):
		t.Fatal("server exit was not detected")
	}
	var exit *ExitError
	require.ErrorAs(t, s.Err(), &exit)
	require.Equal(t, "run", exit.Op)
	// The killed server's children may still hold its shared memory, and its PID file remains.
	again := mustStart(t, config(dir))
	require.Equal(t, "1", query(t, again.DSN("postgres"), "SELECT '1'"))
}

func TestStop_RemovesEphemeralData(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "ebb-pgrun-")
	require.NoError(t, err)
	cfg := config(dir)
	cfg.Ephemeral = true
	s := mustStart(t, cfg)
	require.NoError(t, s.Stop(context.Background()))
	require.NoDirExists(t, dir)
}

// owner is another process that runs a server.
type owner struct {
	cmd *exec.Cmd
	dsn string
}

func startOwner(t *testing.T, dir string) *owner {
	t.Helper()
	exe, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.Command(exe)
	cmd.Env = append(os.Environ(), ownerVariable+"="+dir)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	line, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
	word, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
	require.Equal(t, "ready", word, rest)
	return &owner{cmd: cmd, dsn: rest}
}

func (o *owner) kill(t *testing.T) {
	t.Helper()
	require.NoError(t, o.cmd.Process.Kill())
	_ = o.cmd.Wait() // "signal: killed"
}

// TestServer_StopsWhenOwnerIsKilled kills the owner twice: first to check that the server stops
// automatically, then to restart immediately in the same directory. Committed data must survive.
func TestServer_StopsWhenOwnerIsKilled(t *testing.T) {
	t.Parallel()
	dir := newDir(t)
	f := directory{path: dir}
	o := startOwner(t, dir)
	conn, err := pgx.Connect(context.Background(), o.dsn)
	require.NoError(t, err)
	_, err = conn.Exec(context.Background(), "CREATE TABLE t AS SELECT 1 AS x")
	require.NoError(t, err)
	require.NoError(t, conn.Close(context.Background()))
	pid, _ := f.postmasterState()
	require.True(t, f.isRunning(context.Background(), pid))
	o.kill(t)
	gone, err := waitUntil(context.Background(), time.Minute, func() bool { return !f.isRunning(context.Background(), pid) })
	require.NoError(t, err)
	require.True(t, gone)

	o = startOwner(t, dir)
	o.kill(t)
	s := mustStart(t, config(dir))
	require.Equal(t, "1", query(t, s.DSN("postgres"), "SELECT x::text FROM t"))
}

// TestStart_StopsOrphan kills the owner and the supervisor while the server is suspended. The next
// Start must stop the orphan.
func TestStart_StopsOrphan(t *testing.T) {
	t.Parallel()
	dir := newDir(t)
	f := directory{path: dir}
	o := startOwner(t, dir)
	pid, _ := f.postmasterState()
	require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
	o.kill(t)
	require.NoError(t, syscall.Kill(supervisorOf(t, pid), syscall.SIGKILL))
	require.NoError(t, syscall.Kill(pid, syscall.SIGCONT))
	s := mustStart(t, config(dir))
	now, _ := f.postmasterState()
	require.NotEqual(t, pid, now)
	require.Equal(t, "1", query(t, s.DSN("postgres"), "SELECT '1'"))
}

func supervisorOf(t *testing.T, pid int) int {
	t.Helper()
	out, err := exec.Command("ps", "-o", "ppid=", "-p", strconv.Itoa(pid)).Output()
	require.NoError(t, err)
	parent, err := strconv.Atoi(strings.TrimSpace(string(out)))
	require.NoError(t, err)
	return parent
}

func TestStart_RemovesStalePIDFile(t *testing.T) {
	t.Parallel()
	dir := newDir(t)
	s := mustStart(t, config(dir))
	require.NoError(t, s.Stop(context.Background()))
	// Use the PID of an unrelated running process, as can happen after a reboot.
	stale := strconv.Itoa(os.Getpid()) + "\n" + dir + "/data\n"
	require.NoError(t, os.WriteFile(filepath.Join(dir, "data", "postmaster.pid"), []byte(stale), 0o600))
	mustStart(t, config(dir))
}

func TestStart_DiscardsInterruptedInitdb(t *testing.T) {
	t.Parallel()
	dir := newDir(t)
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "data.making", "base"), 0o700))
	s := mustStart(t, config(dir))
	require.NoDirExists(t, filepath.Join(dir, "data.making"))
	require.NoError(t, s.Stop(context.Background()))
}

func TestStart_ErrorIncludesLog(t *testing.T) {
	t.Parallel()
	cfg := config(newDir(t))
	cfg.Settings["no_such_setting"] = "1"
	_, err := Start(context.Background(), cfg)
	var exit *ExitError
	require.ErrorAs(t, err, &exit)
	require.Equal(t, "start", exit.Op)
	require.Contains(t, exit.Tail, "no_such_setting")
}

func TestStart_PortInUse(t *testing.T) {
	t.Parallel()
	first := mustStart(t, config(newDir(t)))
	cfg := config(newDir(t))
	cfg.Port = first.Port()
	_, err := Start(context.Background(), cfg)
	require.ErrorContains(t, err, strconv.Itoa(first.Port()))

	// A stored port that is in use is replaced by a free one.
	cfg.Port = 0
	require.NoError(t, os.WriteFile(filepath.Join(cfg.DataDir, "port"), []byte(strconv.Itoa(first.Port())), 0o600))
	require.NotEqual(t, first.Port(), mustStart(t, cfg).Port())
}
