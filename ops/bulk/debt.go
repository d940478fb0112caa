package bulk

import (
	"context"

	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/store/sagastore"
)

const (
	reasonDebtGivenUp = "the call is given up: Ebb never makes it, and it no longer needs action"
	reasonReleased    = "it stops waiting behind the call that is given up, and is sent unless it needs that call's response"
)

// describeDebts returns the debts that the decision gives up, and the steps that were waiting behind them. The
// decision's impact has neither, because it lists only new work.
func (d Decision) describeDebts(ctx context.Context, store *sagastore.Store) ([]PlannedStep, error) {
	if d.Action != inspect.Compensate {
		return nil, nil
	}
	aggregates, env, err := store.Snapshot(ctx, []saga.ID{d.Saga})
	if err != nil {
		return nil, err
	}
	before := aggregates[d.Saga]
	if before == nil {
		return nil, sagastore.ErrNoSaga
	}
	after := before.Clone()
	if err := after.Compensate(env, d.Saga, ""); err != nil {
		return nil, err
	}
	givenUp := map[*saga.Step]bool{}
	var steps []PlannedStep
	for _, s := range before.Sagas { // a debt precedes the steps that wait for it
		continues := after.Find(s.ID).State == saga.Running
		for _, t := range s.Steps {
			switch {
			case !continues && s.IsDebt(t) && !t.InDoubt():
				givenUp[t] = true
				steps = append(steps, describeStep(s, t, Record, reasonDebtGivenUp))
			case continues && waitsForAny(before, s, t, givenUp):
				steps = append(steps, describeStep(s, t, Call, reasonReleased))
			}
		}
	}
	return steps, nil
}

func describeStep(s *saga.Saga, t *saga.Step, effect Effect, reason string) PlannedStep {
	step := newPlannedStep(s.ID, t.Dest, t.Dir, effect)
	step.Reason = reason
	return step
}

// waitsForAny reports whether t is a do step that waits for one of the given steps.
func waitsForAny(a *saga.Aggregate, s *saga.Saga, t *saga.Step, steps map[*saga.Step]bool) bool {
	if t.Dir != saga.Do || t.State != saga.Waiting {
		return false
	}
	for w := range a.Waits(s, t) {
		if steps[w.Step] {
			return true
		}
	}
	return false
}
