package sagastore

import (
	"context"
	"fmt"
)

const clockSQL = "SELECT clock_timestamp()"

// A row that was last written in the future shows that the clock was set back at least that far.
const rebaseSQL = `WITH heartbeats AS (
	UPDATE ebb.workers SET seen_at = clock_timestamp()
	WHERE id IN (SELECT id FROM ebb.workers WHERE seen_at > (SELECT clock_timestamp()) + interval '1 second' FOR UPDATE SKIP LOCKED)
), future AS MATERIALIZED (
	SELECT saga_id, destination, direction, updated_at, make_interval(secs => extract(epoch FROM updated_at - clock_timestamp())) AS shift,
		(SELECT lock_key FROM ebb.sagas WHERE id = saga_id)
	FROM ebb.steps
	WHERE destination = ANY ($1::text[]) AND updated_at > (SELECT clock_timestamp()) + interval '1 second'
		AND (state = 'CALLING' OR ` + RegularQueueSQL + ` AND next_attempt_at > statement_timestamp())
		AND NOT asleep
	LIMIT 1000 * cardinality($1)
), locked AS MATERIALIZED (
	SELECT * FROM future WHERE pg_try_advisory_xact_lock(lock_key)
)
UPDATE ebb.steps t SET next_attempt_at = next_attempt_at - shift, lease_until = lease_until - shift, sent_until = sent_until - shift,
	first_attempt_at = first_attempt_at - shift, first_sent_at = first_sent_at - shift, updated_at = t.updated_at - shift
FROM locked l WHERE (t.saga_id, t.destination, t.direction, t.updated_at) = (l.saga_id, l.destination, l.direction, l.updated_at)`

// RebaseTimers restarts the retry delays and leases of destinations, and all heartbeats, that were
// written before the database's clock was set back. Each runs for its full duration again instead
// of until the clock catches up. It returns the number of steps changed, at most 1000 times
// the number of destinations.
//
// It skips the delay queue, whose steps wait for a time on that clock and not for a duration.
func (w *Workers) RebaseTimers(ctx context.Context, destinations ...string) (int64, error) {
	tag, err := w.pool.Exec(ctx, rebaseSQL, destinations)
	if err != nil {
		return 0, fmt.Errorf("rebase timers: %w", err)
	}
	return tag.RowsAffected(), nil
}
