package sagastore

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/saga"
)

// Workers tracks the processes that make calls, and wakes them when steps are due.
type Workers struct {
	*core
	listenFailures loop.Failure // Listen's connection failures
}

// Caller describes the calls that a process makes to one destination.
type Caller struct {
	Destination string
	// Directions lists the step directions that the process handles.
	Directions []saga.Direction
	// MaxWork caps the step counts.
	MaxWork int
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

// heartbeatSQL takes the process name as $1. Each process has one row per destination and
// direction.
const heartbeatSQL = `WITH queues AS (
	SELECT *, direction || ' ' || destination AS name
	FROM unnest($2::text[], $3::text[], $4::bool[], $5::int[]) WITH ORDINALITY AS q (destination, direction, running, max_work, i)
), me AS (
	INSERT INTO ebb.workers (id, worker_group, host, pid)
	SELECT DISTINCT $1 || ' ' || name, name, $6::text, $7::int FROM queues WHERE running
	ON CONFLICT (id) DO UPDATE SET seen_at = clock_timestamp()
)
SELECT workers.before, workers.others + running::int, work.steps, statement_timestamp()
FROM queues q
CROSS JOIN LATERAL (
	SELECT count(*) FILTER (WHERE id < $1 || ' ' || worker_group) AS before, count(*) AS others FROM ebb.workers
	WHERE worker_group = q.name AND id <> $1 || ' ' || worker_group
		AND seen_at > statement_timestamp() - $8::bigint * interval '1 microsecond'
) workers
CROSS JOIN LATERAL (
	SELECT count(*) AS steps FROM (
		SELECT FROM ebb.steps WHERE destination = q.destination AND direction = q.direction AND state = 'CALLING'
		UNION ALL
		SELECT FROM ebb.steps WHERE destination = q.destination AND direction = q.direction AND ` + RegularQueueSQL + `
			AND next_attempt_at <= statement_timestamp()
		UNION ALL
		SELECT FROM ebb.steps WHERE destination = q.destination AND q.direction = 'do' AND ` + DueAfterDelaySQL + `
		LIMIT q.max_work
	) AS counted
) work
ORDER BY i`

// Heartbeat records a heartbeat of worker for each of callers, in one statement. For each, it
// counts the destination's callers that sent a heartbeat within the given duration.
func (w *Workers) Heartbeat(ctx context.Context, worker string, within time.Duration, callers ...Caller) ([]Callers, error) {
	var destinations, directions []string
	var running []bool
	var maxWork []int
	for _, c := range callers {
		for _, dir := range []saga.Direction{saga.Do, saga.Undo} {
			destinations = append(destinations, c.Destination)
			directions = append(directions, dir.String())
			running = append(running, slices.Contains(c.Directions, dir))
			maxWork = append(maxWork, c.MaxWork)
		}
	}
	host, _ := os.Hostname()
	var at time.Time
	// CollectRows returns the error
	rows, _ := w.pool.Query(ctx, heartbeatSQL, worker, destinations, directions, running, maxWork, host, os.Getpid(), within.Microseconds())
	counts, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (n CallerCount, err error) {
		return n, row.Scan(&n.Index, &n.Workers, &n.Work, &at)
	})
	if err != nil {
		return nil, fmt.Errorf("count callers: %w", err)
	}
	out := make([]Callers, len(callers))
	for i := range out {
		out[i] = Callers{Forward: counts[2*i], Undo: counts[2*i+1], At: at}
	}
	return out, nil
}

// DeregisterCaller deregisters worker as a caller of a destination in one direction.
func (w *Workers) DeregisterCaller(ctx context.Context, worker, destination string, dir saga.Direction) error {
	if _, err := w.pool.Exec(ctx, `DELETE FROM ebb.workers WHERE id = $1`, worker+" "+dir.String()+" "+destination); err != nil {
		return fmt.Errorf("remove worker %s: %w", worker, err)
	}
	return nil
}

// TerminateStalledSessions terminates Ebb sessions that have stalled for longer than after while
// sending a transaction, and returns how many it terminated. Otherwise the server would hold their
// locks for as long as the connection stays open, because the idle transaction timeout (see package
// pgsession) applies only between statements.
func (w *Workers) TerminateStalledSessions(ctx context.Context, after time.Duration) (n int, err error) {
	conn, release, err := w.acquireOrConnect(ctx)
	if err != nil {
		return 0, fmt.Errorf("terminate stalled sessions: %w", err)
	}
	defer release()
	err = conn.QueryRow(ctx, `SELECT count(*) FROM (SELECT pg_terminate_backend(pid) FROM pg_stat_activity
	WHERE datname = current_database() AND usename = current_user AND application_name LIKE 'ebb%' AND backend_type = 'client backend'
		AND state = 'active' AND wait_event = 'ClientRead' AND xact_start IS NOT NULL
		AND state_change < statement_timestamp() - $1::bigint * interval '1 microsecond') AS ended`, after.Microseconds()).Scan(&n)
	if err != nil {
		return 0, fmt.Errorf("terminate stalled sessions: %w", err)
	}
	return n, nil
}

// acquireOrConnect returns a pooled connection, or a new one if none becomes free, because all may
// be waiting for the locks of a stalled session.
func (w *Workers) acquireOrConnect(ctx context.Context) (conn *pgx.Conn, release func(), err error) {
	brief, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	if pooled, err := w.pool.Acquire(brief); err == nil {
		return pooled.Conn(), pooled.Release, nil
	}
	cfg := w.pool.Config()
	if cfg.BeforeConnect != nil {
		if err := cfg.BeforeConnect(ctx, cfg.ConnConfig); err != nil {
			return nil, nil, err
		}
	}
	conn, err = pgx.ConnectConfig(ctx, cfg.ConnConfig)
	return conn, func() { _ = conn.Close(ctx) }, err
}

// DefaultMaxDue is the number of due steps above which a destination's consumer stops reading, unless
// it is configured otherwise.
const DefaultMaxDue = 10_000

// CountDue counts the destination's do steps that can be claimed now, up to limit. It omits the first attempts that a
// delay has held back, because new events do not wait for them.
func (w *Workers) CountDue(ctx context.Context, destination string, limit int) (int, error) {
	var n int
	if err := w.pool.QueryRow(ctx, dueSQL, destination, limit, w.starts.get(queue{destination, saga.Do})).Scan(&n); err != nil {
		return 0, fmt.Errorf("read backlog of %s: %w", destination, err)
	}
	return n, nil
}

// ReportBackpressure records that the destination's consumer has stopped reading because too many
// steps are due. Events that it has not read are then not overdue for another consumeTimeout.
func (w *Workers) ReportBackpressure(ctx context.Context, destination string) error {
	_, err := w.pool.Exec(ctx, `INSERT INTO ebb.backpressure VALUES ($1, clock_timestamp() + $2::interval)
ON CONFLICT (destination) DO UPDATE SET until = excluded.until`, destination, consumeTimeout)
	if err != nil {
		return fmt.Errorf("report backpressure of %s: %w", destination, err)
	}
	return nil
}

// MayHaveLostCalls reports whether a destination has open calls from a lost period, or may yet read events of one.
func (w *Workers) MayHaveLostCalls(ctx context.Context, destination string) (bool, error) {
	const sql = `SELECT EXISTS (` + stepsOfOpenSagasSQL + `
			AND s.lost_until IS NOT NULL AND t.destination = $1 AND t.direction = 'do'
			AND t.state IN ('EXPECTED', 'WAITING', 'READY', 'RESOLVING') AND t.doubt = 'history')
		OR EXISTS (SELECT FROM ebb.lost_periods)`
	var found bool
	if err := w.pool.QueryRow(ctx, sql, destination).Scan(&found); err != nil {
		return false, fmt.Errorf("look for lost calls of %s: %w", destination, err)
	}
	return found, nil
}
