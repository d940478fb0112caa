package pgsession

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/sleep"
)

// A lock counts once it has been seen lockSamples more times in a row.
const (
	lockSamples        = 10
	lockSampleInterval = 200 * time.Millisecond
)

// LockedError names a session that keeps Ebb from using its tables.
type LockedError struct {
	// PID is the session's server process, or 0 for a prepared transaction.
	PID       int
	Role, App string
	// Table is one of the tables that are locked, or that have a locked row.
	Table string
	// BlocksReads is false if only writes have to wait.
	BlocksReads bool
}

func (e *LockedError) Error() string {
	if e.PID == 0 {
		return "a prepared transaction holds a lock on " + e.Table
	}
	return fmt.Sprintf("session %d (user %s, application %q) holds a lock on %s", e.PID, e.Role, e.App, e.Table)
}

// blockersSQL starts at the sessions that hold or await a lock which blocks writes to one of Ebb's tables or rows. From
// each, it follows the waits to the session that waits for no other. For example, if an ALTER TABLE waits for a dump,
// and everything else for the ALTER TABLE, the blocker is the dump.
//
// It omits autovacuum and Ebb's own sessions, whose locks end by themselves, but not a migration.
const blockersSQL = `WITH RECURSIVE chain (pid, name, blocks_reads) AS (
	SELECT coalesce(pid, 0), 'ebb.' || relname, locktype = 'relation' AND mode = 'AccessExclusiveLock'
	FROM pg_locks JOIN pg_class c ON c.oid = relation
	WHERE database = (SELECT oid FROM pg_database WHERE datname = current_database()) AND relnamespace = to_regnamespace('ebb')
		AND locktype IN ('relation', 'tuple') AND mode IN ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')
	UNION SELECT unnest(pg_blocking_pids(pid)), name, blocks_reads FROM chain
)
SELECT pid, coalesce(usename, ''), coalesce(application_name, ''), min(name), bool_or(blocks_reads)
FROM chain LEFT JOIN pg_stat_activity USING (pid)
WHERE cardinality(pg_blocking_pids(pid)) = 0
	AND (pid = 0 OR usename IS NOT NULL AND (application_name NOT LIKE 'ebb%' OR application_name = 'ebb-migrate'))
GROUP BY 1, 2, 3 ORDER BY 5 DESC, 1`

// CheckLocks returns a [*LockedError] if a session blocks Ebb's tables, and still does two seconds later. It reads only
// the catalog, so no such lock can block it.
func CheckLocks(ctx context.Context, db Database) error {
	blockers, err := readBlockers(ctx, db)
	if err != nil {
		return err
	}
	for sample := 0; len(blockers) > 0; sample++ {
		if sample == lockSamples {
			return &blockers[0]
		}
		if !sleep.For(ctx, lockSampleInterval) {
			return ctx.Err()
		}
		current, err := readBlockers(ctx, db)
		if err != nil {
			return err
		}
		blockers = slices.DeleteFunc(current, func(now LockedError) bool {
			return !slices.ContainsFunc(blockers, func(before LockedError) bool { return before.PID == now.PID })
		})
	}
	return nil
}

func readBlockers(ctx context.Context, db Database) ([]LockedError, error) {
	rows, _ := db.Query(ctx, blockersSQL) // CollectRows returns the error
	blockers, err := pgx.CollectRows(rows, pgx.RowToStructByPos[LockedError])
	if err != nil {
		return nil, fmt.Errorf("read locks: %w", err)
	}
	return blockers, nil
}

// slowRead is how long a read may take before [ReadUnlessLocked] looks for a lock.
const slowRead = 2 * time.Second

// ReadUnlessLocked calls read. If that is slow and a lock blocks reads of Ebb's tables, it cancels the call and returns
// a [*LockedError]. It looks for the lock in a session of its own, because all those of a pool may be waiting.
func ReadUnlessLocked(ctx context.Context, dsn string, read func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	search := time.AfterFunc(slowRead, func() {
		conn, err := Connect(ctx, dsn, "ebb-probe")
		if err != nil {
			return // read reports its own error
		}
		defer conn.Close(context.WithoutCancel(ctx))
		if locked, ok := errors.AsType[*LockedError](CheckLocks(ctx, conn)); ok && locked.BlocksReads {
			cancel(locked)
		}
	})
	defer search.Stop()
	err := read(ctx)
	if locked, ok := errors.AsType[*LockedError](context.Cause(ctx)); ok {
		return locked
	}
	return err
}
