// Package secretfile reads the files that a project has or refers to, without exposing Ebb's own secrets.
//
// It also explains why a secret file is unreadable. A container runs as a different user than the one
// who created the file, and sees only part of secrets/. So "permission denied" or "no such file" alone
// is misleading.
//
// The package has a list of Ebb's own paths, and refuses those. A list of allowed directories would
// be simpler, but secret managers mount their files in many places.
package secretfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Advice returns how to fix err if a container's limits may have caused it, and fallback otherwise.
func Advice(err error, fallback string) string {
	if errors.Is(err, ErrReserved) {
		return "that path is reserved for Ebb's own secrets, so keep the file in secrets/sources/ or secrets/destinations/"
	}
	if isMisplaced(err) {
		return "keep the file in secrets/sources/ or secrets/destinations/, because no container receives secrets/ itself"
	}
	if !errors.Is(err, fs.ErrPermission) {
		return fallback
	}
	return fmt.Sprintf("Ebb runs as user %d and group %d: give either one read access to the file and its directory "+
		"(for a project's secrets/, run `ebb init .`)", os.Geteuid(), os.Getegid())
}

// isMisplaced reports whether err is about a missing file directly in a project's secrets/.
func isMisplaced(err error) bool {
	failure, ok := errors.AsType[*fs.PathError](err)
	return ok && errors.Is(err, fs.ErrNotExist) && filepath.Dir(failure.Path) == "secrets"
}

// Explain appends the advice to err. If there is none, or err is nil, it returns err unchanged.
func Explain(err error) error {
	if advice := Advice(err, ""); advice != "" {
		return fmt.Errorf("%w; %s", err, advice)
	}
	return err
}
