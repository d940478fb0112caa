package recovery

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/sleep"
)

// ErrLocked means that another process is running the same recovery.
var ErrLocked = errors.New("another recovery is running")

// TryLock excludes other recoveries of a source, or of Ebb's database if source is "", until unlock
// is called. It returns [ErrLocked] if one is running. Call it before reading the state of anything,
// which the other recovery would make obsolete. dsn is that of Ebb's database.
func TryLock(ctx context.Context, dsn, source string) (unlock func(), err error) {
	conn, err := pgsession.Connect(ctx, dsn, "ebb-recover")
	if err != nil {
		return nil, err
	}
	unlock = func() { _ = conn.Close(context.WithoutCancel(ctx)) }
	var locked bool
	err = conn.QueryRow(ctx, "SELECT pg_try_advisory_lock(hashtextextended('ebb recovery of ' || $1, 0))", source).Scan(&locked)
	if err != nil {
		unlock()
		return nil, fmt.Errorf("lock the recovery: %w", err)
	}
	if !locked {
		unlock()
		return nil, ErrLocked
	}
	return unlock, nil
}

// Lock is like [TryLock], but waits for the other recovery to end.
func Lock(ctx context.Context, env process.Env, source string) (unlock func(), err error) {
	for first := true; ; first = false {
		unlock, err = TryLock(ctx, env.DSN, source)
		if !errors.Is(err, ErrLocked) {
			return unlock, err
		}
		if first {
			env.Logger.InfoContext(ctx, "waiting for another recovery, such as the monitor's after a failover")
		}
		if !sleep.For(ctx, 200*time.Millisecond) {
			return nil, ctx.Err()
		}
	}
}
