package recovery

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/process/sleep"
)

// ErrLocked means that another process is running the same recovery.
var ErrLocked = errors.New("another recovery is running")

// lockPrefix and the name of a source are hashed to the key of its advisory lock.
const lockPrefix = "ebb-recovery of "

// Holder tells whose recovery has a lock. It is the application_name of the session that holds it.
type Holder string

// Holder values.
const (
	Operator Holder = "ebb-recover"
	Monitor  Holder = "ebb-recover-failover"
)

// Running returns those of the sources whose recovery is locked, and those of them that an operator has locked. db is
// Ebb's database, for which "" stands in sources.
func Running(ctx context.Context, db pgsession.Database, sources []string) (all, manual []string, err error) {
	// pg_locks shows the halves of a 64-bit key in classid and objid.
	err = db.QueryRow(ctx, `SELECT array_agg(source), array_agg(source) FILTER (WHERE application_name = $3)
		FROM unnest($1::text[]) source
		JOIN pg_locks ON locktype = 'advisory' AND (classid::int8 << 32 | objid::int8) = hashtextextended($2::text || source, 0)
		JOIN pg_stat_activity USING (pid) WHERE datname = current_database()`,
		sources, lockPrefix, string(Operator)).Scan(&all, &manual)
	if err != nil {
		return nil, nil, fmt.Errorf("look for running recoveries: %w", err)
	}
	return all, manual, nil
}

// TryLock excludes other recoveries of a source, or of Ebb's database if source is "", until unlock
// is called. It returns [ErrLocked] if one is running. Call it before reading the state of anything,
// which the other recovery would make obsolete. dsn is that of Ebb's database.
func TryLock(ctx context.Context, dsn, source string, by Holder) (unlock func(), err error) {
	conn, err := pgsession.Connect(ctx, dsn, string(by))
	if err != nil {
		return nil, err
	}
	unlock = func() { _ = conn.Close(context.WithoutCancel(ctx)) }
	var locked bool
	err = conn.QueryRow(ctx, "SELECT pg_try_advisory_lock(hashtextextended($1, 0))", lockPrefix+source).Scan(&locked)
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
func Lock(ctx context.Context, env process.Env, source string, by Holder) (unlock func(), err error) {
	for first := true; ; first = false {
		unlock, err = TryLock(ctx, env.DSN, source, by)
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
