package bulk

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

const (
	// cancelResponseSQL is the response to the cancel of an item i, which is the first response to one of its undo calls.
	// An aggregate with nothing to undo has none, so its item keeps ACCEPTED.
	cancelResponseSQL = `CASE WHEN i.response <> 'ACCEPTED' THEN i.response ELSE coalesce((
	SELECT outcome || CASE WHEN status > 0 THEN ' ' || status ELSE '' END FROM ebb.calls
	WHERE saga_id = i.saga_id AND direction = 'undo' AND outcome <> 'NOT_FOUND' ORDER BY recorded_at LIMIT 1), i.response) END`

	sentCancelsSQL = `SELECT i.number, i.saga_id, ` + cancelResponseSQL + ` AS response FROM ebb.operation_items i
WHERE i.operation = $1 AND i.state = 'RELEASED' AND i.response <> ''`

	// An item that has ended is never read again, so it takes a response that has arrived since sentCancelsSQL ran.
	cancelOutcomeSQL = `UPDATE ebb.operation_items i SET state = $3, reason = $4, blocked = $5,
	response = CASE WHEN $3::text = 'RELEASED' THEN $6::text ELSE ` + cancelResponseSQL + ` END
WHERE i.operation = $1 AND i.number = $2 AND i.state = 'RELEASED'
	AND (i.state, i.blocked, i.response) IS DISTINCT FROM ($3::text, $5::boolean, $6::text)`
)

// sentCancel is a row of sentCancelsSQL.
type sentCancel struct {
	Number   int
	SagaID   [16]byte
	Response string
}

// recordCancelOutcomes updates the items whose cancels have been sent. It reads their responses before their sagas, so
// that a rejection is never recorded without the failure that it has caused.
func (r *Runner) recordCancelOutcomes(ctx context.Context, o operation) error {
	rows, _ := r.cfg.Pool.Query(ctx, sentCancelsSQL, o.id) // CollectRows returns the error
	sent, err := pgx.CollectRows(rows, pgx.RowToStructByName[sentCancel])
	if err != nil {
		return fmt.Errorf("read sent cancels: %w", err)
	}
	if len(sent) == 0 {
		return nil
	}
	ids := make([]saga.ID, len(sent))
	for i, item := range sent {
		ids[i] = item.SagaID
	}
	views, err := r.cfg.Store.Views.SagasByID(ctx, ids)
	if err != nil {
		return err
	}
	outcomes := map[saga.ID]cancelOutcome{}
	for _, v := range views {
		outcomes[v.ID] = cancelOutcomeOf(v.Aggregate, v.Saga)
	}
	batch := &pgx.Batch{}
	for _, item := range sent {
		outcome, exists := outcomes[item.SagaID]
		if !exists {
			outcome = cancelOutcome{state: "SKIPPED", reason: "its history has been deleted", blocked: true}
		}
		batch.Queue(cancelOutcomeSQL, o.id, item.Number, outcome.state, outcome.reason, outcome.blocked, item.Response)
	}
	return r.cfg.Pool.SendBatch(ctx, batch).Close()
}

// cancelOutcome is the state of an item whose cancel has been sent.
type cancelOutcome struct {
	state, reason string
	// blocked is set if no undo is due or parked. Such an item says nothing about whether undos work.
	blocked bool
}

// cancelOutcomeOf returns what has become of the cancel of a create saga.
//
// The cancel fails once an undo is parked, or only an operator can make it continue. For example, if a call to shipping
// is parked in doubt, the cancel stays released while an independent refund is due, and fails after that.
func cancelOutcomeOf(a *saga.Aggregate, create *saga.Saga) cancelOutcome {
	var due, parked bool
	var awaited *saga.Saga
	for _, s := range a.Sagas[slices.Index(a.Sagas, create):] {
		if !s.State.BeingCompensated() {
			continue
		}
		due = due || s.State == saga.Failing || slices.ContainsFunc(s.Steps, isDueUndo)
		parked = parked || slices.ContainsFunc(s.Steps, isParkedUndo)
		if awaited == nil {
			awaited = a.AwaitedAttention(s)
		}
	}
	outcome := cancelOutcome{state: "RELEASED", blocked: !due && !parked}
	switch {
	case create.State == saga.Compensated, !due && slices.ContainsFunc(create.Steps, create.AsksAboutOwnCall):
		outcome.state = "SUCCEEDED"
	case create.PendingDecision != "":
		outcome.state = "FAILED"
		outcome.reason = create.Attention
	case !create.State.BeingCompensated():
		outcome.state = "SKIPPED"
		outcome.reason = "an operator chose to keep it"
	case awaited != nil && (parked || !due):
		outcome.state = "FAILED"
		outcome.reason = awaited.Attention
	}
	return outcome
}

// isDueUndo reports whether t is an undo that Ebb is about to send, or is sending.
func isDueUndo(t *saga.Step) bool {
	isActive := t.State == saga.Ready || t.State == saga.Calling || t.State == saga.Resolving
	return t.Dir == saga.Undo && isActive && !t.Pending()
}

func isParkedUndo(t *saga.Step) bool { return t.Dir == saga.Undo && t.State == saga.Parked }
