package sagastore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ebbline/ebb/internal/saga"
)

// Pause stops all processes from claiming a destination's steps, including undo calls and lookups.
// In-flight calls finish normally, and records are still consumed. Sweep resumes the destination
// after the given duration; zero pauses it indefinitely.
//
// Pause replaces any existing pause. Pause and Resume apply to every name in the [Lineage]. Errors:
// ErrUnknownVersion, ErrNoReason.
func (o *Operator) Pause(ctx context.Context, name string, duration time.Duration, by Action) error {
	names, err := o.registry.lineage(ctx, name)
	if err != nil {
		return fmt.Errorf("pause %s: %w", name, err)
	}
	return o.setPaused(ctx, "pause", name, by, func(tx pgx.Tx) (pgconn.CommandTag, error) {
		if tag, err := tx.Exec(ctx, resumeSQL, names); err != nil {
			return tag, err
		}
		return tx.Exec(ctx, `INSERT INTO ebb.paused_destinations (name, who, reason, until)
SELECT name, $2, $3, clock_timestamp() + nullif($4::interval, interval '0')
FROM ebb.destinations WHERE name = ANY ($1) AND version = 1`, names, sanitize(by.Who), sanitize(by.Reason), duration)
	})
}

const resumeSQL = "DELETE FROM ebb.paused_destinations WHERE name = ANY ($1)"

// Resume allows a destination's steps to be claimed again. It does nothing if the destination is
// not paused. Errors: ErrUnknownVersion, ErrNoReason.
func (o *Operator) Resume(ctx context.Context, name string, by Action) error {
	names, err := o.registry.lineage(ctx, name)
	if err != nil {
		return fmt.Errorf("resume %s: %w", name, err)
	}
	err = o.setPaused(ctx, "resume", name, by, func(tx pgx.Tx) (pgconn.CommandTag, error) { return tx.Exec(ctx, resumeSQL, names) })
	if err == nil {
		o.wakeResumed(ctx, names...)
	}
	return err
}

// wakeResumed wakes the destinations' workers.
func (o *Operator) wakeResumed(ctx context.Context, names ...string) {
	for _, name := range names {
		o.hub.ready(map[queue]bool{{name, saga.Do}: true, {name, saga.Undo}: true})
	}
	if len(names) > 0 {
		o.workers.notifyNow(ctx)
	}
}

// resumeDue resumes destinations whose pause has expired.
func (o *Operator) resumeDue(ctx context.Context) error {
	rows, _ := o.pool.Query(ctx, `WITH ended AS (DELETE FROM ebb.paused_destinations WHERE until <= statement_timestamp() RETURNING *)
INSERT INTO ebb.operator_actions (who, action, target, reason)
	SELECT who, 'resume destination', name, 'pause expired: ' || reason FROM ended RETURNING target`) // CollectRows returns the error
	names, err := pgx.CollectRows(rows, pgx.RowTo[string])
	o.wakeResumed(ctx, names...)
	return err
}

// setPaused runs change, and records the operator's action if it affected a row.
func (o *Operator) setPaused(ctx context.Context, action, name string, by Action, change func(pgx.Tx) (pgconn.CommandTag, error)) error {
	if by.Who == "" || by.Reason == "" {
		return fmt.Errorf("%s %s: %w", action, name, ErrNoReason)
	}
	if _, err := o.registry.VersionOf(ctx, name, 1); err != nil {
		return fmt.Errorf("%s %s: %w", action, name, err)
	}
	err := pgx.BeginFunc(ctx, o.pool, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "SELECT pg_advisory_xact_lock(hashtextextended('ebb pause', 0))"); err != nil {
			return err
		}
		tag, err := change(tx)
		if err != nil {
			return err
		}
		if tag.RowsAffected() == 0 {
			return nil
		}
		return RecordAction(ctx, tx, action+" destination", name, by)
	})
	if err != nil {
		return fmt.Errorf("%s %s: %w", action, name, err)
	}
	return nil
}
