package retention

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/failpoint"
	"github.com/ebbline/ebb/internal/sleep"
)

// Limits of one transaction: so many aggregates are locked, and so many rows deleted.
const (
	batch     = 250
	rowsBatch = 10_000
)

// remember moves the time forward since which the saga store knows all events, and returns it. Only then may older sagas be deleted: an
// unknown event from before that time causes no call.
func (c *Cleaner) remember(ctx context.Context) (since time.Time, err error) {
	err = c.cfg.Pool.QueryRow(ctx, `UPDATE ebb.retention SET remembers_since = greatest(remembers_since, clock_timestamp() - $1::interval)
		RETURNING clock_timestamp() - $1::interval`, c.cfg.Keep).Scan(&since)
	if err != nil {
		return since, fmt.Errorf("move the time since which events are known: %w", err)
	}
	return since, failpoint.Hit("retention.remembered")
}

// settled is the condition for a saga s with its event e that has ended, and to which nothing has happened since $1.
const settled = "(s.state IN ('COMPLETED', 'COMPENSATED') AND s.attention = '' AND NOT s.reopened AND s.updated_at < $1 AND e.created_at < $1)"

const (
	// Another process may hold the lock of an aggregate: it is left for the next run.
	oldEventsSQL = `SELECT e.created_at, e.id, coalesce(pg_try_advisory_xact_lock(s.lock_key), true)
FROM (SELECT created_at, id FROM ebb.events WHERE (created_at, id) > ($2, $3) AND created_at < $1 ORDER BY created_at, id LIMIT $4) AS e
LEFT JOIN ebb.sagas s ON s.id = e.id ORDER BY e.created_at, e.id`

	// Events that a replay has read from their topic may have no saga.
	// An order goes as a whole: a later cancel undoes all of it or nothing. In aggregates without a create event no saga depends on an older one.
	deleteSagasSQL = `WITH candidate AS MATERIALIZED (
	SELECT s.id, s.aggregate_type, s.aggregate_id, (SELECT f.role FROM ebb.sagas f WHERE f.aggregate_type = s.aggregate_type
		AND f.aggregate_id = s.aggregate_id ORDER BY f.aggregate_version LIMIT 1) = 'create' AS whole
	FROM ebb.sagas s JOIN ebb.events e ON e.id = s.id WHERE s.id = ANY ($2::uuid[]) AND ` + settled + `
), old AS MATERIALIZED (
	SELECT id FROM candidate WHERE NOT whole
	UNION
	SELECT e.id FROM ebb.events e WHERE e.id = ANY ($2::uuid[]) AND NOT EXISTS (SELECT FROM ebb.sagas s WHERE s.id = e.id)
	UNION
	SELECT o.id FROM candidate c JOIN ebb.sagas o ON o.aggregate_type = c.aggregate_type AND o.aggregate_id = c.aggregate_id
	WHERE c.whole AND NOT EXISTS (SELECT FROM ebb.sagas s JOIN ebb.events e ON e.id = s.id
		WHERE s.aggregate_type = c.aggregate_type AND s.aggregate_id = c.aggregate_id AND NOT ` + settled + `)
		AND NOT EXISTS (SELECT FROM orders.orders p WHERE p.status = 'CANCELLING' -- its cancel is on the way
			AND p.id = CASE WHEN c.aggregate_type = 'order' AND c.aggregate_id ~ '^[0-9]{1,18}$' THEN c.aggregate_id::bigint END)
), steps AS (DELETE FROM ebb.steps t USING old WHERE t.saga_id = old.id
), requests AS (DELETE FROM ebb.requests r USING old WHERE r.saga_id = old.id
), calls AS (DELETE FROM ebb.calls_default c USING old WHERE c.saga_id = old.id
), events AS (DELETE FROM ebb.events e USING old WHERE e.id = old.id
) DELETE FROM ebb.sagas s USING old WHERE s.id = old.id`
)

// deleteSagas deletes the sagas that ended before the given time, with all that belongs to them, in small transactions. Calls of a day are
// left to dropCalls.
func (c *Cleaner) deleteSagas(ctx context.Context, since time.Time) (deleted int64, err error) {
	last := pgtype.Timestamptz{InfinityModifier: pgtype.NegativeInfinity, Valid: true}
	var id pgtype.UUID
	id.Valid = true
	for looked := batch; looked == batch; {
		began := time.Now()
		err := pgx.BeginFunc(ctx, c.cfg.Pool, func(tx pgx.Tx) error {
			rows, err := tx.Query(ctx, oldEventsSQL, since, last, id, batch)
			if err != nil {
				return err
			}
			looked = 0
			var ids []pgtype.UUID
			var locked bool
			if _, err := pgx.ForEachRow(rows, []any{&last, &id, &locked}, func() error {
				if looked++; locked {
					ids = append(ids, id)
				}
				return nil
			}); err != nil || len(ids) == 0 {
				return err
			}
			done, err := tx.Exec(ctx, deleteSagasSQL, since, ids) // it sees what was committed before the locks
			deleted += done.RowsAffected()
			return err
		})
		if err == nil {
			err = failpoint.Hit("retention.deleted")
		}
		if err != nil {
			return deleted, fmt.Errorf("delete old sagas: %w", err)
		}
		if looked == batch && !sleep.For(ctx, time.Since(began)) { // others need the database too
			return deleted, ctx.Err()
		}
	}
	return deleted, nil
}

// byAge are the other tables, with the condition for rows that are too old.
var byAge = []struct{ table, old string }{
	{"ebb.events", "created_at < $1 AND NOT EXISTS (SELECT FROM ebb.sagas s WHERE s.id = t.id)"}, // learned for a replay
	{"ebb.dead_letters", "created_at < $1"},
	{"ebb.operator_actions", "at < $1"},
	{"ebb.erased_events", "erased_at < $1"},
	{"ebb.restored_entries", "restored_at < $1"},
	{"ebb.operation_items", "operation IN (SELECT id FROM ebb.operations WHERE ended_at < $1)"},
	{"ebb.operations", "ended_at < $1"},
	{"ebb.plans", "created_at < $1"},
	{"ebb.hold_releases", "created_at < $1 AND NOT EXISTS (SELECT FROM ebb.sagas s WHERE s.id = t.saga_id AND s.state = 'FAILING')"},
	{"ebb.tombstones", "created_at < $1 AND NOT EXISTS (SELECT FROM ebb.sagas s WHERE (s.aggregate_type, s.aggregate_id) = (t.aggregate_type, t.aggregate_id))"},
}

// deleteRows deletes the rows of a table that meet the condition, in small transactions.
func (c *Cleaner) deleteRows(ctx context.Context, table, condition string, args ...any) (deleted int64, err error) {
	for {
		began := time.Now()
		done, err := c.cfg.Pool.Exec(ctx, fmt.Sprintf("DELETE FROM %s WHERE ctid = ANY (ARRAY(SELECT ctid FROM %[1]s AS t WHERE %s LIMIT %d))", table, condition, rowsBatch), args...)
		if err != nil {
			return deleted, fmt.Errorf("delete old rows of %s: %w", table, err)
		}
		deleted += done.RowsAffected()
		if done.RowsAffected() < rowsBatch || !sleep.For(ctx, time.Since(began)) {
			return deleted, ctx.Err()
		}
	}
}
