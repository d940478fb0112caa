//go:build !linux

package pgsession

import "syscall"

// control is a no-op, so the system default limits how long sent data may remain unacknowledged.
func control(_, _ string, _ syscall.RawConn) error { return nil }
