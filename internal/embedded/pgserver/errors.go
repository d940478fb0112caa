package pgserver

import (
	"errors"
	"fmt"
)

// ErrNotSupervised is returned by Start if the program has not called MaybeSupervise. Without that
// call, the supervisor would run the whole program a second time.
var ErrNotSupervised = errors.New("pgserver: MaybeSupervise must be called at the start of main or TestMain")

// InUseError reports that a running process owns the data directory.
type InUseError struct {
	DataDir string
	PID     int // owner's PID, or 0 if unknown
}

func (e *InUseError) Error() string {
	return fmt.Sprintf("data directory %s is in use by process %d: stop it, or choose another data directory", e.DataDir, e.PID)
}

// NotFoundError means that no usable server is installed.
type NotFoundError struct {
	Major    int      // required major version, or 0 for MinMajor or later
	Searched []string // directories searched, and why each was rejected
	Fetch    error    // download error, or nil if not attempted
}

func (e *NotFoundError) Error() string {
	release := fmt.Sprintf("%d or newer", MinMajor)
	debian := "postgresql"
	homebrew := "postgresql@18"
	if e.Major > 0 {
		release = fmt.Sprintf("%d (required by the data directory)", e.Major)
		debian = fmt.Sprintf("postgresql-%d", e.Major)
		homebrew = fmt.Sprintf("postgresql@%d", e.Major)
	}
	fetch := ""
	if e.Fetch != nil {
		fetch = fmt.Sprintf(" and cannot be downloaded (%v)", e.Fetch)
	}
	return fmt.Sprintf("PostgreSQL %s is not installed%s: install it (Debian: apt install %s; macOS: brew install %s), "+
		"or use a running server with --postgres DSN", release, fetch, debian, homebrew)
}

// Unwrap returns the cause of a failed download.
func (e *NotFoundError) Unwrap() error { return e.Fetch }

// ExitError reports that the server exited unexpectedly or failed to start.
type ExitError struct {
	Op     string // "start", "run" or "stop"
	Status string // process exit status
	Log    string // log file path
	Tail   string // last lines of the log
}

func (e *ExitError) Error() string {
	return fmt.Sprintf("postgres exited (%s): %s; last lines of %s:\n%s", e.Op, e.Status, e.Log, e.Tail)
}
