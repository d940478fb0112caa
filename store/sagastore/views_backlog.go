package sagastore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// Unfinished counts the sagas that are progressing automatically and those that require operator
// action.
func (vs *Views) Unfinished(ctx context.Context) (open, parked int64, err error) {
	err = vs.pool.QueryRow(ctx,
		`SELECT (SELECT count(*) FROM ebb.sagas WHERE state IN ('RUNNING', 'FAILING', 'COMPENSATING') AND attention = ''),
	(SELECT count(*) FROM ebb.sagas WHERE attention <> '')`).Scan(&open, &parked)
	if err != nil {
		return 0, 0, fmt.Errorf("count unfinished sagas: %w", err)
	}
	return open, parked, nil
}

// Backlog is the remaining work of a destination.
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
	SELECT FROM ebb.steps WHERE destination = $1 AND direction = 'do' AND state IN ('READY', 'RESOLVING')
		AND next_attempt_at BETWEEN least($3, statement_timestamp()) - ` + scanMarginSQL + ` AND statement_timestamp() LIMIT $2) AS due`

// Backlogs returns the backlogs of the destinations by name, in one statement.
func (vs *Views) Backlogs(ctx context.Context, destinations ...string) (map[string]Backlog, error) {
	// A pending step waits for the destination, possibly for days, and not for Ebb.
	const own = `FROM ebb.steps WHERE destination = d.name AND response_kind NOT IN ('polled', 'awaited') AND state `
	// ForEachRow returns the error
	rows, _ := vs.pool.Query(ctx, `SELECT d.name,
	(SELECT count(*) `+own+`IN ('READY', 'RESOLVING')),
	(SELECT count(*) FROM ebb.steps WHERE destination = d.name AND state = 'CALLING'),
	(SELECT count(*) FROM ebb.steps WHERE destination = d.name AND state = 'PARKED'),
	least((SELECT min(created_at) `+own+`IN ('READY', 'RESOLVING')), (SELECT min(created_at) `+own+`= 'CALLING')), -- each has an index
	clock_timestamp(), EXISTS (SELECT FROM ebb.paused_destinations WHERE name = d.name),
	EXISTS (SELECT FROM ebb.compensation_holds WHERE destination = d.name AND active)
FROM unnest($1::text[]) AS d (name)`, destinations)
	out := map[string]Backlog{}
	var name string
	var b Backlog
	var oldest *time.Time
	var now time.Time
	if _, err := pgx.ForEachRow(rows, []any{&name, &b.Ready, &b.Calling, &b.Parked, &oldest, &now, &b.Paused, &b.OnHold}, func() error {
		b.Oldest = 0
		if oldest != nil {
			b.Oldest = now.Sub(*oldest)
		}
		out[name] = b
		return nil
	}); err != nil {
		return nil, fmt.Errorf("read backlogs: %w", err)
	}
	return out, nil
}
