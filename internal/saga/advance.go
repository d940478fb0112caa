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

// fullyUndone reports whether there is proof, `undo: none` or an operator skip for every step (G9).
func (s *Saga) fullyUndone() bool { return s.isUndoneExcept(func(*Step) bool { return false }) }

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

// start makes a do step READY now that it is its turn, or parks it if it depends on a call that was given up. An
// unwanted call is only resolved.
func (a *Aggregate) start(env Env, s *Saga, t *Step) {
	if a.isUnwanted(s, t) {
		t.lookUpOrPark(env)
		return
	}
	dependency := a.GivenUpDependency(s, t)
	if dependency == nil {
		t.resume(env)
		return
	}
	t.park(ReasonDependencyGivenUp, "depends on "+dependency.Dest+", which an operator has given up on")
	t.CodeArg = dependency.Dest
}

// Advance applies time-driven transitions: deadlines, and the compensator's check for sagas whose
// message is late.
func (a *Aggregate) Advance(env Env) { a.advance(env) }
