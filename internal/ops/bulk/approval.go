package bulk

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// A filter such as "all parked steps at billing" is written with failed calls in mind. It also matches the steps that have
// parked because their orders may not want them; see saga.ReasonCode.NeedsApproval. A plan does not decide those unless
// its selection names them. Otherwise, a retry after an outage would charge a canceled order.

// mayDecideUnasked reports whether the plan's action answers whether an order wants a call, although the selection does
// not name what it answers for. A finding such as "not processed" answers another question.
func (p *planner) mayDecideUnasked() bool {
	if p.predicate.Code != "" {
		return false
	}
	if p.action == Retry {
		return p.predicate.Target.Saga == saga.ID{}
	}
	endsUnsent := p.resolution.Action == explain.Skip || p.resolution.Action == explain.Manual
	return endsUnsent && p.predicate.ID == ""
}

const awaitingApprovalSQL = `SELECT saga_id, destination, direction, reason_code FROM ebb.steps
WHERE saga_id = ANY ($1::uuid[]) AND state = 'PARKED' AND reason_code = ANY ($2::text[])`

// leaveOutUnapproved returns the steps without those that need an approval which the selection does not give. It lists
// those in the plan.
func (p *planner) leaveOutUnapproved(ctx context.Context, steps []sagastore.SelectedStep) ([]sagastore.SelectedStep, error) {
	if !p.mayDecideUnasked() {
		return steps, nil
	}
	ids := make([][16]byte, len(steps))
	for i, t := range steps {
		ids[i] = t.Saga
	}

	codes := map[PlannedStep]saga.ReasonCode{}
	var step PlannedStep
	var code saga.ReasonCode
	rows, _ := p.cfg.Pool.Query(ctx, awaitingApprovalSQL, ids, saga.ApprovalCodes()) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{(*[16]byte)(&step.Saga), &step.Destination, &step.Direction, &code}, func() error {
		codes[step] = code
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("find the steps that need approval: %w", err)
	}

	var approved []sagastore.SelectedStep
	for _, t := range steps {
		entry := PlannedStep{Saga: t.Saga, Destination: t.Dest, Direction: t.Dir.String()}
		code, needsApproval := codes[entry]
		if !needsApproval {
			approved = append(approved, t)
			continue
		}
		entry.Effect = p.plan.LeftOut
		sagaID := "its saga ID"
		if p.predicate.ID != "" { // the steps of many orders are counted by their reason
			sagaID = "the saga ID " + t.Saga.String()
		}
		entry.Reason = "it needs a decision of its own, so select it by " + sagaID + " or by the code " + string(code)
		p.addStep(p.aggregates[t.Saga], entry)
	}
	return approved, nil
}

// sendsCalls reports whether the plan's action sends the steps that it selects.
func (p *planner) sendsCalls() bool {
	resolution := p.resolution.Action
	return p.action == Retry || p.action.replays() || resolution == explain.SendNow || resolution == explain.NotHappened
}

// undecidedCancelsSQL tests attention for the sake of its index.
const undecidedCancelsSQL = `SELECT aggregate_type, aggregate_id FROM ebb.sagas WHERE attention <> '' AND pending_decision <> ''`

const reasonUndecidedCancel = "it was canceled after its pivot, so first decide whether to keep it, or select it alone by its ID"

// leaveOutUndecidedCancels returns the steps without those of aggregates whose cancel awaits a decision, if the plan sends
// calls by filter. It lists those in the plan.
func (p *planner) leaveOutUndecidedCancels(ctx context.Context, steps []sagastore.SelectedStep) ([]sagastore.SelectedStep, error) {
	if !p.sendsCalls() || p.predicate.ID != "" {
		return steps, nil
	}
	undecided := map[sagastore.Key]bool{}
	var key sagastore.Key
	rows, _ := p.cfg.Pool.Query(ctx, undecidedCancelsSQL) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&key.Type, &key.ID}, func() error {
		undecided[key] = true
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("find the cancels that await a decision: %w", err)
	}

	var kept []sagastore.SelectedStep
	for _, t := range steps {
		if !undecided[p.aggregates[t.Saga]] {
			kept = append(kept, t)
			continue
		}
		entry := newPlannedStep(t.Saga, t.Dest, t.Dir, p.plan.LeftOut)
		entry.Reason = reasonUndecidedCancel
		p.addStep(p.aggregates[t.Saga], entry)
	}
	return kept, nil
}
