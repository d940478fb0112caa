package pgsession

import (
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// control limits how long sent data may remain unacknowledged, because keepalive probes are sent
// only on idle connections.
func control(network, _ string, raw syscall.RawConn) error {
	if !strings.HasPrefix(network, "tcp") {
		return nil
	}
	var set error
	err := raw.Control(func(fd uintptr) {
		set = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(PeerTimeout.Milliseconds()))
	})
	if err != nil {
		return err
	}
	return set
}
