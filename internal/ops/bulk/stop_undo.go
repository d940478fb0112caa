package bulk

import (
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// StaysInEffect is the effect of stopping an undo: the undo is given up, and its call remains.
const StaysInEffect Effect = "stays in effect"

// isRejectedUndo is the condition on a step t at which undoing may be stopped.
const isRejectedUndo = `t.direction = 'undo' AND t.state = 'PARKED'
	AND t.reason_code IN ('` + string(saga.ReasonRejected) + `', '` + string(saga.ReasonUnmatched) + `')`

// describeStop returns how an aggregate ends once undoing is stopped at item r: what stays in effect, and everything
// that is still undone or sent.
func (p *planner) describeStop(r sagastore.Released) []PlannedStep {
	noun := explain.Noun([]string{p.aggregates[r.Saga].Type})
	stopped := newPlannedStep(r.Saga, r.Dest, r.Dir, StaysInEffect)
	stopped.Reason = "the rejected undo is given up, so the " + noun + " ends " + wording.PartlyUndone.Title()

	steps := []PlannedStep{stopped}
	for _, w := range r.Impact.Remaining {
		step := describeWork(w)
		if step.call() == stopped.call() && w.Dir == r.Dir {
			continue
		}
		if w.StaysInEffect() {
			step.Effect = StaysInEffect
			step.Reason = "its undo is given up too, and is never sent"
		}
		steps = append(steps, step)
	}
	return withConsequences(steps, r.Impact.Consequences)
}
