package sagastore

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

// EventSaga is the saga of an event that a service has named by its own ID.
type EventSaga struct {
	ID saga.ID
	// Revision is the number of outcomes that the saga has published.
	Revision int64
	// IsRepeat reports whether the event is the same as an earlier one under the source's unique_by.
	IsRepeat bool
	// RepeatOf is the service's ID of that earlier event. It is empty if that is unknown.
	RepeatOf string
}

// A UUID is also the ID of its saga, so it matches in either case. Two sagas have the same published ID
// only if an operator has retried an event that reused it.
const eventSagaSQL = `SELECT s.id, s.revision, ` + RepeatSQL + `, coalesce((
	SELECT coalesce(nullif(o.published_id, ''), o.id::text) FROM ebb.events o JOIN ebb.sagas USING (id)
	WHERE s.kind = 'repeat' AND o.unique_hash = e.unique_hash AND NOT ` + RepeatSQL + ` LIMIT 1), '')
FROM ebb.sagas s LEFT JOIN ebb.events e USING (id)
WHERE s.aggregate_type = $1 AND s.aggregate_id = $2 AND (e.published_id = $3 OR s.id = $4)
ORDER BY s.aggregate_version DESC LIMIT 1`

// FindEventSaga returns the saga of the aggregate's event that the service published as eventID. It
// returns ErrNoSaga if there is none. It needs one query and no lock, so it is cheap to call often.
func (outcomes *Outcomes) FindEventSaga(ctx context.Context, k Key, eventID string) (EventSaga, error) {
	asUUID, _ := saga.ParseID(eventID) // no saga has the zero ID
	var found EventSaga
	row := outcomes.pool.QueryRow(ctx, eventSagaSQL, k.Type, k.ID, eventID, [16]byte(asUUID))
	err := row.Scan((*[16]byte)(&found.ID), &found.Revision, &found.IsRepeat, &found.RepeatOf)
	if errors.Is(err, pgx.ErrNoRows) {
		return EventSaga{}, ErrNoSaga
	}
	if err != nil {
		return EventSaga{}, fmt.Errorf("find the saga of an event of %s: %w", k, err)
	}
	return found, nil
}
