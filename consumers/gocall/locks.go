package gocall

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/loop"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/process"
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

	lockID    = "(hashtextextended('ebb handler ' || $1::text, 0))"
	lockSQL   = "SELECT pg_try_advisory_lock" + lockID
	unlockSQL = "SELECT pg_advisory_unlock" + lockID
	probeSQL  = "SELECT pg_try_advisory_xact_lock" + lockID
)

// Locks holds a PostgreSQL advisory lock for each running call, all on one connection. A goroutine
// cannot be killed, so an expired lease does not prove that a call has stopped. A session lock
// lasts while its process is slow or frozen, and is released when the process dies.
type Locks struct {
	dsn string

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
	go checks.Run(ctx, func(context.Context) error { //nolint:unparam // Run requires the result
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
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, running := l.running[key]; running {
		return nil, ErrRunning
	}
	switch locked, err := l.query(lockSQL, key); {
	case err != nil:
		return nil, fmt.Errorf("lock idempotency key: %w", err)
	case !locked:
		return nil, ErrRunning
	}
	l.running[key] = true
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.running[key] {
			_, _ = l.query(unlockSQL, key) // a failure closes the connection, which also unlocks
		}
		delete(l.running, key)
	}, nil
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
	free, err := l.query(probeSQL, key)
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
	_, _ = l.query("SELECT true") // a failure marks all locks as lost
	for key, locked := range l.running {
		if !locked {
			l.running[key], _ = l.query(lockSQL, key)
		}
	}
	return true
}

// query takes no caller's context: canceling it would close the connection and drop every lock.
func (l *Locks) query(sql string, args ...any) (result bool, err error) {
	if time.Since(l.failedAt) < relockInterval { // queued callers do not each wait for a timeout
		return false, l.err
	}
	ctx, cancel := context.WithTimeout(context.Background(), queryTimeout)
	defer cancel()
	if l.conn == nil {
		l.conn, err = pgsession.Connect(ctx, l.dsn, "ebb handler locks")
	}
	if err == nil {
		err = l.conn.QueryRow(ctx, sql, args...).Scan(&result)
	}
	if err != nil {
		l.disconnect()
		l.err = err
		l.failedAt = time.Now()
	}
	return result, err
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
