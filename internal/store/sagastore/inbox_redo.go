package sagastore

import (
	"context"
	"fmt"
	"time"

	"github.com/ebbline/ebb/internal/saga"
)

// redoneSagasSQL selects the sagas with a redone call, for the aggregates that partialLoadSQL loads for a new event. The
// steps of a create have no queue.
const redoneSagasSQL = `SELECT redone.id FROM (
		SELECT t, i FROM k WHERE v < ` + noHistoryText + ` UNION SELECT * FROM unnest($5::text[], $6::text[])
	) AS r CROSS JOIN LATERAL (
		SELECT saga_id AS id FROM ebb.steps WHERE queue_id = r.i AND queue_type = r.t AND redone_at IS NOT NULL
		UNION ALL
		SELECT id FROM ebb.sagas s WHERE (aggregate_type, aggregate_id) = (r.t, r.i) AND state = 'COMPLETED' AND kind = 'create'
			AND (SELECT count(redone_at) FROM ebb.steps WHERE saga_id = s.id) > 0
	) AS redone`

// outcomesUntil returns saga.Event.OutcomesUntil for an event of a, or zero if no rule will read it.
//
// The earliest time counts, because a timestamp in Kafka can be much later than the event. A service whose webhook has
// been failing since an earlier time may lack every outcome from then on.
func (u *unitOfWork) outcomesUntil(ctx context.Context, a *saga.Aggregate, e *Event) (saga.Instant, error) {
	if !a.HasRedo() {
		return 0, nil
	}
	const sql = "SELECT least($2, min(created_at)) FROM ebb.dead_letters WHERE " + isDelayed + " AND webhook = $1"
	var until time.Time
	if err := u.tx.QueryRow(ctx, sql, a.Type, u.earliestTime(e)).Scan(&until); err != nil {
		return 0, fmt.Errorf("find delayed outcomes: %w", err)
	}
	return saga.At(until), nil
}

// storedOutcomesUntil is like outcomesUntil, for a stored event.
func (u *unitOfWork) storedOutcomesUntil(ctx context.Context, a *saga.Aggregate, id saga.ID) (saga.Instant, error) {
	if !a.HasRedo() {
		return 0, nil
	}
	e := &Event{ID: id}
	row := u.tx.QueryRow(ctx, "SELECT least(created_at, occurred_at) FROM ebb.events WHERE id = $1", [16]byte(id))
	if err := row.Scan(&e.CreatedAt); err != nil {
		return 0, fmt.Errorf("read the time of event %s: %w", id, err)
	}
	return u.outcomesUntil(ctx, a, e)
}

// earliestTime returns the earliest of the times that Ebb has for an event.
func (u *unitOfWork) earliestTime(e *Event) time.Time {
	earliest := u.createdAt(e).Time()
	for _, at := range []time.Time{e.OccurredAt, e.ID.Time()} {
		if !at.IsZero() && at.Before(earliest) {
			earliest = at
		}
	}
	return earliest
}
