//go:build !linux

package child

import "syscall"

func killOnParentExit() *syscall.SysProcAttr { return nil }

// Frozen returns true on platforms other than Linux.
func (*Run) Frozen() bool { return true }
