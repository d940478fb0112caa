package sagastore

import (
	"context"
	"fmt"
	"time"
)

const clockSQL = "SELECT clock_timestamp()"

// Now returns the database's time.
func (s *Store) Now(ctx context.Context) (now time.Time, err error) {
	err = s.pool.QueryRow(ctx, clockSQL).Scan(&now)
	return now, err
}

// A row that was last written in the future shows that the clock was set back at least that far.
const rebaseSQL = `WITH heartbeats AS (
	UPDATE ebb.workers SET seen_at = clock_timestamp()
	WHERE id IN (SELECT id FROM ebb.workers WHERE seen_at > (SELECT clock_timestamp()) + interval '1 second' FOR UPDATE SKIP LOCKED)
), future AS MATERIALIZED (
	SELECT saga_id, direction, updated_at, make_interval(secs => extract(epoch FROM updated_at - clock_timestamp())) AS shift,
		(SELECT lock_key FROM ebb.sagas WHERE id = saga_id)
	FROM ebb.steps
	WHERE destination = $1 AND updated_at > (SELECT clock_timestamp()) + interval '1 second'
		AND (state = 'CALLING' OR state IN ('READY', 'RESOLVING') AND next_attempt_at > statement_timestamp())
	LIMIT 1000
), locked AS MATERIALIZED (
	SELECT * FROM future WHERE pg_try_advisory_xact_lock(lock_key)
)
UPDATE ebb.steps t SET next_attempt_at = next_attempt_at - shift, lease_until = lease_until - shift, sent_until = sent_until - shift,
	first_attempt_at = first_attempt_at - shift, first_sent_at = first_sent_at - shift, updated_at = t.updated_at - shift
FROM locked l WHERE (t.saga_id, t.destination, t.direction, t.updated_at) = (l.saga_id, $1, l.direction, l.updated_at)`

// RebaseTimers restarts the retry delays and leases of a destination, and all heartbeats, that were
// written before the database's clock was set back. Each runs for its full duration again instead
// of until the clock catches up. It returns the number of steps changed, at most 1000 per call.
func (s *Store) RebaseTimers(ctx context.Context, destination string) (int64, error) {
	tag, err := s.pool.Exec(ctx, rebaseSQL, destination)
	if err != nil {
		return 0, fmt.Errorf("rebase timers of %s: %w", destination, err)
	}
	return tag.RowsAffected(), nil
}
