package sagastore

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/saga"
)

// Caller is a process that calls a destination.
type Caller struct {
	Worker      string
	Destination string
	// Directions lists the step directions that the process handles.
	Directions []saga.Direction
}

// Callers counts the processes that call a destination, and their work.
type Callers struct {
	Forward, Undo CallerCount
	// At is when the counts were taken.
	At time.Time
}

// CallerCount holds the counts for one direction.
type CallerCount struct {
	// Index is the calling process's zero-based position among the Workers. Workers are ordered by
	// name, so processes that see each other agree on their positions.
	Index, Workers int
	// Work is the number of steps that are due or in flight.
	Work int
}

// countCallersSQL takes the process name as $1. Each process has one row per direction.
const countCallersSQL = `WITH me AS (
	INSERT INTO ebb.workers (id, worker_group, host, pid)
	SELECT $1 || ' ' || d || ' ' || $2, d || ' ' || $2, $4, $5 FROM (SELECT DISTINCT unnest($3::text[])) AS of(d)
	ON CONFLICT (id) DO UPDATE SET seen_at = clock_timestamp()
)
SELECT workers.before, workers.others + (d = ANY ($3))::int, work.steps, clock_timestamp()
FROM unnest(ARRAY['do', 'undo']) WITH ORDINALITY AS of(d, i)
CROSS JOIN LATERAL (
	SELECT count(*) FILTER (WHERE id < $1 || ' ' || worker_group) AS before, count(*) AS others FROM ebb.workers
	WHERE worker_group = d || ' ' || $2 AND id <> $1 || ' ' || worker_group
		AND seen_at > statement_timestamp() - $6::bigint * interval '1 microsecond'
) workers
CROSS JOIN LATERAL (
	SELECT count(*) AS steps FROM (
		SELECT FROM ebb.steps WHERE destination = $2 AND direction = d AND state = 'CALLING'
		UNION ALL
		SELECT FROM ebb.steps WHERE destination = $2 AND direction = d AND state IN ('READY', 'RESOLVING')
			AND next_attempt_at <= statement_timestamp()
		LIMIT $7
	) AS counted
) work
ORDER BY i`

// CountCallers records a heartbeat for c and counts the destination's callers that sent a heartbeat
// within the given duration. Step counts are capped at maxWork.
func (s *Store) CountCallers(ctx context.Context, c Caller, within time.Duration, maxWork int) (Callers, error) {
	directions := make([]string, len(c.Directions))
	for i, dir := range c.Directions {
		directions[i] = dir.String()
	}
	host, _ := os.Hostname()
	var out Callers
	rows, err := s.pool.Query(ctx, countCallersSQL, c.Worker, c.Destination, directions, host, os.Getpid(), within.Microseconds(), maxWork)
	if err != nil {
		return out, fmt.Errorf("count callers of %s: %w", c.Destination, err)
	}
	counts, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (n CallerCount, err error) {
		return n, row.Scan(&n.Index, &n.Workers, &n.Work, &out.At)
	})
	if err != nil {
		return out, fmt.Errorf("count callers of %s: %w", c.Destination, err)
	}
	out.Forward, out.Undo = counts[0], counts[1]
	return out, nil
}

// DeregisterCaller deregisters c as a caller of its destination in c.Directions.
func (s *Store) DeregisterCaller(ctx context.Context, c Caller) error {
	for _, dir := range c.Directions {
		if err := s.Deregister(ctx, c.Worker+" "+dir.String()+" "+c.Destination); err != nil {
			return err
		}
	}
	return nil
}

// Heartbeat records a heartbeat for a worker of the given service. It returns the worker's
// zero-based index among those that sent a heartbeat within the given duration, and their count.
// Workers are ordered by ID, so those that see each other agree on their indexes.
func (s *Store) Heartbeat(ctx context.Context, worker, group string, within time.Duration) (index, total int, err error) {
	host, _ := os.Hostname()
	err = s.pool.QueryRow(ctx, `WITH me AS (
	INSERT INTO ebb.workers (id, worker_group, host, pid) VALUES ($1, $2, $3, $4)
	ON CONFLICT (id) DO UPDATE SET seen_at = clock_timestamp()
), gone AS (
	DELETE FROM ebb.workers WHERE worker_group = $2 AND id <> $1 AND seen_at < statement_timestamp() - interval '1 day'
)
SELECT count(*) FILTER (WHERE id < $1), count(*) + 1 FROM ebb.workers
WHERE worker_group = $2 AND id <> $1 AND seen_at > statement_timestamp() - $5::bigint * interval '1 microsecond'`,
		worker, group, host, os.Getpid(), within.Microseconds()).Scan(&index, &total)
	if err != nil {
		return 0, 0, fmt.Errorf("record heartbeat of %s: %w", group, err)
	}
	return index, total, nil
}

// SetProblem records a problem that blocks some of a worker's work. An empty string clears it.
func (s *Store) SetProblem(ctx context.Context, worker, problem string) error {
	if _, err := s.pool.Exec(ctx, `UPDATE ebb.workers SET problem = $2 WHERE id = $1`, worker, problem); err != nil {
		return fmt.Errorf("record problem of worker %s: %w", worker, err)
	}
	return nil
}

// Deregister removes a worker.
func (s *Store) Deregister(ctx context.Context, worker string) error {
	if _, err := s.pool.Exec(ctx, `DELETE FROM ebb.workers WHERE id = $1`, worker); err != nil {
		return fmt.Errorf("remove worker %s: %w", worker, err)
	}
	return nil
}

// TerminateStalledSessions terminates Ebb sessions that have stalled for longer than after while
// sending a transaction, and returns how many it terminated. Otherwise the server would hold their
// locks for as long as the connection stays open, because the idle transaction timeout (see package
// pgsession) applies only between statements.
func (s *Store) TerminateStalledSessions(ctx context.Context, after time.Duration) (n int, err error) {
	err = s.pool.QueryRow(ctx, `SELECT count(*) FROM (SELECT pg_terminate_backend(pid) FROM pg_stat_activity
	WHERE datname = current_database() AND usename = current_user AND application_name LIKE 'ebb%' AND backend_type = 'client backend'
		AND state = 'active' AND wait_event = 'ClientRead' AND xact_start IS NOT NULL
		AND state_change < statement_timestamp() - $1::bigint * interval '1 microsecond') AS ended`, after.Microseconds()).Scan(&n)
	if err != nil {
		return 0, fmt.Errorf("terminate stalled sessions: %w", err)
	}
	return n, nil
}
