package project

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// secretsDir is the project's directory for passwords and keys.
const secretsDir = "secrets"

// protectSecrets closes dir to everyone but its owner and Ebb's containers, and lets the containers read
// the files in it. It returns a warning for whatever they may be unable to read.
//
// It leaves alone a directory that was given to a group on purpose, which is one that has the setgid bit
// and is closed to other users.
func protectSecrets(dir string) (warnings []string, err error) {
	info, err := os.Stat(dir)
	if err != nil {
		return nil, err
	}
	if info.Mode()&fs.ModeSetgid != 0 && info.Mode()&0o007 == 0 {
		return nil, nil
	}
	if err := restrictDir(dir); err != nil {
		return []string{unreadableWarning(dir, err)}, os.Chmod(dir, 0o700)
	}
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		path := filepath.Join(dir, name)
		if err == nil {
			err = restrictEntry(path, entry)
		}
		if err != nil {
			warnings = append(warnings, unreadableWarning(path, err))
		}
		return nil
	})
	return warnings, err
}

// restrictEntry skips links, which may lead out of the directory, and env files, which Compose reads
// outside the containers.
func restrictEntry(path string, entry fs.DirEntry) error {
	switch {
	case entry.IsDir():
		return restrictDir(path)
	case entry.Type().IsRegular() && filepath.Ext(path) != ".env":
		return restrictFile(path)
	}
	return nil
}

func unreadableWarning(path string, cause error) string {
	return fmt.Sprintf("Ebb's containers may be unable to read %s (%v); see \"Set file permissions\" in docs/guides/deploy.md", path, cause)
}
