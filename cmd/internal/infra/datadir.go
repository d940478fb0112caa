package infra

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/process/runfile"
)

// Lock creates and locks the data directory. The lock is held until the returned file is closed
// or the process exits.
func Lock(dir string) (*os.File, error) {
	path := filepath.Join(dir, "lock")
	if info, err := os.Stat(path); err == nil && !runfile.Owned(info) {
		return nil, cmderr.Usage(fmt.Errorf("%s is owned by another user: remove it, or choose another directory with --data", dir))
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, cmderr.Usage(fmt.Errorf("data directory is not writable: %w; choose another directory with --data", err))
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, cmderr.Usage(fmt.Errorf("data directory is not writable: %w; choose another directory with --data", err))
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		f.Close()
		return nil, cmderr.Usage(fmt.Errorf("another ebb instance is using %s%s: stop it, or choose another directory with --data",
			dir, lockHolder(dir)))
	}
	return f, nil
}

// lockHolder describes the address and PID of the process using dir. It returns "" if the process
// is not listening yet.
func lockHolder(dir string) string {
	r, err := runfile.Read(runfile.Path(dir))
	if err != nil {
		return ""
	}
	if r.HTTP == "" || r.Exited() {
		return ""
	}
	return fmt.Sprintf(" at %s (process %d)", r.HTTP, r.PID)
}

// reset removes only Ebb's own files from dir, in case the wrong directory was specified. Package
// pgserver removes the database files, which may be stored elsewhere.
func reset(dir string) error {
	for _, name := range []string{"run.json", "run.json.tmp", "kafka", "registry.jsonl", "simulator.ledger"} {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return nil
}
