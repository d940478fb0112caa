package flow

import (
	"slices"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/wording"
)

// sequels returns the variations that build on others, given those and their results. They can only be planned once it is
// known which undos are sent. after[i] builds on plans[i], and ofFlow on the flow itself.
//
// Many variations send the same undo, so only one rejects it. The flow's own undo comes first, then that of a plain cancel.
func (pl planner) sequels(plans []plan, played []Variation) (ofFlow []plan, after [][]plan) {
	undos := undoPlanner{planner: pl, rejected: map[stepID]bool{}}
	ofFlow = undos.rejectNew(plan{steps: pl.steps}, Variation{Calls: pl.result.Calls})
	after = make([][]plan, len(plans))
	for i, base := range plans {
		if !base.addsCancel || played[i].NotRun != "" {
			continue
		}
		after[i] = pl.continueAfterCancel(base)
		if len(base.changes) == 0 {
			after[i] = append(after[i], undos.rejectNew(base, played[i])...)
		}
	}
	for i, base := range plans {
		if len(base.changes) > 0 {
			after[i] = append(after[i], undos.rejectNew(base, played[i])...)
		}
	}
	return ofFlow, after
}

// continueAfterCancel returns the variation in which the flow's remaining events follow an added cancel. It returns none if
// only cancels remain.
func (pl planner) continueAfterCancel(base plan) []plan {
	events, names := pl.eventsFrom(len(base.steps))
	if !slices.ContainsFunc(events, func(s config.FlowStep) bool { return !slices.Contains(pl.source.CanceledBy, s.Event) }) {
		return nil
	}
	sequel := base
	sequel.title += ", and the service still writes " + wording.List(names)
	sequel.later = events
	return []plan{sequel}
}

// undoPlanner plans at most one rejection for the undo of each request of a flow.
type undoPlanner struct {
	planner
	rejected map[stepID]bool
}

// rejectNew returns a variation for each undo of a run that none rejects yet, and marks those undos as rejected.
func (u undoPlanner) rejectNew(base plan, played Variation) []plan {
	var plans []plan
	for i, undo := range played.Calls {
		id := stepID{undo.saga, undo.Destination}
		request := slices.IndexFunc(u.result.Calls, func(c Call) bool { return c.first && id == stepID{c.saga, c.Destination} })
		if undo.Kind != "undo" || !wasSent(undo) || request < 0 || u.rejected[id] {
			continue
		}
		u.rejected[id] = true
		if undo.Result == "rejected" {
			continue
		}
		sequel := base
		if sequel.title != "" {
			sequel.title += ", and "
		}
		sequel.rejectedUndo = u.requestName(request)
		sequel.title += "the undo of " + sequel.rejectedUndo + " is rejected"
		sequel.steps = base.steps[:min(undo.step+1, len(base.steps))]
		sequel.changes = slices.Concat(base.changes, []change{{played.departure + i, "rejected"}})
		plans = append(plans, sequel)
	}
	return plans
}
