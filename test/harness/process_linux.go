package harness

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

// KillOnParentExit returns attributes that make the kernel kill a child if the test process exits
// without running its cleanups, such as after a timeout.
func KillOnParentExit() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

// stopped reports whether every thread of a process has stopped. On a busy machine, threads may
// keep running briefly after SIGSTOP.
func stopped(pid int) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid)) // the pattern is always valid
	for _, thread := range threads {
		stat, err := os.ReadFile(thread)
		state := stat[bytes.LastIndexByte(stat, ')')+1:] // skip the command name, which is arbitrary text
		if err == nil && !bytes.HasPrefix(state, []byte(" T")) {
			return false
		}
	}
	return true
}
