package pgserver

import "syscall"

// serverAttr makes the kernel signal the server to stop if the supervisor is killed.
func serverAttr(a account) *syscall.SysProcAttr {
	attr := accountAttr(a)
	attr.Pdeathsig = syscall.SIGINT
	return attr
}
