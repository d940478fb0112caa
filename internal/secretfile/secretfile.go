// Package secretfile explains why a secret file is unreadable. Containers run as a different user
// than the one who created the file, so "permission denied" alone is misleading.
package secretfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// Advice returns how to fix err if it is a permission error, and fallback otherwise.
func Advice(err error, fallback string) string {
	if !errors.Is(err, fs.ErrPermission) {
		return fallback
	}
	return fmt.Sprintf("Ebb runs as user %d and group %d: give either one read access to the file and its directory "+
		"(for a project's secrets/, run `ebb init .`)", os.Geteuid(), os.Getegid())
}

// Explain appends the advice to a permission error. It returns any other error, or nil, unchanged.
func Explain(err error) error {
	if advice := Advice(err, ""); advice != "" {
		return fmt.Errorf("%w; %s", err, advice)
	}
	return err
}
