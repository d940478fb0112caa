// Package runfile reads and writes the file in which `ebb up` publishes its addresses.
package runfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/ebbline/ebb/internal/process/names"
)

// File is .ebb/run.json, the addresses of a running `ebb up`.
type File struct {
	PID       int      `json:"pid"`
	HTTP      string   `json:"http,omitempty"`
	Ops       string   `json:"ops,omitempty"`
	Simulator string   `json:"simulator,omitempty"`
	DSN       string   `json:"dsn"`
	Brokers   []string `json:"brokers"`
	Registry  []string `json:"registry"`
	Postgres  string   `json:"postgresDataDir,omitempty"`
	Slot      string   `json:"slot"`

	Namespace names.Namespace `json:"namespace,omitempty"`
	// Variables holds the environment variables that `ebb up` supplies to source and destination files.
	Variables map[string]string `json:"variables,omitempty"`

	// Path is where the file was read from.
	Path string `json:"-"`
}

// RunsPostgres reports whether `ebb up` runs the PostgreSQL server itself. It does not with --postgres.
func (r File) RunsPostgres() bool { return r.Postgres != "" }

// Path returns the path of the run file in a data directory.
func Path(data string) string { return filepath.Join(data, "run.json") }

// Write atomically replaces the file. Only its owner can read it, since the connection string holds
// a password.
func (r File) Write(data string) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	tmp := Path(data) + ".tmp"
	if err := os.WriteFile(tmp, append(text, '\n'), 0o600); err != nil {
		return err
	}
	return os.Rename(tmp, Path(data))
}

// Read parses the run file at path.
func Read(path string) (File, error) {
	r := File{Path: path}
	text, err := os.ReadFile(path)
	if err != nil {
		return r, err
	}
	if err := json.Unmarshal(text, &r); err != nil {
		return r, fmt.Errorf("%s: %w; remove it and restart `ebb up`", path, err)
	}
	return r, nil
}

// ExportVariables sets those of r.Variables that this process's environment lacks.
func (r File) ExportVariables() error {
	for name, value := range r.Variables {
		if os.Getenv(name) != "" {
			continue
		}
		if err := os.Setenv(name, value); err != nil {
			return fmt.Errorf("%s: variable %q: %w", r.Path, name, err)
		}
	}
	return nil
}

// Exited reports whether the process that wrote the file has exited. Its children may still be
// running.
func (r File) Exited() bool {
	return r.PID > 0 && errors.Is(syscall.Kill(r.PID, 0), syscall.ESRCH)
}

// Hint returns an error message suffix that explains where an address came from and whether it is
// stale.
func (r File) Hint() string {
	switch {
	case r.Path == "":
		return ""
	case r.Exited():
		return fmt.Sprintf("; the address is from %s, but process %d has exited; restart `ebb up`", r.Path, r.PID)
	}
	return "; the address is from " + r.Path
}

// Find reads the run file in the data directory. For the default directory, it also searches parent
// directories, up to the project's root, for a file owned by the current user. It returns the zero value
// if there is none.
func Find(data string) (File, error) {
	r, err := Read(Path(data))
	if !errors.Is(err, os.ErrNotExist) {
		return r, err
	}
	here, err := os.Getwd()
	if err != nil {
		return File{}, nil
	}
	if data != filepath.Join(here, ".ebb") {
		return File{}, nil
	}
	for dir := here; !isProjectRoot(dir) && dir != filepath.Dir(dir); {
		dir = filepath.Dir(dir)
		path := Path(filepath.Join(dir, ".ebb"))
		// Another user's file, for example in /tmp, must not control where events are sent.
		if info, err := os.Stat(path); err == nil && Owned(info) {
			return Read(path)
		}
	}
	return File{}, nil
}

// isProjectRoot reports whether dir has the directories of a project's sources and destinations. One of
// them is not enough, because secrets/ or a Go module may have a directory of that name.
func isProjectRoot(dir string) bool {
	has := func(name string) bool {
		info, err := os.Stat(filepath.Join(dir, name))
		return err == nil && info.IsDir()
	}
	return has("sources") && has("consumers")
}

// Owned reports whether a file belongs to the current user.
func Owned(info os.FileInfo) bool {
	s, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(s.Uid) == os.Getuid()
}
