package sagastore

import (
	"context"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

// UndoNotice announces an undo for which Kafka may have no other record. Without one, a restored database would not
// show the undo, and a later cancel would send it again.
//
// Most undos need no notice, because they start when the compensator has read their request from Kafka. The
// compensations that [Compensations.Sweep] starts have one, and so do redos. The undos of a compensated saga that is reopened
// have neither a request nor a notice; see [Restorer.OpenAggregates].
//
// Waiting for the request instead would stop refunds whenever the relay is down, and a redo has no
// request. Listing the undos in a process's report would miss those of a killed process. Doubting
// every cancel from an outage would still miss one that is written a second after it.
type UndoNotice struct {
	Saga uuid.UUID `json:"saga"`
	// Redo is the destination of the step that is redone. It is empty if the saga is being compensated.
	Redo string `json:"redo,omitempty"`
	// Since is the saga.Step.Since of a redo's undo step, which tells it from earlier redos.
	Since int64 `json:"since,omitempty"`
	// Cause, TimedOut and CanceledByOperator are those of the saga.Saga that is being compensated.
	Cause              string `json:"cause,omitempty"`
	TimedOut           bool   `json:"timedOut,omitempty"`
	CanceledByOperator bool   `json:"canceledByOperator,omitempty"`
}

func (comp *Compensations) announceUndos(ctx context.Context, notices []UndoNotice) error {
	if comp.announcer == nil || len(notices) == 0 {
		return nil
	}
	return comp.announcer.AnnounceUndos(ctx, notices)
}

// lateCompensationsSQL selects the notices of sagas that have been FAILING for $1. If $3 is true, it selects those that
// a rejection or a timeout has caused, and otherwise the others. Sagas that fail with a timed-out create have no cause.
const lateCompensationsSQL = `SELECT id AS saga, cause, timed_out, canceled_by_operator FROM ebb.sagas s WHERE state = 'FAILING'
	AND $3 = (cause <> '' OR timed_out OR failed_with_create AND EXISTS (SELECT FROM ebb.sagas o
		WHERE (o.aggregate_type, o.aggregate_id) = (s.aggregate_type, s.aggregate_id)
			AND o.timed_out AND o.state IN ('FAILING', 'COMPENSATING')))
	AND failing_since NOT BETWEEN statement_timestamp() - $1::interval AND statement_timestamp() + $1::interval
ORDER BY failing_since LIMIT $2`

func (comp *Compensations) lateCompensations(
	ctx context.Context, failingFor time.Duration, limit int, causedByStep bool,
) ([]UndoNotice, error) {
	rows, _ := comp.pool.Query(ctx, lateCompensationsSQL, failingFor, limit, causedByStep) // CollectRows returns the error
	return pgx.CollectRows(rows, pgx.RowToStructByNameLax[UndoNotice])
}

// sweepAnnounceTimeout is how long an unreachable Kafka can delay a sweep.
const sweepAnnounceTimeout = 2 * time.Second

// announceCompensations announces late compensations, and returns those that may start, even with an error. The failed
// ones always may. They are announced separately, so that a steady flow of them cannot keep the canceled ones waiting.
func (comp *Compensations) announceCompensations(ctx context.Context, canceled, failed []UndoNotice) ([]UndoNotice, error) {
	ctx, cancel := context.WithTimeout(ctx, sweepAnnounceTimeout)
	defer cancel()
	if err := comp.announceUndos(ctx, canceled); err != nil {
		return failed, err
	}
	return slices.Concat(canceled, failed), comp.announceUndos(ctx, failed)
}

// AnnounceRedos announces the claims that have Claimed.Redo set. If it returns an error, they must not be sent.
func (comp *Compensations) AnnounceRedos(ctx context.Context, claims []Claimed) error {
	var notices []UndoNotice
	for _, c := range claims {
		if c.Redo != nil {
			notices = append(notices, *c.Redo)
		}
	}
	return comp.announceUndos(ctx, notices)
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

const lostUndosSQL = `SELECT DISTINCT e.notice, s.aggregate_type, s.aggregate_id
FROM jsonb_array_elements($1) AS e (notice), jsonb_to_record(e.notice) AS n (saga uuid, redo text, since bigint)
	JOIN ebb.sagas s ON s.id = n.saga
WHERE CASE WHEN n.redo IS NULL THEN s.state IN ('RUNNING', 'COMPLETED')
	ELSE NOT EXISTS (SELECT FROM ebb.steps t
		WHERE (t.saga_id, t.destination, t.direction) = (n.saga, n.redo, 'undo') AND t.since_epoch >= coalesce(n.since, 0)) END
ORDER BY 2, 3, 1`
