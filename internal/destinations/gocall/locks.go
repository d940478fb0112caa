package gocall

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/process/pgsession"
)

// ErrRunning is returned by Acquire while a call with the same key is running in any process.
var ErrRunning = errors.New("an earlier attempt is still running")

const (
	// relockInterval is how often the connection is checked and lost locks are reacquired.
	relockInterval = 250 * time.Millisecond
	// minIdle gives other processes time to reacquire their locks after a database restart.
	minIdle = 3 * time.Second
	// maxIdle bounds how long observations are kept. It exceeds the maximum of find.consistency_delay.
	maxIdle      = 48 * time.Hour
	queryTimeout = 10 * time.Second

	// changeSQL locks or unlocks each key, and returns the results in the same order.
	changeSQL = `SELECT array_agg(CASE WHEN unlock THEN pg_advisory_unlock(id) ELSE pg_try_advisory_lock(id) END ORDER BY n)
FROM unnest($1::text[], $2::boolean[]) WITH ORDINALITY AS changes (key, unlock, n), ` + lockID
	probeSQL = "SELECT pg_try_advisory_xact_lock(id) FROM CAST($1 AS text) AS key, " + lockID
	lockID   = "hashtextextended('ebb handler ' || key, 0) AS id"
)

// Locks holds a PostgreSQL advisory lock for each running call, all on one connection. A goroutine
// cannot be killed, so an expired lease does not prove that a call has stopped. A session lock
// lasts while its process is slow or frozen, and is released when the process dies.
type Locks struct {
	dsn string

	queueMu sync.Mutex
	queue   []*change // waiting for the connection

	mu       sync.Mutex
	conn     *pgx.Conn
	err      error // of the last failed query
	failedAt time.Time
	running  map[string]bool      // by key; false while the lock is lost
	idle     map[string]time.Time // when each key was first seen unlocked on conn
	closed   bool
	closing  chan struct{}
}

// NewLocks returns Locks that connect on first use. The caller must call Close.
func NewLocks(env process.Env) *Locks {
	l := &Locks{dsn: env.DSN, running: map[string]bool{}, idle: map[string]time.Time{}, closing: make(chan struct{}, 1)}
	ctx, stop := context.WithCancel(context.Background())
	checks := loop.Loop{Name: "keep handler locks", Interval: relockInterval, Timeout: queryTimeout, Wake: l.closing, Logger: env.Logger}
	go checks.Run(ctx, func(context.Context) error {
		open := l.maintain()
		if !open {
			stop()
		}
		return nil // Acquire reports a lost connection
	})
	return l
}

// Close disconnects in the background, after the last running call has returned.
func (l *Locks) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	l.closing <- struct{}{}
}

// Acquire locks key until release is called. It returns ErrRunning if the key is already locked.
func (l *Locks) Acquire(key string) (release func(), err error) {
	err = l.submit(&change{key: key})
	if err != nil {
		return nil, err
	}
	return func() {
		_ = l.submit(&change{key: key, unlock: true}) // a failure closes the connection, which also unlocks
	}, nil
}

// change is a request to lock or unlock a key.
type change struct {
	key    string
	unlock bool
	done   chan struct{} // closed once err is set
	err    error
}

// submit makes a change and waits for its result. The changes that arrive while the connection is in use share
// the next query. With one query each, the connection would limit the rate of all calls.
func (l *Locks) submit(c *change) error {
	c.done = make(chan struct{})
	l.queueMu.Lock()
	first := len(l.queue) == 0
	l.queue = append(l.queue, c)
	l.queueMu.Unlock()
	if first {
		l.applyQueue()
	}
	<-c.done
	return c.err
}

// applyQueue waits for the connection, and then makes all queued changes.
func (l *Locks) applyQueue() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.queueMu.Lock()
	changes := l.queue
	l.queue = nil
	l.queueMu.Unlock()

	var needed []*change
	for _, c := range changes {
		locked, running := l.running[c.key]
		switch {
		case c.unlock && !locked:
			delete(l.running, c.key)
		case !c.unlock && running: // PostgreSQL would grant this session the same lock twice
			c.err = ErrRunning
		default:
			l.running[c.key] = locked // reserves a new key, so that a second request in this batch is refused
			needed = append(needed, c)
		}
	}
	l.send(needed)
	for _, c := range needed {
		if c.unlock || c.err != nil {
			delete(l.running, c.key)
		}
	}
	for _, c := range changes {
		close(c.done)
	}
}

// send makes changes to distinct keys in one query. It sets their errors, and notes which keys are now locked.
func (l *Locks) send(changes []*change) {
	if len(changes) == 0 {
		return
	}
	var keys []string
	var unlock, succeeded []bool
	for _, c := range changes {
		keys = append(keys, c.key)
		unlock = append(unlock, c.unlock)
	}
	err := l.query(&succeeded, changeSQL, keys, unlock)
	for i, c := range changes {
		switch {
		case err != nil:
			c.err = fmt.Errorf("lock idempotency key: %w", err)
		case !succeeded[i]:
			c.err = ErrRunning
		default:
			l.running[c.key] = !c.unlock
		}
	}
}

// Idle reports whether no call with the key has run for at least period. The last attempt's lease
// expired sinceLease ago. No call starts after that, so two later observations of an unlocked key
// cover the time between them. The first observation always reports false.
func (l *Locks) Idle(key string, sinceLease, period time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.probeFree(key) {
		delete(l.idle, key)
		return false
	}
	first, seen := l.idle[key]
	if !seen || time.Since(first) > sinceLease {
		l.idle[key] = time.Now()
		return false
	}
	return time.Since(first) >= max(period, minIdle)
}

// probeFree reports whether no process holds the key. A failed probe proves nothing, so it reports
// false.
func (l *Locks) probeFree(key string) bool {
	_, running := l.running[key]
	var free bool
	err := l.query(&free, probeSQL, key)
	return err == nil && free && !running
}

// maintain reacquires the locks of a lost connection. It reports false after the final disconnect.
func (l *Locks) maintain() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.idle, func(_ string, at time.Time) bool { return time.Since(at) > maxIdle })
	if len(l.running) == 0 {
		if l.closed {
			l.disconnect()
		}
		return !l.closed
	}
	_ = l.query(nil, "SELECT true") // a failure marks all locks as lost
	var lost []*change
	for key, locked := range l.running {
		if !locked {
			lost = append(lost, &change{key: key})
		}
	}
	l.send(lost)
	return true
}

// query scans one value into result. It takes no caller's context: canceling that would close the connection and
// drop every lock.
func (l *Locks) query(result any, sql string, args ...any) (err error) {
	if time.Since(l.failedAt) < relockInterval { // queued callers do not each wait for a timeout
		return l.err
	}
	ctx, cancel := context.WithTimeout(context.Background(), queryTimeout)
	defer cancel()
	if l.conn == nil {
		l.conn, err = pgsession.Connect(ctx, l.dsn, "ebb handler locks")
	}
	if err == nil {
		err = l.conn.QueryRow(ctx, sql, args...).Scan(result)
	}
	if err != nil {
		l.disconnect()
		l.err = err
		l.failedAt = time.Now()
	}
	return err
}

func (l *Locks) disconnect() {
	if l.conn != nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = l.conn.Close(ctx)
		l.conn = nil
	}
	for key := range l.running {
		l.running[key] = false
	}
	clear(l.idle) // other processes may have lost their locks too
}

// NoLocks is the [Locker] of tests that make one call at a time.
type NoLocks struct{}

// Acquire always succeeds.
func (NoLocks) Acquire(string) (release func(), err error) { return func() {}, nil }

// Idle reports whether the lease expired at least period ago.
func (NoLocks) Idle(_ string, sinceLease, period time.Duration) bool { return sinceLease >= period }
