package main

import (
	"bufio"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/runfile"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// TestBinary_SubdirectoryAndTimeZone runs the binary as a child process to check that commands find
// a running Ebb from a subdirectory and that times are in UTC.
func TestBinary_SubdirectoryAndTimeZone(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	if _, err := time.LoadLocation("Asia/Tokyo"); err != nil {
		t.Skip("time zone data is not installed")
	}
	root := t.TempDir()
	below := filepath.Join(root, "some", "where")
	require.NoError(t, os.MkdirAll(below, 0o755))
	binary := harness.Build(t)
	child := func(dir string, args ...string) *exec.Cmd {
		cmd := exec.CommandContext(testkit.Context(t), binary, args...)
		cmd.Dir = dir
		cmd.Env = []string{"TZ=Asia/Tokyo", "HOME=" + root, "PATH=" + os.Getenv("PATH")}
		return cmd
	}
	sim := child(root, "run", "simulator", "--http", "127.0.0.1:0", "--ledger", filepath.Join(root, "ledger"), "--log-json")
	stderr, err := sim.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, sim.Start())
	lines := bufio.NewScanner(stderr)
	require.True(t, lines.Scan(), "the address is logged")
	var said struct{ Time, HTTP string }
	require.NoError(t, json.Unmarshal(lines.Bytes(), &said), lines.Text())
	require.True(t, strings.HasSuffix(said.Time, "Z"), said.Time)

	data := filepath.Join(root, ".ebb")
	require.NoError(t, os.Mkdir(data, 0o755))
	require.NoError(t, runfile.File{PID: sim.Process.Pid, Simulator: said.HTTP}.Write(data))
	out, err := child(below, "run", "simulator", "ledger", "--check").CombinedOutput()
	require.NoError(t, err, string(out))
	require.Equal(t, "no violations\n", string(out))

	require.NoError(t, sim.Process.Signal(syscall.SIGTERM))
	for lines.Scan() { // drain the output
	}
	require.NoError(t, sim.Wait(), "clean shutdown")

	gone := child(below, "run", "simulator", "ledger", "--check")
	out, err = gone.CombinedOutput()
	require.Error(t, err)
	require.Equal(t, exitUnreachable, gone.ProcessState.ExitCode(), string(out))
	require.Contains(t, string(out), "has exited; restart `ebb up`")
}
