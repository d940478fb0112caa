package bulk

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// simulate returns the result of applying the action to the steps, without committing it.
func (p *planner) simulate(ctx context.Context, steps []sagastore.SelectedStep) (results []sagastore.Released, err error) {
	if p.action == Cancel {
		return p.simulateCancels(ctx, steps)
	}
	if p.action == Resolve {
		return p.simulateResolutions(ctx, steps)
	}
	if p.action == Compensate {
		return p.store.PreviewRelease(ctx, p.plan.target, steps)
	}
	err = transitions(p.store)[p.action](ctx, steps, len(steps), dryRunAction,
		func(_ context.Context, _ pgx.Tx, r []sagastore.Released) error {
			results = r
			return errDryRun
		})
	if errors.Is(err, errDryRun) {
		err = nil
	}
	for _, r := range results {
		p.skipped[r.SelectedStep] = r.Err != nil
	}
	return results, err
}

// add adds the results of a simulation to the plan: what happens to each item, and the work that
// follows from it.
func (p *planner) add(ctx context.Context, results []sagastore.Released) error {
	var undos []inspect.Call
	planned := map[inspect.Call]*sagastore.CorrectedUndo{}
	count := func(id saga.ID, entry PlannedSteps) {
		p.count(entry, 1)
		if entry.Effect == Undo || entry.Effect == UndoAndDo {
			undos = append(undos, inspect.Call{Saga: id, Destination: entry.Destination})
		}
	}
	for _, r := range results {
		p.fingerprints[r.SelectedStep] = r.Impact.Fingerprint
		if r.Undo != nil {
			planned[inspect.Call{Saga: r.Saga, Destination: r.Dest}] = r.Undo
		}
		if r.Dest != "" || r.Err != nil {
			count(r.Saga, p.describeItem(r))
		}
		for _, w := range r.Impact.Work {
			if !p.describes(r, w) {
				count(w.Saga, describeWork(w))
			}
		}
	}
	return p.addUndos(ctx, undos, planned)
}

// resolves reports whether the plan records an operator's resolution.
func (p *planner) resolves() bool { return p.action == Resolve || p.action == Decide }

const reasonRepeatsCreate = "the event repeats a create, so this makes the create's call a second time"

func (p *planner) describeItem(r sagastore.Released) PlannedSteps {
	entry := PlannedSteps{Destination: r.Dest, Effect: p.effect(r)}
	switch {
	case r.Err != nil:
		entry.Reason = r.Err.Error()
	case r.Reclassified != 0:
		entry.Reason = reclassifiedReason(r.Reclassified)
	case r.RepeatsCreate && entry.Effect == Call:
		entry.Reason = reasonRepeatsCreate
	case p.resolves() && r.Dir == saga.Undo:
		entry.Reason = "the undo " + p.resolution.Verdict()
	case p.resolves():
		entry.Reason = "the call " + p.resolution.Verdict()
	}
	return entry
}

// describes reports whether the entry for item r already covers w.
func (p *planner) describes(r sagastore.Released, w saga.Work) bool {
	sameStep := w.Saga == r.Saga && w.Dest == r.Dest && (w.Dir == r.Dir || p.action == Redo)
	return sameStep && !p.resolves()
}

func describeWork(w saga.Work) PlannedSteps {
	entry := PlannedSteps{Destination: w.Dest, Effect: Call, Reason: w.Manual}
	switch {
	case w.Manual != "":
		entry.Effect = Manual
	case w.InDoubt:
		entry.Effect = InDoubt
	case w.Dir == saga.Undo:
		entry.Effect = Undo
	}
	return entry
}

func (p *planner) effect(r sagastore.Released) Effect {
	switch {
	case p.skipped[r.SelectedStep]:
		return Skip
	case r.Err != nil:
		return Manual
	case p.resolves():
		return Record
	case r.Reclassified != 0:
		return Reclassify
	case r.InDoubt:
		return InDoubt
	case r.Dir == saga.Undo:
		return Undo
	case r.State == saga.Succeeded: // until it is undone
		return UndoAndDo
	case p.action == Redo: // "undo: none"
		return Repeat
	}
	return Call
}

// addUndos lists the undo requests of the calls under their aggregates.
func (p *planner) addUndos(ctx context.Context, calls []inspect.Call, planned map[inspect.Call]*sagastore.CorrectedUndo) error {
	sagas := make([]saga.ID, len(calls))
	for i, call := range calls {
		sagas[i] = call.Saga
	}
	aggregates, err := p.store.AggregatesOf(ctx, sagas)
	if err != nil {
		return err
	}
	descriptions, err := inspect.Undos(ctx, p.pool, p.store, sagas, planned)
	if err != nil {
		return err
	}
	for _, call := range calls {
		aggregate := aggregates[call.Saga]
		at, known := p.undone[aggregate]
		if !known {
			at = len(p.plan.Undone)
			p.undone[aggregate] = at
			p.plan.Undone = append(p.plan.Undone, UndoneAggregate{Aggregate: aggregate.Type, AggregateID: aggregate.ID})
		}
		description, stored := descriptions[call]
		if !stored { // a call in flight has no undo request yet
			description = "undo at " + call.Destination
		}
		p.plan.Undone[at].Calls = append(p.plan.Undone[at].Calls, description)
	}
	return nil
}
