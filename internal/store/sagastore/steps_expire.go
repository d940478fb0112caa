package sagastore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

const expiredSQL = `SELECT t.saga_id, s.aggregate_type, s.aggregate_id, t.epoch, t.attempt, t.worker
FROM ebb.steps t JOIN ebb.sagas s ON s.id = t.saga_id
WHERE t.destination = $1 AND t.direction = $2 AND t.state = 'CALLING' AND t.lease_until < statement_timestamp()
ORDER BY t.lease_until LIMIT $3`

// expired is a claim whose lease has expired.
type expired struct {
	Claimed
	worker string
}

// errDatabaseStalled reports a database stall. It is transient; see Retryable.
var errDatabaseStalled = fmt.Errorf("expire leases: database stalled: %w", context.DeadlineExceeded)

// Expire revokes and returns the destination's claims in one direction whose leases have expired.
// Their steps may have taken effect (G3).
//
// The caller must have been connected for a full lease, because after a database outage workers
// still hold responses that they could not record. A frozen server is indistinguishable from a slow
// one, so if the database does not respond within the given duration, Expire revokes no further
// claims and returns a retryable error.
func (s *Steps) Expire(ctx context.Context, destination string, dir saga.Direction, limit int, within time.Duration) ([]Claimed, error) {
	found, err := s.expired(ctx, destination, dir, limit, within)
	if err != nil {
		return nil, fmt.Errorf("expire leases: %w", err)
	}
	if len(found) == 0 {
		return nil, nil
	}
	late := false
	start := time.Now()
	errs, err := applyEach(ctx, s, "expire", found, func(e *expired) *Claimed { return &e.Claimed }, func(u *unitOfWork, e *expired) error {
		late = late || time.Since(start) > within
		if late {
			return errDatabaseStalled
		}
		return u.expire(e)
	}, nil)
	var out []Claimed
	for i, e := range errs {
		if e == nil {
			out = append(out, found[i].Claimed)
		}
	}
	if err == nil && late {
		err = errDatabaseStalled
	}
	return out, err
}

func (s *Steps) expired(ctx context.Context, destination string, dir saga.Direction, limit int, within time.Duration) ([]expired, error) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	rows, _ := s.pool.Query(ctx, expiredSQL, destination, dir.String(), limit) // CollectRows returns the error
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (e expired, err error) {
		e.Dest = destination
		e.Dir = dir
		return e, row.Scan((*[16]byte)(&e.Saga), &e.Aggregate.Type, &e.Aggregate.ID, &e.Epoch, &e.Attempt, &e.worker)
	})
}

func (u *unitOfWork) expire(e *expired) error {
	err := u.aggs[e.Aggregate].agg.Expire(u.env, e.Saga, e.Dest, e.Dir)
	if err == nil {
		u.recordNoResponse(e.Claimed, e.worker, "worker lease expired")
	}
	return err
}
