//go:build !linux

package harness

import "syscall"

// DiesWithParent returns nil on platforms other than Linux.
func DiesWithParent() *syscall.SysProcAttr { return nil }

func stopped(int) bool { return true }
