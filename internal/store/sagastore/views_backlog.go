package sagastore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// countOverdueSQL counts the sagas that match OverdueSagaSQL. Finding the sagas of a million due steps takes seconds,
// so beyond the first 2,000 steps it assumes that each has a saga of its own.
const countOverdueSQL = `WITH sample AS MATERIALIZED (SELECT saga_id FROM ebb.steps WHERE ` + AllDueAfterDelaySQL + ` LIMIT 2000)
SELECT (SELECT count(*) FROM ebb.sagas WHERE asleep IS TRUE AND id = ANY (ARRAY(TABLE sample)))
	+ (SELECT count(*) FROM ebb.steps WHERE ` + AllDueAfterDelaySQL + `) - (SELECT count(*) FROM sample)`

// Unfinished counts the sagas that are progressing automatically and those that require operator
// action. It omits those that wait only for a delay.
func (vs *Views) Unfinished(ctx context.Context) (open, parked int64, err error) {
	err = vs.pool.QueryRow(ctx,
		`SELECT (SELECT count(*) FROM ebb.sagas WHERE `+AwakeSQL+` AND attention = '') + (`+countOverdueSQL+`),
	(SELECT count(*) FROM ebb.sagas WHERE attention <> '')`).Scan(&open, &parked)
	if err != nil {
		return 0, 0, fmt.Errorf("count unfinished sagas: %w", err)
	}
	return open, parked, nil
}

// CountDelayed splits the sagas that are marked as asleep. An overdue one has a step that is due, but has not been claimed.
// The others are sleeping, and are counted up to limit.
func (vs *Views) CountDelayed(ctx context.Context, limit int) (sleeping, overdue int64, err error) {
	if err := vs.pool.QueryRow(ctx, countOverdueSQL).Scan(&overdue); err != nil {
		return 0, 0, fmt.Errorf("count overdue sagas: %w", err)
	}
	asleep, err := vs.CountAsleep(ctx, limit+int(overdue))
	if err != nil {
		return 0, 0, err
	}
	return max(asleep-overdue, 0), overdue, nil // some may have been claimed between the two counts
}

// CountAsleep counts the sagas that are marked as asleep, up to limit. That includes overdue ones.
func (vs *Views) CountAsleep(ctx context.Context, limit int) (int64, error) {
	const sql = "SELECT count(*) FROM (SELECT FROM ebb.sagas WHERE asleep ORDER BY created_at DESC LIMIT $1) AS counted"
	var n int64
	if err := vs.pool.QueryRow(ctx, sql, limit).Scan(&n); err != nil {
		return 0, fmt.Errorf("count sleeping sagas: %w", err)
	}
	return n, nil
}

// WithDelayedSteps returns those of the destinations that have yet to get a call which a delay has held back.
func (vs *Views) WithDelayedSteps(ctx context.Context, destinations []string) ([]string, error) {
	if len(destinations) == 0 {
		return nil, nil
	}
	// Asking for the first destination in sorted order makes PostgreSQL use the indexes. With "destination = name", it
	// may scan the table in the hope of an early match, and read every step if there is none.
	const sql = `SELECT name FROM unnest($1::text[]) AS name
WHERE name = (SELECT destination FROM ebb.steps WHERE destination >= name AND ` + delayQueueSQL + ` ORDER BY destination LIMIT 1)
	OR name = (SELECT destination FROM ebb.steps WHERE destination >= name AND state = 'WAITING' AND delayed ORDER BY destination LIMIT 1)`
	rows, _ := vs.pool.Query(ctx, sql, destinations) // CollectRows returns the error
	names, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("find delayed steps: %w", err)
	}
	return names, nil
}

// Backlog is the remaining work of a destination. A delayed step is part of it only once it is due.
type Backlog struct {
	Ready   int64
	Calling int64
	Parked  int64
	// Oldest is the age of the oldest READY, RESOLVING or CALLING step, or zero if there is none.
	// Like Ready, it excludes pending steps.
	Oldest time.Duration
	// Paused reports whether an operator has paused the destination. OnHold reports whether
	// compensation is on hold because it caused too many sagas to fail.
	Paused, OnHold bool
}

const dueSQL = `SELECT count(*) FROM (
	SELECT FROM ebb.steps WHERE destination = $1 AND direction = 'do' AND ` + RegularQueueSQL + `
		AND next_attempt_at BETWEEN least($3, statement_timestamp()) - ` + scanMarginSQL + ` AND statement_timestamp() LIMIT $2) AS due`

// backlogsSQL selects a row for each destination in $1, and the database's time.
//
// Each branch of the union reads one partial index: the steps in the regular queue, those that are being called, and
// those whose delay has ended. It leaves out pending steps, whose result is polled or awaited, because they wait for the
// destination and not for Ebb.
const backlogsSQL = `SELECT d.name, queued.ready,
	(SELECT count(*) FROM ebb.steps WHERE destination = d.name AND state = 'CALLING') AS calling,
	(SELECT count(*) FROM ebb.steps WHERE destination = d.name AND state = 'PARKED') AS parked,
	queued.oldest, clock_timestamp(),
	EXISTS (SELECT FROM ebb.paused_destinations WHERE name = d.name) AS paused,
	EXISTS (SELECT FROM ebb.compensation_holds WHERE destination = d.name AND active) AS on_hold
FROM unnest($1::text[]) AS d (name), LATERAL (
	SELECT count(*) FILTER (WHERE state <> 'CALLING') AS ready, min(queued_at) AS oldest
	FROM (
		SELECT state, ` + QueuedAtSQL + ` AS queued_at FROM ebb.steps
		WHERE destination = d.name AND response_kind NOT IN ('polled', 'awaited') AND ` + RegularQueueSQL + `
		UNION ALL
		SELECT state, ` + QueuedAtSQL + ` FROM ebb.steps
		WHERE destination = d.name AND response_kind NOT IN ('polled', 'awaited') AND state = 'CALLING'
		UNION ALL
		SELECT 'READY', next_attempt_at FROM ebb.steps
		WHERE destination = d.name AND ` + DueAfterDelaySQL + `
	) AS steps
) AS queued`

// Backlogs returns the backlogs of the destinations by name, in one statement.
func (vs *Views) Backlogs(ctx context.Context, destinations ...string) (map[string]Backlog, error) {
	rows, _ := vs.pool.Query(ctx, backlogsSQL, destinations) // ForEachRow returns the error
	out := map[string]Backlog{}
	var name string
	var b Backlog
	var oldest *time.Time
	var now time.Time
	_, err := pgx.ForEachRow(rows, []any{&name, &b.Ready, &b.Calling, &b.Parked, &oldest, &now, &b.Paused, &b.OnHold}, func() error {
		b.Oldest = 0
		if oldest != nil {
			b.Oldest = now.Sub(*oldest)
		}
		out[name] = b
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read backlogs: %w", err)
	}
	return out, nil
}

// SucceededDestinations returns the names of the destinations that have a successful call on record, including removed
// destinations. The names are sorted.
func (vs *Views) SucceededDestinations(ctx context.Context) ([]string, error) {
	// The order makes the planner use calls_succeeded, instead of scanning for a match that may not exist.
	const sql = `SELECT d.name FROM (SELECT DISTINCT name FROM ebb.destinations) AS d CROSS JOIN LATERAL (
		SELECT FROM ebb.calls WHERE destination = d.name AND direction = 'do' AND outcome = 'SUCCEEDED' AND settled
		ORDER BY recorded_at DESC LIMIT 1
	) AS success ORDER BY d.name`
	rows, _ := vs.pool.Query(ctx, sql) // CollectRows returns the error
	names, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("find the destinations with a successful call: %w", err)
	}
	return names, nil
}
