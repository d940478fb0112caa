package sagastore

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/saga"
)

// MinRetention is the minimum retention period for finished sagas.
const MinRetention = 24 * time.Hour

// ErasedVersion is the ebb.cancel_markers version that marks an order whose customer data was
// erased.
const ErasedVersion = math.MaxInt64

// isPurged reports whether an unknown event may belong to a deleted saga, either because its
// aggregate was erased or because it predates the retention horizon. Such an event is not stored
// and triggers no calls, regardless of the topic it is redelivered on.
//
// A concurrent purge cannot make an old event look new, because retention advances the horizon
// before deleting anything and takes the same aggregate lock as this transaction.
func (u *unitOfWork) isPurged(ctx context.Context, agg *saga.Aggregate, at saga.Instant) (bool, error) {
	if agg.CancelMarker == ErasedVersion {
		return true, nil
	}
	if at <= 0 || at > u.env.Now.Add(-MinRetention) { // a missing timestamp reads as 1970
		return false, nil
	}
	if u.horizon == 0 {
		var since time.Time
		if err := u.tx.QueryRow(ctx, "SELECT horizon FROM ebb.retention").Scan(&since); err != nil {
			return false, fmt.Errorf("read retention horizon: %w", err)
		}
		u.horizon = max(saga.At(since), 1)
	}
	if at >= u.horizon {
		return false, nil
	}
	u.ignored++
	return true, nil
}

// erased reports which of the events' aggregates were erased.
func (s *Store) erased(ctx context.Context, events []*Event) (map[Key]bool, error) {
	keys := make([]Key, len(events))
	for i, e := range events {
		keys[i] = e.Aggregate
	}
	types, ids := columnsOf(keys)
	rows, err := s.pool.Query(ctx, cancelMarkersSQL, types, ids)
	if err != nil {
		return nil, fmt.Errorf("find erased orders: %w", err)
	}
	out := map[Key]bool{}
	var t loadedCancelMarker
	if _, err = pgx.ForEachRow(rows, []any{&t.key.Type, &t.key.ID, &t.version}, func() error {
		out[t.key] = t.version == ErasedVersion
		return nil
	}); err != nil {
		return nil, fmt.Errorf("find erased orders: %w", err)
	}
	return out, nil
}

// countIgnored updates the count of ignored records that `ebb doctor` reports.
func (u *unitOfWork) countIgnored(ctx context.Context) error {
	if u.ignored == 0 {
		return nil
	}
	u.store.log.InfoContext(ctx, "ignored events older than the retention period", "records", u.ignored)
	_, err := u.tx.Exec(ctx, "UPDATE ebb.retention SET ignored = ignored + $1, ignored_at = clock_timestamp()", u.ignored)
	return err
}

// IsPurged reports whether the saga of an event written at the given time has been purged.
func IsPurged(ctx context.Context, tx pgx.Tx, event string, at time.Time) (gone bool, err error) {
	err = tx.QueryRow(ctx, `SELECT horizon > $2 AND NOT EXISTS (SELECT FROM ebb.sagas WHERE id = $1::text::uuid) FROM ebb.retention`,
		event, at).Scan(&gone)
	if err != nil {
		return false, fmt.Errorf("check whether saga was purged: %w", err)
	}
	return gone, nil
}
