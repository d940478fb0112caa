package pgsession

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/ebbline/ebb/internal/process/sleep"
)

// ResponseTimeout is how long a session waits for a silent server before it checks that the server
// is still working on its statement.
const ResponseTimeout = 10 * time.Second

// errNoResponse indicates that a session was abandoned, because the server neither answered nor was
// working on the statement. As after any lost connection, a commit may have taken effect.
var errNoResponse = errors.New("the connection to PostgreSQL is open, but the server does not respond")

// watchedConn is a network connection that closes itself if a response is overdue.
type watchedConn struct {
	net.Conn
	// onAbandon, if set, is called before an unresponsive connection is closed.
	onAbandon func()
	// open is canceled by markClosed.
	open       context.Context
	markClosed context.CancelFunc

	mu      sync.Mutex
	backend *backend // nil until watching starts
	timeout time.Duration
	timer   *time.Timer
	// waitingSince is zero unless a response is pending. It also identifies the wait.
	waitingSince time.Time
	abandoned    bool
}

func newWatchedConn(conn net.Conn) *watchedConn {
	open, markClosed := context.WithCancel(context.Background())
	return &watchedConn{Conn: conn, open: open, markClosed: markClosed}
}

// dialWatched returns a function that dials connections that can be watched.
func dialWatched(dial pgconn.DialFunc) pgconn.DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return newWatchedConn(conn), nil
	}
}

// watchedConnOf returns the watchedConn below a session's connection, or nil.
func watchedConnOf(conn any) *watchedConn {
	if encrypted, ok := conn.(*tls.Conn); ok {
		conn = encrypted.NetConn()
	}
	watched, _ := conn.(*watchedConn)
	return watched
}

// buildFrontend watches the reads of the protocol instead of those of the connection, which pgx also
// reads in the background when it expects nothing. pgx passes the connection as w.
func buildFrontend(r io.Reader, w io.Writer) *pgproto3.Frontend {
	if conn := watchedConnOf(w); conn != nil {
		r = responseReader{r, conn}
	}
	return pgproto3.NewFrontend(r, w)
}

// responseReader tells a watchedConn when its session waits for the server.
type responseReader struct {
	io.Reader
	conn *watchedConn
}

func (r responseReader) Read(p []byte) (int, error) {
	r.conn.beginWait()
	n, err := r.Reader.Read(p)
	// A caller that gives up does not end the wait, so that the rest of a dead pool is still replaced.
	if n == 0 && errors.Is(err, os.ErrDeadlineExceeded) {
		return 0, err
	}
	abandoned := r.conn.endWait()
	if err != nil && abandoned {
		return n, &net.OpError{Op: "read", Net: "postgres", Addr: r.conn.RemoteAddr(), Err: errNoResponse}
	}
	return n, err
}

// watch starts to time the responses of b.
func (c *watchedConn) watch(b *backend, timeout time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.backend = b
	c.timeout = timeout
	c.timer = time.AfterFunc(timeout, c.abandonIfDead)
	c.timer.Stop()
}

func (c *watchedConn) beginWait() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.backend != nil && c.waitingSince.IsZero() {
		c.waitingSince = time.Now()
		c.timer.Reset(c.timeout)
	}
}

// endWait reports whether the connection was abandoned.
func (c *watchedConn) endWait() (abandoned bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stopTimer()
	return c.abandoned
}

// stopTimer requires c.mu.
func (c *watchedConn) stopTimer() {
	if !c.waitingSince.IsZero() {
		c.waitingSince = time.Time{}
		c.timer.Stop()
	}
}

// Close closes the connection. A response that was already late is still investigated.
func (c *watchedConn) Close() error {
	c.mu.Lock()
	c.markClosed()
	if time.Since(c.waitingSince) < c.grace() {
		c.stopTimer()
	}
	c.mu.Unlock()
	return c.Conn.Close()
}

// grace is how long a response may be in transit.
func (c *watchedConn) grace() time.Duration { return c.timeout / 5 }

// abandonIfDead closes the connection and ends its backend, unless the backend is still working or
// answers in the meantime.
func (c *watchedConn) abandonIfDead() {
	c.mu.Lock()
	wait := c.waitingSince
	c.mu.Unlock()
	if wait.IsZero() {
		return
	}
	if c.backend.isWorking(c.timeout) {
		c.extend(wait)
		return
	}
	sleep.For(c.open, c.grace()) // the backend may have just finished, but a closed connection gets no response
	if !c.markAbandoned(wait) {
		return
	}
	if c.onAbandon != nil {
		c.onAbandon()
	}
	_ = c.Conn.Close()
	c.backend.terminate(c.timeout)
}

// extend gives the wait that began at the given time another timeout, if it is still pending.
func (c *watchedConn) extend(wait time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waitingSince.Equal(wait) && c.open.Err() == nil {
		c.timer.Reset(c.timeout)
	}
}

// markAbandoned reports false, and changes nothing, if the wait that began at the given time is over.
func (c *watchedConn) markAbandoned(wait time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.waitingSince.Equal(wait) {
		return false
	}
	c.abandoned = true
	return true
}
