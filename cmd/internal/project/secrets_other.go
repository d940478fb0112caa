//go:build !linux

package project

import "os"

// Outside Linux, Docker runs in a virtual machine and reads shared files as the user who started it, so
// containers need no access of their own.

func restrictDir(path string) error { return os.Chmod(path, 0o700) }

func restrictFile(path string) error { return os.Chmod(path, 0o600) }
