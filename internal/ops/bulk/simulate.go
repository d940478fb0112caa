package bulk

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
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
		return p.cfg.Store.Compensations.PreviewRelease(ctx, p.plan.target, steps)
	}
	err = transitions(p.cfg.Store)[p.action](ctx, steps, len(steps), dryRunAction,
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
	var steps []PlannedStep
	var causes []sagastore.SelectedStep // of each step
	planned := map[inspect.Call]*sagastore.CorrectedUndo{}
	for _, r := range results {
		p.bases[r.SelectedStep] = basisOf(p.resolution.Action, r.Impact)
		p.awaited[r.SelectedStep] = p.action.awaitedDestinations(r)
		if slices.ContainsFunc(r.Impact.Work, isDecision) {
			p.plan.AsksForDecision = true
		}
		if p.repeatsCreate(r) {
			p.repeatedCreates++
		}
		if r.Undo != nil {
			planned[inspect.Call{Saga: r.Saga, Destination: r.Dest}] = r.Undo
		}
		for _, step := range p.describeResult(r) {
			steps = append(steps, step)
			causes = append(causes, r.SelectedStep)
		}
	}
	if err := p.setUndos(ctx, steps, planned); err != nil {
		return err
	}
	for i, step := range steps {
		p.addStep(p.aggregates[causes[i].Saga], step)
		p.effects[causes[i]] = append(p.effects[causes[i]], step)
	}
	return nil
}

// isDecision reports whether w is an operator's decision about a whole saga.
func isDecision(w saga.Work) bool { return w.Dest == "" }

// describeResult returns what happens to an item, and the work that follows from it.
func (p *planner) describeResult(r sagastore.Released) []PlannedStep {
	if p.resolution.Action == explain.StopUndo && r.Err == nil {
		return p.describeStop(r)
	}
	var steps []PlannedStep
	if r.Dest != "" || r.Err != nil {
		steps = append(steps, p.describeItem(r))
	}
	for _, w := range r.Impact.Work {
		if p.describes(r, w) {
			continue
		}
		step := describeWork(w)
		if r.DropsPending && step.Effect == Call && w.Saga == r.Saga && w.Dest == r.Dest {
			step.Reason = reasonSecondRequest
		}
		steps = append(steps, step)
	}
	for _, w := range r.Impact.Remaining {
		// Whoever skips an undo must see the refund that follows, even if another step delays it too.
		if w.Dir == saga.Undo && w.Manual == "" && !slices.Contains(r.Impact.Work, w) {
			steps = append(steps, describeWork(w))
		}
	}
	return withConsequences(steps, r.Impact.Consequences)
}

// resolves reports whether the plan records an operator's resolution.
func (p *planner) resolves() bool { return p.action == Resolve || p.action == Decide }

// repeatsCreate reports whether the plan sends the call of an extra create.
func (p *planner) repeatsCreate(r sagastore.Released) bool {
	return r.Err == nil && r.Reclassified == 0 && r.ExtraCreate && p.effect(r) == Call
}

const reasonExtraCreate = "the aggregate was already created, so this makes the create's call a second time"

const reasonSecondRequest = "it is sent a second time, so it can take effect twice unless the first request has ended"

const reasonUnsafeResend = "a resend could take effect twice, so it will need action until you answer whether the destination has it"

func (p *planner) describeItem(r sagastore.Released) PlannedStep {
	entry := newPlannedStep(r.Saga, r.Dest, r.Dir, p.effect(r))
	switch {
	case r.Err != nil:
		entry.Reason = r.Err.Error()
	case r.MissingValue != "":
		entry.Reason = "the stored response has no value for " + r.MissingValue
	case r.Reclassified != 0:
		entry.Reason = reclassifiedReason(r.Reclassified)
	case r.Question != "" && p.action.replays():
		entry.Effect = Manual
		entry.Reason = "it will need action, because " + r.Question
	case r.AwaitsConfirmation && !p.resolves():
		entry.Effect = Manual
		entry.Reason = reasonUnsafeResend
	case p.repeatsCreate(r):
		entry.Reason = reasonExtraCreate
	case slices.ContainsFunc(r.Impact.Work, func(w saga.Work) bool { return p.describes(r, w) && w.AwaitsConflict }):
		entry.Reason = "it is sent once you have accepted or dismissed the conflicting result"
	case r.DropsPending:
		entry.Reason = r.Dest + " has accepted the request and may still process it, but Ebb counts it as not processed; first cancel it there"
	case p.resolves() && r.Dir == saga.Undo:
		entry.Reason = "the undo " + p.answerFor(r.SelectedStep).Verdict()
	case p.resolves():
		entry.Reason = "the call " + p.answerFor(r.SelectedStep).Verdict()
	}
	return entry
}

// describes reports whether the entry for item r already covers w.
func (p *planner) describes(r sagastore.Released, w saga.Work) bool {
	sameStep := w.Saga == r.Saga && w.Dest == r.Dest && (w.Dir == r.Dir || p.action == Redo)
	return sameStep && !p.resolves()
}

func newPlannedStep(id saga.ID, destination string, dir saga.Direction, effect Effect) PlannedStep {
	step := PlannedStep{Saga: id, Destination: destination, Effect: effect}
	if destination != "" {
		step.Direction = dir.String()
	}
	return step
}

func describeWork(w saga.Work) PlannedStep {
	entry := newPlannedStep(w.Saga, w.Dest, w.Dir, Call)
	entry.Reason = w.Manual
	switch {
	case w.Manual != "":
		entry.Effect = Manual
	case w.NoUndo:
		entry.Effect = MayStay
		entry.Reason = "the call has no undo, so it stays in effect if it happened"
	case w.Dir == saga.Do && w.Blocker.Parked:
		entry.Effect = UndoInDoubt
		entry.Reason = reasonNeedsAnswer
	case w.InDoubt && (w.Dir == saga.Undo || w.Compensating):
		entry.Effect = UndoInDoubt
	case w.InDoubt:
		entry.Effect = InDoubt
	case w.Blocker != saga.Blocker{}:
		entry.Effect = UndoLater
		entry.Reason = blockedReason(w.Blocker)
	case w.Dir == saga.Undo:
		entry.Effect = Undo
	}
	return entry
}

const reasonNeedsAnswer = "Ebb cannot tell whether the call took effect, and undoes it only if you answer that it did"

// blockedReason says what an undo waits for.
func blockedReason(b saga.Blocker) string {
	switch {
	case b.Dir == saga.Do && b.Parked:
		return "it waits until you answer whether the call to " + b.Dest + " took effect"
	case b.Dir == saga.Do:
		return "it waits for the result of the call to " + b.Dest
	case b.Parked:
		return "it waits until you retry, record or skip the undo at " + b.Dest
	}
	return "it waits for the result of the undo at " + b.Dest
}

func (p *planner) effect(r sagastore.Released) Effect {
	switch {
	case p.skipped[r.SelectedStep]:
		return p.plan.LeftOut
	case r.Err != nil:
		return Manual
	case p.resolves():
		return Record
	case r.Reclassified != 0:
		return Reclassify
	case r.InDoubt && r.Dir == saga.Undo:
		return UndoInDoubt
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

// setUndos describes the undo requests that the steps send, and those that resolutions only store.
func (p *planner) setUndos(ctx context.Context, steps []PlannedStep, planned map[inspect.Call]*sagastore.CorrectedUndo) error {
	var sagas []saga.ID
	sent := map[inspect.Call]bool{}
	for _, step := range steps {
		if step.undoes() {
			sent[step.call()] = true
		}
		if step.undoes() || planned[step.call()] != nil {
			sagas = append(sagas, step.Saga)
		}
	}
	descriptions, err := inspect.Undos(ctx, p.cfg.Pool, p.cfg.Store, sagas, planned)
	if err != nil {
		return err
	}
	for i, step := range steps {
		call := step.call()
		switch {
		case step.undoes():
			steps[i].Undo = cmp.Or(descriptions[call], "undo at "+step.Destination) // a call in flight has no undo request yet
		case step.Effect == Record && planned[call] != nil && !sent[call]:
			steps[i].StoredUndo = descriptions[call]
		}
	}
	return nil
}
