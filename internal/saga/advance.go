package saga

import "strings"

// advance applies all automatic transitions. Every other transition calls it last. It loops until
// nothing changes, because a skipped undo may release another undo and a terminal step may unblock
// the next event.
func (a *Aggregate) advance(env Env) {
	for a.decideLifecycles(env) || a.parkPaused(env) || a.compensate(env) || a.complete(env) || a.makeReady(env) {
	}
	a.setAttention(env)
}

// decideLifecycles decides which creates begin a lifecycle, what becomes of the events that follow them, and what a cancel
// does. All of that depends on results, so it waits while those are being restored.
func (a *Aggregate) decideLifecycles(env Env) bool {
	if env.Restoring {
		return false
	}
	return a.undoLifecycles(env) || a.parkExtraCreates() || a.promoteExtraCreate(env) || a.joinNewLifecycles(env) || a.decideCancel(env)
}

// parkPaused parks in-doubt steps that have exceeded Rules.MaxElapsed at a paused destination (G9).
// No lookups run during a pause, and an outage would have the same result. It also starts the
// timeout of due steps if necessary, because a pause prevents the claim that normally starts it.
func (a *Aggregate) parkPaused(env Env) bool {
	changed := false
	for _, s := range a.Sagas {
		for _, t := range s.Steps {
			if !t.InDoubt() || t.Asleep || t.State != Ready && t.State != Resolving {
				continue
			}
			if t.FirstAttempt == 0 {
				t.FirstAttempt = env.Now
			}
			if t.maxElapsedExceeded(env) && env.paused(t.Dest) {
				t.park(ReasonUnresolved, "in doubt, and retry.max_elapsed exceeded: destination is paused")
				changed = true
			}
		}
	}
	return changed
}

// compensate creates undo steps, releases the unblocked ones, and finishes fully compensated sagas.
func (a *Aggregate) compensate(env Env) bool {
	changed := false
	for _, s := range a.Sagas {
		changed = s.dropParkedResends() || changed
		changed = a.abandonForUndoByKey(s) || changed
		changed = s.abandonInDoubt() || changed
		changed = s.abandonPending() || changed
		switch {
		case s.State == Compensating:
			changed = a.createUndos(s) || changed
		case s.isForward():
			changed = a.redo(env, s) || changed
		}
	}
	units := a.undoUnits()
	for _, s := range a.Sagas {
		if s.State != Compensating {
			continue
		}
		for _, t := range s.Steps {
			if t.Dir == Undo && t.State == Waiting && yieldLaterUndos(units, s, t, stopAtFirst) {
				t.resume(env)
				changed = true
			}
		}
		if s.fullyUndone() {
			s.State = Compensated
			a.emitSaga(env, SagaCompensated, s)
			changed = true
		}
	}
	return changed
}

// ReasonNoUndoRequest is the Reason of an undo step that has no request to send.
const ReasonNoUndoRequest = "failed to render the undo request when the step succeeded"

// ReasonUndoErased is the Reason of an undo step whose request was erased.
const ReasonUndoErased = "the aggregate was erased, including the undo request"

// createUndos creates an undo step for every successful step that lacks one.
func (a *Aggregate) createUndos(s *Saga) bool {
	changed := false
	for _, t := range s.Steps {
		if t.Dir != Do || !t.needsUndo() || s.undoOf(t) != nil {
			continue
		}
		u := s.createUndo(t)
		if s.LostUntil != 0 && !s.sleptThroughLoss(t) {
			u.markInDoubt(s.LostFrom, s.LostUntil)
		}
		switch t.UndoMode {
		case UndoNone:
			u.finish(Skipped, "undo: none")
		case UndoBroken:
			u.park(ReasonNoRequest, t.UndoMode.parkReason())
		case UndoErased:
			u.park(ReasonErased, t.UndoMode.parkReason())
		}
		changed = true
	}
	return changed
}

// createUndo returns a step that undoes the do step's latest success. If an earlier success was
// undone, it resets and reuses that undo step.
func (s *Saga) createUndo(t *Step) *Step {
	u := s.Step(t.Dest, Undo)
	if u == nil {
		u = &Step{}
		s.Steps = append(s.Steps, u)
	} else {
		u.Epoch++
	}
	*u = Step{
		Dest: t.Dest, Dir: Undo, State: Waiting, Epoch: u.Epoch, Since: u.Epoch, Seq: t.Seq, SpecVersion: t.SpecVersion, Rules: t.Rules,
		Conflict: u.Conflict,
	}
	return u
}

// fullyUndone reports whether there is proof, `undo: none` or an operator skip for every step (G9).
func (s *Saga) fullyUndone() bool { return s.isUndoneExcept(func(*Step) bool { return false }) }

// isUndoneExcept is like fullyUndone, but disregards the steps for which exempt is true.
func (s *Saga) isUndoneExcept(exempt func(*Step) bool) bool {
	for _, t := range s.Steps {
		if !t.State.Terminal() && !exempt(t) {
			return false
		}
		if t.Dir == Do && t.needsUndo() && s.undoOf(t) == nil {
			return false
		}
	}
	return true
}

// complete marks running sagas COMPLETED once all their do steps are done. A create whose steps were all
// skipped still waits for the one before it, so that the aggregate never has two completed creates.
func (a *Aggregate) complete(env Env) bool {
	changed := false
	for _, s := range a.Sagas {
		if s.State == Running && a.done(s) && a.liveCreateBeside(s) == nil {
			s.State = Completed
			a.emitSaga(env, SagaCompleted, s)
			changed = true
		}
	}
	return changed
}

func (a *Aggregate) done(s *Saga) bool {
	for _, t := range s.Steps {
		if t.Dir == Do && !t.unblocksDependents() {
			return false
		}
	}
	return true
}

// makeReady starts unblocked do steps. That includes those whose given-up dependency has been resolved.
func (a *Aggregate) makeReady(env Env) bool {
	changed := false
	for _, s := range a.Sagas {
		for _, t := range s.Steps {
			if t.Code == ReasonDependencyGivenUp && s.isForward() && a.findGivenUpDependency(s, t) == nil {
				t.restart(env)
			}
			if t.Asleep && a.isUnwanted(s, t) { // a cancel waits for its result
				t.moveTo(Waiting)
			}
			if t.Dir == Do && t.State == Waiting && a.mayStart(s, t) {
				a.start(env, s, t)
				changed = true
			}
		}
	}
	return changed
}

// setAttention updates each saga's Attention and emits an event when it is set or cleared. It also corrects an outcome
// from the middle of the transition, as when a cancel resumes a parked step that then parks again.
func (a *Aggregate) setAttention(env Env) {
	reported := map[ID]bool{}
	for i := range a.emissions {
		if published := &a.emissions[i].Saga; published.Steps != nil {
			reported[published.ID] = published.Attention != ""
		}
	}
	for _, s := range a.Sagas {
		neededAction := s.Attention != ""
		s.Attention = s.attentionReason(env)
		needsAction := s.Attention != ""
		reportedNeed, wasReported := reported[s.ID]
		isMisreported := wasReported && reportedNeed != needsAction
		switch {
		case needsAction == neededAction && !isMisreported:
		case needsAction:
			a.emitSaga(env, SagaParked, s)
		default:
			a.emitSaga(env, SagaResumed, s)
		}
	}
}

// describeParked returns the part of a saga's Attention that describes a parked step.
func (t *Step) describeParked() string {
	text := t.Dest + " " + t.Dir.String() + " needs action: " + t.Reason
	if t.HasPriorSuccess() {
		text += "; it succeeded before it was resent"
	}
	return text
}

// attentionReason returns the reasons the saga requires operator action, in plan order.
func (s *Saga) attentionReason(env Env) string {
	var reasons []string
	if s.PendingDecision != "" {
		reasons = append(reasons, s.PendingDecision+", after the pivot")
	}
	for _, t := range s.Steps {
		switch {
		case t.State == Parked:
			reasons = append(reasons, t.describeParked())
		case t.State == Expected && t.ExpectBy != 0 && t.ExpectBy <= env.Now && !env.backlogged(t.Dest):
			reasons = append(reasons, t.Dest+" has not consumed this event")
		}
		if t.Conflict == ConflictOpen {
			reasons = append(reasons, s.describeConflict(env, t))
		}
	}
	return strings.Join(reasons, "; ")
}
