//go:build unix && !linux

package pgserver

import "syscall"

// serverAttr sets no parent-death signal on this platform, so a server whose supervisor was killed
// is stopped by the next Start.
func serverAttr(a account) *syscall.SysProcAttr {
	return accountAttr(a)
}
