package sagastore

import (
	"context"
	"fmt"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/saga"
)

// UndoNotice announces an undo of a finished saga, for which Kafka may have no other record. Without one, a restored
// database would show the saga as completed, and a later cancel would send the undo again.
//
// Most undos need no notice, because they start when the compensator has read their request from Kafka. The
// exceptions are the compensations that [Store.Sweep] starts, and redos.
type UndoNotice struct {
	Saga uuid.UUID `json:"saga"`
	// Redo is the destination of the step that is redone. It is empty if the saga is being compensated.
	Redo string `json:"redo,omitempty"`
	// Since is the saga.Step.Since of a redo's undo step, which tells it from earlier redos.
	Since int64 `json:"since,omitempty"`
}

func (s *Store) announceUndos(ctx context.Context, notices []UndoNotice) error {
	if s.announcer == nil || len(notices) == 0 {
		return nil
	}
	return s.announcer.AnnounceUndos(ctx, notices)
}

func (s *Store) announceCompensations(ctx context.Context, sagas []saga.ID) error {
	notices := make([]UndoNotice, len(sagas))
	for i, id := range sagas {
		notices[i] = UndoNotice{Saga: uuid.UUID(id)}
	}
	return s.announceUndos(ctx, notices)
}

// AnnounceRedos announces the claims that have Claimed.Redo set. If it returns an error, they must not be sent.
func (s *Store) AnnounceRedos(ctx context.Context, claims []Claimed) error {
	var notices []UndoNotice
	for _, c := range claims {
		if c.Redo != nil {
			notices = append(notices, *c.Redo)
		}
	}
	return s.announceUndos(ctx, notices)
}

// redoNotice returns the notice that step t of s needs before it is sent, or nil.
func redoNotice(s *saga.Saga, t *saga.Step) *UndoNotice {
	if t.Dir != saga.Undo || s.State != saga.Completed {
		return nil
	}
	return &UndoNotice{Saga: uuid.UUID(s.ID), Redo: t.Dest, Since: t.Since}
}

// LostUndo is an announced undo that the database does not know.
type LostUndo struct {
	UndoNotice
	Aggregate Key
}

const lostUndosSQL = `SELECT DISTINCT n.saga, coalesce(n.redo, ''), coalesce(n.since, 0), s.aggregate_type, s.aggregate_id
FROM jsonb_to_recordset($1) AS n (saga uuid, redo text, since bigint) JOIN ebb.sagas s ON s.id = n.saga
WHERE CASE WHEN n.redo IS NULL THEN s.state IN ('RUNNING', 'COMPLETED')
	ELSE NOT EXISTS (SELECT FROM ebb.steps t
		WHERE (t.saga_id, t.destination, t.direction) = (n.saga, n.redo, 'undo') AND t.since_epoch >= coalesce(n.since, 0)) END
ORDER BY 1, 2, 3`

// LostUndos returns the notices whose compensation or redo the database lacks. It omits unknown sagas.
func (s *Store) LostUndos(ctx context.Context, notices []UndoNotice) ([]LostUndo, error) {
	if len(notices) == 0 {
		return nil, nil
	}
	rows, _ := s.pool.Query(ctx, lostUndosSQL, notices) // CollectRows returns the error
	lost, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (LostUndo, error) {
		var u LostUndo
		err := row.Scan((*[16]byte)(&u.Saga), &u.Redo, &u.Since, &u.Aggregate.Type, &u.Aggregate.ID)
		return u, err
	})
	if err != nil {
		return nil, fmt.Errorf("compare the announced undos with the sagas: %w", err)
	}
	return lost, nil
}
