package sagastore

import (
	"context"
	"fmt"

	"github.com/ebbline/ebb/internal/saga"
)

// reportedSQL is an expression for the outcome that the latest conflict of step t reports, or "". Like conflictSQL, it
// ignores a result that an operator has since accepted.
const reportedSQL = `coalesce((SELECT latest.outcome FROM (
		SELECT c.outcome, c.vendor_id, c.recorded_at FROM ebb.calls c
		WHERE (c.saga_id, c.destination, c.direction) = (t.saga_id, t.destination, t.direction) AND c.delivered AND c.fenced
		ORDER BY c.recorded_at DESC LIMIT 1
	) latest
	WHERE NOT EXISTS (
		SELECT FROM ebb.calls c
		WHERE (c.saga_id, c.destination, c.direction) = (t.saga_id, t.destination, t.direction) AND c.delivered AND NOT c.fenced
			AND (c.vendor_id, c.outcome) = (latest.vendor_id, latest.outcome) AND c.recorded_at > latest.recorded_at)), '')`

// reportedOutcome converts a value of reportedSQL. It returns zero for "".
func reportedOutcome(name string) saga.Outcome {
	switch name {
	case saga.OutcomeSucceeded.String():
		return saga.OutcomeSucceeded
	case saga.OutcomeRejected.String():
		return saga.OutcomeRejected
	}
	return 0
}

// conflictReports returns the transaction's saga.Env.Reported, which queries each step at most once.
func (u *unitOfWork) conflictReports(ctx context.Context) func(saga.ID, string, saga.Direction) saga.Outcome {
	return func(id saga.ID, dest string, dir saga.Direction) saga.Outcome {
		k := stepKey{id, dest, dir}
		if outcome, known := u.reported[k]; known {
			return outcome
		}
		var name string
		err := u.tx.QueryRow(ctx, "SELECT "+reportedSQL+" FROM ebb.steps t WHERE "+ofStep, [16]byte(id), dest, dir.String()).Scan(&name)
		if err != nil {
			u.fail(fmt.Errorf("load conflicting result: %w", err))
		}
		u.reported[k] = reportedOutcome(name)
		return u.reported[k]
	}
}
