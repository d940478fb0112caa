package sagastore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

// These statements check the queues in $1 and $2 and return one-based positions. Each reads at most
// one step per queue and index.
var (
	dueQueuesSQL = `SELECT q.i, least(due.next_attempt_at, statement_timestamp()),
	(due.next_attempt_at IS NOT NULL OR EXISTS (SELECT FROM ebb.rechecks WHERE destination = q.destination AND direction = q.direction
		AND due_at <= statement_timestamp() + $3::bigint * interval '1 microsecond'))
	AND NOT EXISTS (SELECT FROM ebb.paused_destinations WHERE name = q.destination)
FROM unnest($1::text[], $2::text[]) WITH ORDINALITY AS q (destination, direction, i)
LEFT JOIN LATERAL (` + earliestAttemptSQL(`destination = q.destination AND direction = q.direction
	AND next_attempt_at <= statement_timestamp() + $3::bigint * interval '1 microsecond'`) + `
) due ON true`

	expiredQueuesSQL = `SELECT clock_timestamp(), ARRAY(
	SELECT q.i FROM unnest($1::text[], $2::text[]) WITH ORDINALITY AS q (destination, direction, i)
	CROSS JOIN LATERAL (
		SELECT FROM ebb.steps WHERE destination = q.destination AND direction = q.direction AND state = 'CALLING'
			AND lease_until < statement_timestamp()
		ORDER BY lease_until LIMIT 1
	) expired)`
)

// subscribed returns the queues that have subscribers, and the same as statement parameters.
func (h *hub) subscribed() (queues []queue, destinations, directions []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for q, subscribers := range h.waiting {
		if len(subscribers) > 0 {
			queues = append(queues, q)
			destinations = append(destinations, q.destination)
			directions = append(directions, q.direction.String())
		}
	}
	return queues, destinations, directions
}

// WakeDue signals the subscribers of every unpaused destination that has a step due within the given
// duration. It makes up for lost notifications, with one statement for all destinations.
func (w *Workers) WakeDue(ctx context.Context, within time.Duration) error {
	queues, destinations, directions := w.hub.subscribed()
	if len(queues) == 0 {
		return nil
	}
	var due []queue
	var i int
	var head time.Time
	var isDue bool
	heads := make(map[queue]time.Time, len(queues))
	rows, _ := w.pool.Query(ctx, dueQueuesSQL, destinations, directions, within.Microseconds()) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&i, &head, &isDue}, func() error {
		heads[queues[i-1]] = head
		if isDue {
			due = append(due, queues[i-1])
		}
		return nil
	})
	w.starts.reset(heads) // a queue that was not checked is scanned in full
	if err != nil {
		return fmt.Errorf("find due steps: %w", err)
	}
	w.hub.mu.Lock()
	defer w.hub.mu.Unlock()
	for _, q := range due {
		w.hub.wake(q)
	}
	return nil
}

// Leases is the result of CheckLeases.
type Leases struct {
	// At is the database's time.
	At      time.Time
	expired map[queue]bool
}

// Expired reports whether the destination had an expired lease in the given direction.
func (l Leases) Expired(destination string, dir saga.Direction) bool {
	return l.expired[queue{destination, dir}]
}

// CheckLeases finds the destinations with subscribers for which Expire has work, in one statement.
func (w *Workers) CheckLeases(ctx context.Context) (Leases, error) {
	queues, destinations, directions := w.hub.subscribed()
	out := Leases{expired: map[queue]bool{}}
	var expired []int
	if err := w.pool.QueryRow(ctx, expiredQueuesSQL, destinations, directions).Scan(&out.At, &expired); err != nil {
		return Leases{}, fmt.Errorf("check leases: %w", err)
	}
	for _, i := range expired {
		out.expired[queues[i-1]] = true
	}
	return out, nil
}
