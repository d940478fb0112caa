package sagastore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/saga"
)

const (
	isFailingRecheck = "(failures >= 3 OR " + isOverdueRecheck + ")"
	// aggregateNeedsAction is about the aggregate of saga s.
	aggregateNeedsAction = `EXISTS (
	SELECT FROM ebb.sagas o WHERE (o.aggregate_type, o.aggregate_id) = (s.aggregate_type, s.aggregate_id) AND o.attention <> '')`
)

// FailingRechecks describes the rechecks of a destination that remain without an answer.
type FailingRechecks struct {
	Destination string
	Count       int
	// NeedsAction is set if the order of one needs action, as it does once its undos have waited for long.
	NeedsAction bool
	// The other fields are those of the oldest.
	Since                                        time.Time
	AggregateType, AggregateID, VendorID, Reason string
}

// FindFailingRechecks returns the destinations with a recheck that has had no answer for several polls, or for long.
func FindFailingRechecks(ctx context.Context, db pgsession.Database) ([]FailingRechecks, error) {
	// CollectRows returns the error.
	rows, _ := db.Query(ctx, `SELECT DISTINCT ON (destination) destination, count(*) OVER (PARTITION BY destination),
	bool_or(`+aggregateNeedsAction+`) OVER (PARTITION BY destination),
	reported_at, aggregate_type, aggregate_id, vendor_id, coalesce(nullif(r.reason, ''), 'no process has polled it')
FROM ebb.rechecks r JOIN ebb.sagas s ON s.id = saga_id WHERE `+isFailingRecheck+` ORDER BY destination, reported_at`)
	found, err := pgx.CollectRows(rows, pgx.RowToStructByPos[FailingRechecks])
	if err != nil {
		return nil, fmt.Errorf("find failing rechecks: %w", err)
	}
	return found, nil
}

// ErrNoRecheck is returned by DismissWebhook if Ebb is not waiting for an answer about the ID.
var ErrNoRecheck = errors.New("no webhook with this ID is waiting to be checked")

// DismissWebhook ends the rechecks of a vendor ID at a destination, and keeps the recorded results. The steps that have waited
// for them are sent. It returns ErrNoReason or ErrNoRecheck.
func (o *Operator) DismissWebhook(ctx context.Context, dest, vendorID string, by Action) error {
	if by.Who == "" || by.Reason == "" {
		return ErrNoReason
	}
	const ofWebhook = "FROM ebb.rechecks WHERE destination = $1 AND vendor_id = $2"
	dest = sanitize(dest)
	vendorID = sanitize(vendorID)
	rows, _ := o.pool.Query(ctx, "SELECT DISTINCT saga_id "+ofWebhook, dest, vendorID) // CollectRows returns the error
	sagas, err := pgx.CollectRows(rows, pgx.RowTo[[16]byte])
	if err != nil {
		return fmt.Errorf("dismiss webhook: %w", err)
	}
	if len(sagas) == 0 {
		return ErrNoRecheck
	}
	for _, id := range sagas {
		err := o.operate(ctx, id, "dismiss webhook of "+dest, by, func(ctx context.Context, u *unitOfWork, a *saga.Aggregate) error {
			if _, err := u.tx.Exec(ctx, "DELETE "+ofWebhook+" AND saga_id = $3", dest, vendorID, id); err != nil {
				return err
			}
			return u.releaseWaitingSteps(ctx, a)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
