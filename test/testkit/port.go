package testkit

import (
	"fmt"
	"math/rand/v2"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

// Port returns a free port on 127.0.0.1 for a server that must keep its port across restarts. The
// port is below the ephemeral range, where another program could take it at any time. No other
// test, in any process, gets the same port until this test finishes.
func Port(t testing.TB) int {
	t.Helper()
	const first, n, tries = 20000, 10000, 100
	for range tries {
		port := first + rand.IntN(n)
		addr := fmt.Sprintf("127.0.0.1:%d", port)
		reserved, err := net.ListenPacket("udp", addr) // the UDP port acts as a lock on the matching TCP port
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
	t.Fatalf("all %d ports starting at %d are in use", tries, first)
	return 0
}
