package main

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/ebbline/ebb/internal/runfile"
)

// lockDir creates and locks the data directory. The lock is held until the returned file is closed
// or the process exits.
func lockDir(dir string) (*os.File, error) {
	path := filepath.Join(dir, "lock")
	if info, err := os.Stat(path); err == nil && !runfile.Owned(info) {
		return nil, &usageError{fmt.Errorf("%s was made by another user: remove it, or choose another directory with --data", dir)}
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, &usageError{fmt.Errorf("cannot keep data here: %w; choose another directory with --data", err)}
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, &usageError{fmt.Errorf("cannot keep data here: %w; choose another directory with --data", err)}
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		f.Close()
		return nil, &usageError{fmt.Errorf("another ebb runs in %s%s: stop it, or choose another directory with --data", dir, address(dir))}
	}
	return f, nil
}

// address describes the address and PID of the process using dir. It returns "" if the process is
// not listening yet.
func address(dir string) string {
	r, err := runfile.Read(runfile.Path(dir))
	if err != nil || r.HTTP == "" || r.Exited() {
		return ""
	}
	return fmt.Sprintf(" at %s (process %d)", r.HTTP, r.PID)
}

// empty removes only Ebb's own files from dir, in case the wrong directory was specified. Package
// pgserver removes the database files, which may be stored elsewhere.
func empty(dir string) error {
	for _, name := range []string{"run.json", "run.json.tmp", "kafka", "registry.jsonl", "simulator.ledger"} {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return nil
}
