package sagastore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
)

// ErrLongerPause is returned for a pause that would end before the one that is in effect.
var ErrLongerPause = errors.New("nothing was changed, because this pause would restart the calls sooner")

// ErrOtherPause is returned by ResumePause if the destination has been paused again.
var ErrOtherPause = errors.New("nothing was changed, because that pause is newer than the one you saw")

// pause is a row of ebb.paused_destinations.
type pause struct {
	Who, Reason string
	Since       time.Time
	Until       *time.Time // nil if it has no end
}

// describe says who has paused a destination, why and for how long. It begins with no name, because a page capitalizes it.
func (p pause) describe(name string) string {
	end := "it is resumed"
	if p.Until != nil {
		end = wording.UTC(*p.Until) + " UTC"
	}
	return fmt.Sprintf("the calls to %s have been paused by %s until %s (“%s”)", name, p.Who, end, p.Reason)
}

func (p pause) outlasts(other pause) bool {
	if other.Until == nil {
		return false
	}
	return p.Until == nil || p.Until.After(*other.Until)
}

// repeats reports whether p is the same request as an earlier pause, as after a double click.
func (p pause) repeats(earlier pause) bool {
	if p.Who != earlier.Who || p.Reason != earlier.Reason {
		return false
	}
	if p.Until == nil || earlier.Until == nil {
		return p.Until == earlier.Until
	}
	return p.Until.Sub(*earlier.Until).Abs() < time.Minute
}

// Pause stops all processes from claiming a destination's steps, including undo calls and lookups.
// In-flight calls finish normally, and records are still consumed. Sweep resumes the destination
// after the given duration; zero pauses it indefinitely.
//
// Pause replaces an existing pause, unless that one ends later. Pause and Resume apply to every
// name in the [Lineage]. Errors: ErrLongerPause, ErrUnknownVersion, ErrNoReason.
func (o *Operator) Pause(ctx context.Context, name string, duration time.Duration, by Action) error {
	return o.pause(ctx, name, duration, by, func(current, next pause) error {
		if current.outlasts(next) {
			return fmt.Errorf("%s; %w", current.describe(name), ErrLongerPause)
		}
		return nil
	})
}

// ShortenPause is like Pause, but also replaces a pause that ends later.
func (o *Operator) ShortenPause(ctx context.Context, name string, duration time.Duration, by Action) error {
	return o.pause(ctx, name, duration, by, func(_, _ pause) error { return nil })
}

const (
	nextPauseSQL = `SELECT $1::text, $2::text, clock_timestamp(), clock_timestamp() + nullif($3::interval, interval '0')`

	pauseSQL = `INSERT INTO ebb.paused_destinations (name, who, reason, paused_at, until)
SELECT name, $2, $3, $4, $5 FROM ebb.destinations WHERE name = ANY ($1) AND version = 1`

	resumeSQL = "DELETE FROM ebb.paused_destinations WHERE name = ANY ($1)"
)

// pause pauses a destination. If it is paused already, mayReplace decides.
func (o *Operator) pause(
	ctx context.Context, name string, duration time.Duration, by Action, mayReplace func(current, next pause) error,
) error {
	return o.changePause(ctx, name, by, func(tx pgx.Tx, names []string, current *pause) error {
		rows, _ := tx.Query(ctx, nextPauseSQL, sanitize(by.Who), sanitize(by.Reason), duration) // CollectOneRow returns the error
		next, err := pgx.CollectOneRow(rows, pgx.RowToStructByPos[pause])
		if err != nil {
			return err
		}
		if current != nil {
			if err := mayReplace(*current, next); err != nil {
				return err
			}
		}
		if _, err := tx.Exec(ctx, resumeSQL, names); err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, pauseSQL, names, next.Who, next.Reason, next.Since, next.Until); err != nil {
			return err
		}
		if current != nil && next.repeats(*current) {
			return nil
		}
		return RecordAction(ctx, tx, "pause destination", name, by)
	})
}

// Resume allows a destination's steps to be claimed again. It does nothing if the destination is
// not paused. Errors: ErrUnknownVersion, ErrNoReason.
func (o *Operator) Resume(ctx context.Context, name string, by Action) error {
	return o.ResumePause(ctx, name, time.Time{}, by)
}

// ResumePause is like Resume, but returns ErrOtherPause instead of ending a pause that began after
// pausedAt, which comes from [Views.PausedAt]. The zero time stands for any pause.
func (o *Operator) ResumePause(ctx context.Context, name string, pausedAt time.Time, by Action) error {
	var resumed []string
	err := o.changePause(ctx, name, by, func(tx pgx.Tx, names []string, current *pause) error {
		if current == nil {
			return nil
		}
		if !pausedAt.IsZero() && current.Since.After(pausedAt) {
			return fmt.Errorf("%s; %w", current.describe(name), ErrOtherPause)
		}
		if _, err := tx.Exec(ctx, resumeSQL, names); err != nil {
			return err
		}
		resumed = names
		return RecordAction(ctx, tx, "resume destination", name, by)
	})
	if err != nil {
		return err
	}
	o.wakeResumed(ctx, resumed...)
	return nil
}

// currentPauseSQL prefers the row of the name $2 among the names $1. Their rows differ only after a rename or a recovery.
const currentPauseSQL = `SELECT who, reason, paused_at, until FROM ebb.paused_destinations WHERE name = ANY ($1)
ORDER BY name = $2 DESC, until DESC NULLS FIRST LIMIT 1`

// changePause calls change with the names of a destination, and its pause or nil. Such changes take turns.
func (o *Operator) changePause(
	ctx context.Context, name string, by Action, change func(tx pgx.Tx, names []string, current *pause) error,
) error {
	if by.Who == "" || by.Reason == "" {
		return ErrNoReason
	}
	if _, err := o.definitions.VersionOf(ctx, name, 1); err != nil {
		return err
	}
	names, err := o.definitions.lineage(ctx, name)
	if err != nil {
		return err
	}
	return pgx.BeginFunc(ctx, o.pool, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "SELECT pg_advisory_xact_lock(hashtextextended('ebb pause', 0))"); err != nil {
			return err
		}
		rows, _ := tx.Query(ctx, currentPauseSQL, names, name) // CollectOneRow returns the error
		current, err := pgx.CollectOneRow(rows, pgx.RowToAddrOfStructByPos[pause])
		if err != nil && !errors.Is(err, pgx.ErrNoRows) {
			return fmt.Errorf("read the pause of %s: %w", name, err)
		}
		return change(tx, names, current)
	})
}

// PausedAt returns when a destination's pause began, or the zero time if it is not paused.
func (vs *Views) PausedAt(ctx context.Context, name string) (time.Time, error) {
	var pausedAt time.Time
	err := vs.pool.QueryRow(ctx, "SELECT paused_at FROM ebb.paused_destinations WHERE name = $1", name).Scan(&pausedAt)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return time.Time{}, fmt.Errorf("read the pause of %s: %w", name, err)
	}
	return pausedAt, nil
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
