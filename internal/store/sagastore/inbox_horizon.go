package sagastore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

// MinRetention is the minimum retention period for finished sagas.
const MinRetention = 24 * time.Hour

// ignoreIfPurged reports whether an unknown event may belong to a deleted saga, because it predates
// the retention horizon, and if so counts it as ignored. Such an event is not stored and triggers
// no calls, regardless of the topic it is redelivered on.
//
// A concurrent purge cannot make an old event look new, because retention advances the horizon
// before deleting anything and takes the same aggregate lock as this transaction.
func (u *unitOfWork) ignoreIfPurged(ctx context.Context, at saga.Instant) (bool, error) {
	purged, err := u.predatesHorizon(ctx, at)
	if purged {
		u.ignored++
	}
	return purged, err
}

func (u *unitOfWork) predatesHorizon(ctx context.Context, at saga.Instant) (bool, error) {
	if at <= 0 || at > u.env.Now.Add(-MinRetention) { // a missing timestamp reads as 1970
		return false, nil
	}
	if u.horizon == 0 {
		since, err := readHorizon(ctx, u.tx)
		if err != nil {
			return false, err
		}
		u.horizon = max(saga.At(since), 1)
	}
	return at < u.horizon, nil
}

// readHorizon returns the time before which retention may have deleted events.
func readHorizon(ctx context.Context, db eventReader) (horizon time.Time, err error) {
	err = db.QueryRow(ctx, "SELECT horizon FROM ebb.retention").Scan(&horizon)
	if err != nil {
		return time.Time{}, fmt.Errorf("read retention horizon: %w", err)
	}
	return horizon, nil
}

// predates reports whether the event has a time, and that time is before the retention horizon.
func (e *Event) predates(horizon time.Time) bool {
	hasTime := e.CreatedAt.After(time.Unix(0, 0)) // a missing timestamp reads as 1970
	return hasTime && e.CreatedAt.Before(horizon)
}

// AdvanceOutboxHorizon records that tx drops the rows of ebb.outbox that are older than until.
func AdvanceOutboxHorizon(ctx context.Context, tx pgx.Tx, until time.Time) error {
	_, err := tx.Exec(ctx, "UPDATE ebb.retention SET outbox_horizon = greatest(outbox_horizon, $1)", until)
	return err
}

// erasedUntil returns the time up to which the events of each erased aggregate were erased.
func (in *Inbox) erasedUntil(ctx context.Context, events []*Event) (map[Key]time.Time, error) {
	keys := make([]Key, len(events))
	for i, e := range events {
		keys[i] = e.Aggregate
	}
	types, ids := columnsOf(keys)
	// ForEachRow returns the error
	rows, _ := in.pool.Query(ctx, `SELECT aggregate_type, aggregate_id, max(erased_at) FROM ebb.erased_payloads
		WHERE (aggregate_type, aggregate_id) IN (SELECT * FROM unnest($1::text[], $2::text[])) GROUP BY 1, 2`, types, ids)
	out := map[Key]time.Time{}
	var k Key
	var until time.Time
	if _, err := pgx.ForEachRow(rows, []any{&k.Type, &k.ID, &until}, func() error { out[k] = until; return nil }); err != nil {
		return nil, fmt.Errorf("find erased aggregates: %w", err)
	}
	return out, nil
}

// saveIgnoredCount updates the count of ignored records that `ebb status --all` reports.
func (u *unitOfWork) saveIgnoredCount(ctx context.Context) error {
	if u.ignored == 0 {
		return nil
	}
	u.store.log.InfoContext(ctx, "ignored events older than the retention period", "records", u.ignored)
	_, err := u.tx.Exec(ctx, "UPDATE ebb.retention SET ignored = ignored + $1, ignored_at = clock_timestamp()", u.ignored)
	return err
}
