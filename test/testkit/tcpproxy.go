package testkit

import (
	"net"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

// TCPProxy forwards TCP connections to a server, and can fail as a load balancer does. Its methods
// are safe for concurrent use.
type TCPProxy struct {
	listener net.Listener
	running  sync.WaitGroup

	mu     sync.Mutex
	target string
	frozen bool // new connections are dead too
	closed bool
	links  map[*link]struct{}
}

// link is a client's connection and its counterpart to the server.
type link struct {
	client  net.Conn
	server  net.Conn // nil if the link was dead from the start
	dead    atomic.Bool
	stalled atomic.Bool
}

// NewTCPProxy starts a proxy for the server at target, a host:port address. It stops when the test
// finishes.
func NewTCPProxy(t testing.TB, target string) *TCPProxy {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	p := &TCPProxy{listener: listener, target: target, links: map[*link]struct{}{}}
	p.running.Go(p.accept)
	t.Cleanup(p.stop)
	return p
}

// ProxyDSN starts a proxy for the server of a connection string in URL form. It returns the proxy
// and a connection string that leads through it.
func ProxyDSN(t testing.TB, dsn string) (*TCPProxy, string) {
	t.Helper()
	address, err := url.Parse(dsn)
	require.NoError(t, err)
	p := NewTCPProxy(t, address.Host)
	address.Host = p.Addr()
	return p, address.String()
}

// Addr returns the host:port address that clients connect to.
func (p *TCPProxy) Addr() string { return p.listener.Addr().String() }

// SetTarget sends new connections to another server.
func (p *TCPProxy) SetTarget(target string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.target = target
}

// FreezeOpen makes the open connections dead. The server sees them close, but for their clients they
// stay open and never answer again. TCP keepalives do not detect this. New connections work.
func (p *TCPProxy) FreezeOpen() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for l := range p.links {
		l.dead.Store(true)
		l.closeServer()
	}
}

// StallOpen is like FreezeOpen, but the server's side stays open too, even after the client has
// closed its own. A database session therefore keeps its locks.
func (p *TCPProxy) StallOpen() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for l := range p.links {
		l.dead.Store(true)
		l.stalled.Store(true)
	}
}

// Freeze is like FreezeOpen, and also makes new connections dead until Thaw is called.
func (p *TCPProxy) Freeze() {
	p.mu.Lock()
	p.frozen = true
	p.mu.Unlock()
	p.FreezeOpen()
}

// Thaw lets new connections work again. Dead connections stay dead.
func (p *TCPProxy) Thaw() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.frozen = false
}

// Disconnect closes the open connections at both ends.
func (p *TCPProxy) Disconnect() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for l := range p.links {
		_ = l.client.Close()
		l.closeServer()
	}
}

func (p *TCPProxy) stop() {
	_ = p.listener.Close()
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.Disconnect()
	p.running.Wait()
}

func (p *TCPProxy) accept() {
	for {
		client, err := p.listener.Accept()
		if err != nil {
			return
		}
		p.running.Go(func() { p.serve(client) })
	}
}

func (p *TCPProxy) serve(client net.Conn) {
	defer client.Close()
	l, err := p.connect(client)
	if err != nil {
		return
	}
	if l.server != nil {
		p.running.Go(l.forwardResponses)
	}
	l.forward(l.server, l.client)
	if l.stalled.Load() {
		return
	}
	l.closeServer()
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.links, l)
}

// connect holds the lock while it dials, so that a concurrent Freeze cannot miss the connection.
func (p *TCPProxy) connect(client net.Conn) (*link, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, net.ErrClosed
	}
	l := &link{client: client}
	l.dead.Store(p.frozen)
	if !p.frozen {
		server, err := net.DialTimeout("tcp", p.target, Timeout)
		if err != nil {
			return nil, err
		}
		l.server = server
	}
	p.links[l] = struct{}{}
	return l, nil
}

func (l *link) forwardResponses() {
	l.forward(l.client, l.server)
	if !l.dead.Load() {
		_ = l.client.Close()
	}
}

// forward copies data until from is closed. A dead link discards it.
func (l *link) forward(to, from net.Conn) {
	buffer := make([]byte, 32<<10)
	for {
		n, err := from.Read(buffer)
		if n > 0 && !l.dead.Load() {
			_, _ = to.Write(buffer[:n]) // the reader of the other direction notices a closed peer
		}
		if err != nil {
			return
		}
	}
}

func (l *link) closeServer() {
	if l.server != nil {
		_ = l.server.Close()
	}
}
