//go:build !linux

package harness

import "syscall"

// KillOnParentExit returns nil on platforms other than Linux.
func KillOnParentExit() *syscall.SysProcAttr { return nil }

func stopped(int) bool { return true }
