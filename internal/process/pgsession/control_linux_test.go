package pgsession_test

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/test/testkit"
)

// A dead server never acknowledges a query. Without TCP_USER_TIMEOUT, the client would wait 15
// minutes.
func TestConnect_SetsTCPUserTimeout(t *testing.T) {
	t.Parallel()
	conn, err := pgsession.Connect(t.Context(), testkit.DB(t), "ebb-test")
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(t.Context()) })
	raw, err := pgsession.Socket(conn).(syscall.Conn).SyscallConn()
	require.NoError(t, err)
	var user, idle int
	require.NoError(t, raw.Control(func(fd uintptr) {
		user, _ = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)
		idle, _ = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_KEEPIDLE)
	}))
	require.EqualValues(t, pgsession.PeerTimeout.Milliseconds(), user)
	require.Equal(t, 10, idle)
}
