package lifecycle

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// evictAfter protects a new connection from eviction until its request has had time to arrive.
const evictAfter = 250 * time.Millisecond

// limitConns returns a listener for srv that keeps at most limit connections open. At the limit, a
// new connection evicts the one that has waited longest for its client, whether that client is
// idle, sends slowly or reads slowly. If all connections are being served, it waits.
func limitConns(srv *http.Server, ln net.Listener, limit int) net.Listener {
	type key struct{}
	next := srv.Handler
	srv.ConnContext = func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, key{}, c) }
	srv.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := r.Context().Value(key{}).(*limitedConn)
		c.set(&c.serving, r.Body == http.NoBody)
		defer c.set(&c.serving, false)
		if r.Body != http.NoBody {
			r = r.WithContext(r.Context()) // net/http inspects the body of the original
			r.Body = trackedBody{r.Body, c}
		}
		next.ServeHTTP(w, r)
	})
	return &limitedListener{Listener: ln, limit: limit, start: time.Now(), conns: map[*limitedConn]struct{}{}}
}

type limitedListener struct {
	net.Listener
	closed atomic.Bool
	limit  int
	start  time.Time

	mu    sync.Mutex
	conns map[*limitedConn]struct{}
}

func (l *limitedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := &limitedConn{Conn: conn, listener: l}
	for !l.admit(c) {
		<-time.After(evictAfter / 25)
		if l.closed.Load() {
			_ = conn.Close()
			return nil, net.ErrClosed
		}
	}
	return c, nil
}

func (l *limitedListener) Close() error {
	l.closed.Store(true)
	return l.Listener.Close()
}

// admit adds a connection, evicting another if necessary, and reports whether there was room.
func (l *limitedListener) admit(c *limitedConn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.conns) >= l.limit {
		var victim *limitedConn
		oldest := int64(time.Since(l.start) - evictAfter)
		for other := range l.conns {
			waiting := !other.serving.Load() || other.writing.Load()
			if since := other.since.Load(); waiting && since < oldest {
				victim = other
				oldest = since
			}
		}
		if victim == nil {
			return false
		}
		delete(l.conns, victim)
		_ = victim.Conn.Close()
	}
	c.set(&c.serving, false)
	l.conns[c] = struct{}{}
	return true
}

type limitedConn struct {
	net.Conn
	listener *limitedListener

	serving atomic.Bool  // a request has arrived in full and its handler is running
	writing atomic.Bool  // a Write is in progress
	since   atomic.Int64 // when either was last set, in nanoseconds after listener.start
}

func (c *limitedConn) set(state *atomic.Bool, to bool) {
	c.since.Store(int64(time.Since(c.listener.start)))
	state.Store(to)
}

func (c *limitedConn) Write(p []byte) (int, error) {
	c.set(&c.writing, true)
	defer c.writing.Store(false)
	return c.Conn.Write(p)
}

func (c *limitedConn) Close() error {
	c.listener.mu.Lock()
	delete(c.listener.conns, c)
	c.listener.mu.Unlock()
	return c.Conn.Close()
}

// trackedBody marks its connection as being served once the request body has arrived.
type trackedBody struct {
	io.ReadCloser
	conn *limitedConn
}

func (b trackedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if errors.Is(err, io.EOF) {
		b.conn.serving.Store(true)
	}
	return n, err
}
