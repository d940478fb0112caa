package pgserver

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/ebbline/ebb/internal/process/sleep"
)

// pollInterval is the polling interval while the server starts or stops.
const pollInterval = 5 * time.Millisecond

// postmasterState returns the PID (line 1) and status (line 8) from postmaster.pid.
func (f directory) postmasterState() (pid int, status string) {
	text, err := os.ReadFile(filepath.Join(f.pgdata(), "postmaster.pid"))
	if err != nil {
		return 0, ""
	}
	lines := strings.Split(string(text), "\n")
	pid, err = strconv.Atoi(strings.TrimSpace(lines[0]))
	if err != nil {
		return 0, ""
	}
	if len(lines) > 7 {
		status = strings.TrimSpace(lines[7])
	}
	return pid, status
}

// isRunning reports whether pid is a server using this directory. The PID file survives kill -9 and
// reboots, so the PID may have been reused.
func (f directory) isRunning(ctx context.Context, pid int) bool {
	if pid <= 0 || errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
		return false
	}
	if runtime.GOOS == "linux" {
		cwd, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid))
		return err == nil && cwd == f.realPGData()
	}
	out, err := exec.CommandContext(ctx, "ps", "-o", "command=", "-p", strconv.Itoa(pid)).Output()
	return err == nil && strings.Contains(string(out), f.pgdata())
}

func (f directory) realPGData() string {
	if real, err := filepath.EvalSymlinks(f.pgdata()); err == nil {
		return real
	}
	return f.pgdata()
}

// clearPrevious waits until no server is using the directory. Because the caller holds the owner
// lock, any such server is an orphan. Either its supervisor is stopping it, or the supervisor was
// also killed and clearPrevious must stop it. unclean reports whether the server was killed and
// left its PID file behind.
func (f directory) clearPrevious(ctx context.Context, cfg Config) (unclean bool, err error) {
	pid, _ := f.postmasterState()
	if pid == 0 {
		return false, nil
	}
	if f.isRunning(ctx, pid) {
		cfg.Logger.InfoContext(ctx, "pgserver: waiting for the previous server to exit", "pid", pid, "data_dir", f.path)
		if err := f.stopOrphan(ctx, pid); err != nil {
			return false, err
		}
	}
	// A clean shutdown removes the file, but kill -9 does not. PostgreSQL would then fail to start
	// if another process of the same user had reused the PID.
	if now, _ := f.postmasterState(); now != pid {
		return false, nil
	}
	if err := os.Remove(filepath.Join(f.pgdata(), "postmaster.pid")); err != nil && !errors.Is(err, os.ErrNotExist) {
		return true, fmt.Errorf("remove stale postmaster.pid: %w", err)
	}
	return true, nil
}

func (f directory) stopOrphan(ctx context.Context, pid int) error {
	for _, s := range shutdownSteps {
		_ = syscall.Kill(pid, s.signal) // it may have exited already
		gone, err := waitUntil(ctx, s.timeout, func() bool { return !f.isRunning(ctx, pid) })
		if err != nil {
			return fmt.Errorf("previous server (process %d) on %s has not exited: %w", pid, f.path, err)
		}
		if gone {
			return nil
		}
	}
	return fmt.Errorf("previous server (process %d) on %s did not exit: stop it manually", pid, f.path)
}

// waitUntil polls cond until it is true or the timeout expires. It is for conditions in other
// processes, which offer no notification.
func waitUntil(ctx context.Context, timeout time.Duration, cond func() bool) (bool, error) {
	deadline := time.Now().Add(timeout)
	for !cond() {
		if time.Now().After(deadline) {
			return false, nil
		}
		if !sleep.For(ctx, pollInterval) {
			return false, ctx.Err()
		}
	}
	return true, nil
}
