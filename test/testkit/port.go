package testkit

import (
	"fmt"
	"math/rand/v2"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

// Port returns a free port of 127.0.0.1 for a server that restarts on it. It is below the system's ephemeral ports,
// which another program may get at any time. Until the test ends no other test gets it, also none of another process.
func Port(t testing.TB) int {
	t.Helper()
	const first, n, tries = 20000, 10000, 100
	for range tries {
		port := first + rand.IntN(n)
		addr := fmt.Sprintf("127.0.0.1:%d", port)
		reserved, err := net.ListenPacket("udp", addr) // the UDP port is a lock on the TCP port of the same number
		if err != nil {
			continue
		}
		if ln, err := net.Listen("tcp", addr); err == nil {
			require.NoError(t, ln.Close())
			t.Cleanup(func() { _ = reserved.Close() })
			return port
		}
		_ = reserved.Close()
	}
	t.Fatalf("%d ports from %d on are taken", tries, first)
	return 0
}
