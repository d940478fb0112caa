package worker_test

import (
	"net"
	"net/url"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// freezeProxy is a TCP proxy that can simulate a frozen server by keeping connections open without
// forwarding data.
type freezeProxy struct {
	to  string
	in  net.Listener
	all sync.WaitGroup

	mu    sync.Mutex
	open  chan struct{} // closed while forwarding
	conns []net.Conn
	done  bool
}

// newFreezeProxy starts a proxy for the server in dsn and returns a DSN that connects through it.
// The proxy stops during test cleanup.
func newFreezeProxy(t testing.TB, dsn string) (*freezeProxy, string) {
	t.Helper()
	u, err := url.Parse(dsn)
	require.NoError(t, err)
	in, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	g := &freezeProxy{to: u.Host, in: in, open: make(chan struct{})}
	close(g.open)
	g.all.Go(g.accept)
	t.Cleanup(g.close)
	u.Host = in.Addr().String()
	return g, u.String()
}

// Freeze stops forwarding until Thaw is called.
func (g *freezeProxy) Freeze() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.open = make(chan struct{})
}

// Thaw resumes forwarding.
func (g *freezeProxy) Thaw() {
	g.mu.Lock()
	defer g.mu.Unlock()
	select {
	case <-g.open:
	default:
		close(g.open)
	}
}

func (g *freezeProxy) accept() {
	for {
		from, err := g.in.Accept()
		if err != nil {
			return
		}
		to, err := net.Dial("tcp", g.to)
		if err != nil {
			_ = from.Close()
			continue
		}
		if g.track(from, to) {
			g.all.Go(func() { g.forward(from, to) })
			g.all.Go(func() { g.forward(to, from) })
		}
	}
}

// track tracks connections for cleanup.
func (g *freezeProxy) track(conns ...net.Conn) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.done {
		for _, c := range conns {
			_ = c.Close()
		}
		return false
	}
	g.conns = append(g.conns, conns...)
	return true
}

func (g *freezeProxy) forward(from, to net.Conn) {
	defer from.Close()
	defer to.Close()
	buffer := make([]byte, 64<<10)
	for {
		n, err := from.Read(buffer)
		g.mu.Lock()
		open := g.open
		g.mu.Unlock()
		<-open
		_, failed := to.Write(buffer[:n])
		if err != nil {
			return
		}
		if failed != nil {
			return
		}
	}
}

func (g *freezeProxy) close() {
	g.Thaw()
	_ = g.in.Close()
	g.mu.Lock()
	g.done = true
	for _, c := range g.conns {
		_ = c.Close()
	}
	g.mu.Unlock()
	g.all.Wait()
}
