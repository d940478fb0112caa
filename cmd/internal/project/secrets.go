package project

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// containerUser is the user and the group in the USER line of Ebb's Dockerfile.
const containerUser = 65532

// secretsDir is the project's directory for passwords and keys.
const secretsDir = "secrets"

// protectSecrets closes dir to everyone but its owner and Ebb's containers, and lets the containers read
// the files in it. It returns a warning for whatever they may be unable to read.
//
// It leaves alone a directory that belongs to the containers' group and is closed to other users.
//
// It uses an access control list. The containers run as another user, so mode 0700 would lock them
// out, and only root can give a directory to their group. They cannot run as the directory's owner,
// who is often root, or in the owner's group, which other users may share.
func protectSecrets(dir string) (warnings []string, err error) {
	info, err := os.Stat(dir)
	if err != nil {
		return nil, err
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	if ok && stat.Gid == containerUser && info.Mode()&0o007 == 0 {
		return nil, nil
	}
	if err := restrictDir(dir); err != nil {
		return restrictToOwner(dir, err)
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

// restrictToOwner closes a directory to which the containers could not be admitted because of cause.
func restrictToOwner(dir string, cause error) (warnings []string, err error) {
	if err := os.Chmod(dir, 0o700); err != nil {
		return nil, err
	}
	info, err := os.Stat(dir)
	if err != nil {
		return nil, err
	}
	if info.Mode()&0o077 != 0 { // as on some network and shared folders
		return []string{fmt.Sprintf("other users can read %s, because its file system ignores permissions; move the project", dir)}, nil
	}
	return []string{unreadableWarning(dir, cause)}, nil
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
