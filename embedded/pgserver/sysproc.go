//go:build unix

package pgserver

import "syscall"

// setCredential drops root privileges, including all supplementary groups.
func setCredential(attr *syscall.SysProcAttr, a account) {
	if a.dropPrivileges {
		attr.Credential = &syscall.Credential{Uid: uint32(a.uid), Gid: uint32(a.gid)}
	}
}

// detached puts the supervisor into its own session, so that Ctrl-C in a terminal reaches only our
// process, which then controls the shutdown.
func detached() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }

func initAttr(a account) *syscall.SysProcAttr {
	attr := &syscall.SysProcAttr{}
	setCredential(attr, a)
	return attr
}
