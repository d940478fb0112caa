package child

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
)

func killOnParentExit() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }

// Frozen reports whether every thread of the program has stopped. On a busy machine, threads may
// keep running briefly after SIGSTOP.
func (r *Run) Frozen() bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", r.Cmd.Process.Pid)) // the pattern is always valid
	for _, thread := range threads {
		stat, err := os.ReadFile(thread)
		state := stat[bytes.LastIndexByte(stat, ')')+1:] // skip the command name, which is arbitrary text
		if err == nil && !bytes.HasPrefix(state, []byte(" T")) {
			return false
		}
	}
	return true
}
