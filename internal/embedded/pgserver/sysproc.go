//go:build unix

package pgserver

import "syscall"

// accountAttr runs a process as the account. It drops root privileges, including all supplementary groups.
func accountAttr(a account) *syscall.SysProcAttr {
	attr := &syscall.SysProcAttr{}
	if a.dropPrivileges {
		attr.Credential = &syscall.Credential{Uid: uint32(a.uid), Gid: uint32(a.gid)}
	}
	return attr
}

// detached puts the supervisor into its own session, so that Ctrl-C in a terminal reaches only our
// process, which then controls the shutdown.
func detached() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }
