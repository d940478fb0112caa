package sagastore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/sources"
)

// Maximum number of aggregates locked and rows deleted per transaction.
const (
	purgeAggregates = 250
	purgeRows       = 10_000
)

// Purger deletes rows that are past their retention. Call AdvanceHorizon first.
type Purger struct {
	Pool *pgxpool.Pool
	// Sources extends the retention of sources that set one, and tells which have a create event.
	Sources sources.Set
}

// AdvanceHorizon advances the retention horizon, the time since which the store knows all events,
// and returns the cutoff for deletion. Older sagas are safe to delete only afterward, because an
// unknown event from before the horizon triggers no calls.
func (p Purger) AdvanceHorizon(ctx context.Context, keep time.Duration) (since time.Time, err error) {
	err = p.Pool.QueryRow(ctx, `UPDATE ebb.retention SET horizon = greatest(horizon, clock_timestamp() - $1::interval)
		RETURNING clock_timestamp() - $1::interval`, keep).Scan(&since)
	if err != nil {
		return since, fmt.Errorf("advance retention horizon: %w", err)
	}
	return since, failpoint.Hit("retention.remembered")
}

// cutoff is the time before which the event e has expired. $1 is the default, and $2 maps the
// aggregate types that have a retention of their own to its length in seconds.
const cutoff = "least($1, statement_timestamp() - ($2::jsonb ->> e.aggregate_type)::bigint * interval '1 second')"

// purgeable matches a finished saga s, with event e, that has had no activity since the cutoff, and has no recheck.
const purgeable = "(s.state IN ('COMPLETED', 'COMPENSATED') AND s.attention = '' AND NOT s.reopened" +
	" AND NOT EXISTS (SELECT FROM ebb.rechecks WHERE saga_id = s.id)" +
	" AND greatest(s.updated_at, e.created_at) < " + cutoff + ")"

const (
	// Aggregates locked by another process are left for the next run, and so are sleeping sagas. An event
	// without a saga expires at the horizon, like the marker of its cancel, even if its source keeps sagas for longer.
	oldEventsSQL = `SELECT e.created_at, e.id, e.aggregate_type, e.aggregate_id,
	CASE WHEN s.asleep THEN false ELSE coalesce(pg_try_advisory_xact_lock(s.lock_key), true) END
FROM (
	SELECT created_at, id, aggregate_type, aggregate_id FROM ebb.events e
	WHERE (created_at, id) > ($3, $4) AND created_at < $1
		AND (created_at < ` + cutoff + ` OR NOT EXISTS (SELECT FROM ebb.sagas s WHERE s.id = e.id OFFSET 0))
	ORDER BY created_at, id LIMIT $5
) AS e LEFT JOIN ebb.sagas s ON s.id = e.id ORDER BY e.created_at, e.id`

	// Events that a replay read from their topic may have no saga.
	//
	// An aggregate's sagas are deleted together so that a later cancel compensates all of them or none.
	// In aggregate types without a create event, which $4 omits, no saga depends on an older one.
	deleteSagasSQL = `WITH candidate AS MATERIALIZED (
	SELECT s.id, s.aggregate_type, s.aggregate_id, s.aggregate_type = ANY ($4::text[]) AS whole
	FROM ebb.sagas s JOIN ebb.events e ON e.id = s.id WHERE s.id = ANY ($3::uuid[]) AND ` + purgeable + `
), old AS MATERIALIZED (
	SELECT id FROM candidate WHERE NOT whole
	UNION
	SELECT e.id FROM ebb.events e WHERE e.id = ANY ($3::uuid[]) AND NOT EXISTS (SELECT FROM ebb.sagas s WHERE s.id = e.id)
	UNION
	SELECT o.id FROM candidate c JOIN ebb.sagas o ON o.aggregate_type = c.aggregate_type AND o.aggregate_id = c.aggregate_id
	WHERE c.whole AND NOT EXISTS (SELECT FROM ebb.sagas s JOIN ebb.events e ON e.id = s.id
		WHERE s.aggregate_type = c.aggregate_type AND s.aggregate_id = c.aggregate_id AND NOT ` + purgeable + `)
), steps AS (DELETE FROM ebb.steps t USING old WHERE t.saga_id = old.id
), requests AS (DELETE FROM ebb.requests r USING old WHERE r.saga_id = old.id
), calls AS (DELETE FROM ebb.calls_default c USING old WHERE c.saga_id = old.id
), events AS (DELETE FROM ebb.events e USING old WHERE e.id = old.id
) DELETE FROM ebb.sagas s USING old WHERE s.id = old.id`
)

// purge is the state of a DeleteSagas call.
type purge struct {
	Purger
	since   time.Time
	seconds map[string]int64 // retention by aggregate type
	whole   []string         // aggregate types with a create event
	// unsettled holds the aggregates to keep regardless of their age.
	unsettled map[Key]bool
	// lastTime and lastID identify the last event scanned.
	lastTime pgtype.Timestamptz
	lastID   pgtype.UUID
}

// DeleteSagas deletes sagas that finished before since, and their related rows, in small
// transactions. Calls in daily partitions are left to DeleteOrphanedCalls. It keeps the aggregates
// that have a missed event, a skipped cancel or a delayed outcome.
//
// Keeping a source's sagas beyond the horizon is safe: their events are known, so they are
// recognized as duplicates.
func (p Purger) DeleteSagas(ctx context.Context, since time.Time) (deleted int64, err error) {
	run := purge{
		Purger: p, since: since, seconds: map[string]int64{}, whole: []string{},
		lastTime: pgtype.Timestamptz{InfinityModifier: pgtype.NegativeInfinity, Valid: true}, lastID: pgtype.UUID{Valid: true},
	}
	run.unsettled, err = unsettledAggregates(ctx, p.Pool)
	if err != nil {
		return 0, err
	}
	for _, v := range p.Sources { // the latest version comes last
		run.seconds[v.Aggregate] = int64(v.Retention / time.Second)
		if len(v.CreatedBy) > 0 {
			run.whole = append(run.whole, v.Aggregate)
		}
	}
	for scanned := purgeAggregates; scanned == purgeAggregates; {
		start := time.Now()
		err := pgx.BeginFunc(ctx, p.Pool, func(tx pgx.Tx) (err error) {
			var ids []pgtype.UUID
			ids, scanned, err = run.next(ctx, tx)
			if err != nil {
				return err
			}
			if len(ids) == 0 {
				return nil
			}
			done, err := tx.Exec(ctx, deleteSagasSQL, since, run.seconds, ids, run.whole) // sees all commits that preceded the locks
			deleted += done.RowsAffected()
			return err
		})
		if err == nil {
			err = failpoint.Hit("retention.deleted")
		}
		if err != nil {
			return deleted, fmt.Errorf("delete old sagas: %w", err)
		}
		if scanned == purgeAggregates && !sleep.For(ctx, time.Since(start)) { // throttle to limit database load
			return deleted, ctx.Err()
		}
	}
	return deleted, nil
}

// next scans the next expired events. It returns those whose aggregates are settled and that it locked.
func (p *purge) next(ctx context.Context, tx pgx.Tx) (ids []pgtype.UUID, scanned int, err error) {
	// ForEachRow returns the error
	rows, _ := tx.Query(ctx, oldEventsSQL, p.since, p.seconds, p.lastTime, p.lastID, purgeAggregates)
	var k Key
	var locked bool
	_, err = pgx.ForEachRow(rows, []any{&p.lastTime, &p.lastID, &k.Type, &k.ID, &locked}, func() error {
		scanned++
		if locked && !p.unsettled[k] {
			ids = append(ids, p.lastID)
		}
		return nil
	})
	return ids, scanned, err
}

// expiredOperation matches an operation that finished before $1, and has no skipped cancel to report.
const expiredOperation = "finished_at < $1 AND id NOT IN (SELECT o.id " + SkippedCancelsSQL + ")"

// byAge lists the remaining tables, each with a condition that matches expired rows.
var byAge = []struct{ table, old string }{
	{"ebb.dead_letters", "created_at < $1 AND resolution <> ''"},
	{"ebb.held_events", "decided_at < $1 AND resolution = 'retried'"}, // an outbox may keep a dismissed row forever
	{"ebb.operator_actions", "at < $1 AND action <> '" + acceptLoss + "'"},
	{"ebb.erased_events", "erased_at < $1"},
	{"ebb.erased_payloads", "erased_at < $1 AND NOT EXISTS (SELECT FROM ebb.events e WHERE e.id = t.id)"},
	{"ebb.restored_entries", "restored_at < $1"},
	{"ebb.operation_items", "operation IN (SELECT id FROM ebb.operations WHERE " + expiredOperation + ")"},
	{"ebb.operations", expiredOperation},
	{"ebb.plans", "created_at < $1"},
	{ // a marker still has to stop the create of an unmatched cancel, or a held event that precedes its cancel
		"ebb.cancel_markers",
		"created_at < $1 AND NOT EXISTS (SELECT FROM ebb.sagas s WHERE (s.aggregate_type, s.aggregate_id) = (t.aggregate_type, t.aggregate_id))" +
			" AND NOT EXISTS (SELECT FROM ebb.dead_letters WHERE " + OpenUnmatchedCancelSQL +
			" AND cancel_source = t.aggregate_type AND digest = sha256(convert_to(t.aggregate_id, 'UTF8')))" +
			" AND NOT EXISTS (SELECT FROM ebb.held_events h WHERE h.resolution = ''" +
			" AND (h.aggregate_type, h.aggregate_id) = (t.aggregate_type, t.aggregate_id))",
	},
	{ // later events are ordered against a marker by the position of its cancel
		"ebb.cancels",
		"created_at < $1 AND NOT EXISTS (SELECT FROM ebb.sagas s WHERE (s.aggregate_type, s.aggregate_id) = (t.aggregate_type, t.aggregate_id))" +
			" AND NOT EXISTS (SELECT FROM ebb.cancel_markers m WHERE (m.aggregate_type, m.aggregate_id) = (t.aggregate_type, t.aggregate_id))",
	},
}

// DeleteExpired deletes the rows older than since that belong to no saga, such as closed dead letters
// and audit entries. It calls report once per table and continues after an error.
//
// An open dead letter is kept, because it is unfinished work. Deleting it would clear an error only
// because time has passed.
func (p Purger) DeleteExpired(ctx context.Context, since time.Time, report func(table string, deleted int64, err error)) {
	for _, t := range byAge {
		n, err := p.deleteRows(ctx, t.table, t.old, since)
		report(t.table, n, err)
	}
}

// DeleteOrphanedCalls deletes the calls of deleted sagas from a partition of ebb.calls, named as
// schema.table.
func (p Purger) DeleteOrphanedCalls(ctx context.Context, partition string) error {
	table := pgsession.QuoteTable(partition)
	_, err := p.deleteRows(ctx, table, "NOT EXISTS (SELECT FROM ebb.sagas WHERE id = t.saga_id)")
	return err
}

// deleteRows deletes the rows of a table that meet the condition, in small transactions.
func (p Purger) deleteRows(ctx context.Context, table, condition string, args ...any) (deleted int64, err error) {
	for {
		start := time.Now()
		done, err := p.Pool.Exec(ctx, fmt.Sprintf("DELETE FROM %s WHERE ctid = ANY (ARRAY(SELECT ctid FROM %[1]s AS t WHERE %s LIMIT %d))",
			table, condition, purgeRows), args...)
		if err != nil {
			return deleted, fmt.Errorf("delete old rows from %s: %w", table, err)
		}
		deleted += done.RowsAffected()
		if done.RowsAffected() < purgeRows || !sleep.For(ctx, time.Since(start)) {
			return deleted, ctx.Err()
		}
	}
}
