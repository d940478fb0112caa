package saga

import "slices"

// StartCompensation moves FAILING sagas to COMPENSATING. It is a no-op in any other state, so
// duplicate and late messages are harmless. One call for many sagas costs much less than one for
// each.
func (a *Aggregate) StartCompensation(env Env, ids ...ID) {
	for _, id := range ids {
		if s := a.Find(id); s != nil && s.State == Failing {
			s.State = Compensating
		}
	}
	a.advance(env)
}

// failFrom requests compensation of s after step t is rejected or, if c is OutcomePending, after a
// timeout. If s is a create, advance then undoes its lifecycle.
func (a *Aggregate) failFrom(env Env, s *Saga, t *Step, c Outcome, reason string) {
	if len(a.scopeOf(s)) == 0 { // s is a repeat, whose lost results a restore has found
		return
	}
	a.passOnOperatorCancel(s)
	s.TimedOut = c == OutcomePending
	if s.TimedOut {
		a.clearDoubtAfterCreate(s)
	}
	a.startFailing(env, s, *t, c, reason)
}

func (a *Aggregate) startFailing(env Env, s *Saga, cause Step, c Outcome, reason string) {
	s.State = Failing
	s.Reason = reason
	s.FailingSince = env.Now
	s.Cause = cause.Dest
	s.PendingDecision = ""
	if s.OutlivesCreate && (a.Policy.IsPivotEvent(s) || s.Kind == ExtraCreate) {
		a.withdrawProtection(s)
	}
	a.fence(env, s)
	a.emitStep(CompensationRequested, s, &cause, c)
	if slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.Dir == Do && t.Pending() }) {
		a.emitSaga(env, SagaPending, s) // so that the service withdraws its payment link
	}
}

// fence stops a saga's forward calls. Steps known not to have taken effect are abandoned, in-doubt
// steps are resolved, and in-flight attempts are left to finish.
func (a *Aggregate) fence(env Env, s *Saga) {
	s.withdrawQuestions(env)
	for _, t := range s.Steps {
		if t.Dir != Do {
			continue
		}
		if t.Pending() && t.State != Calling {
			t.fencePending(env)
			continue
		}
		switch t.State {
		case Expected, Waiting, Ready, Parked:
			switch {
			case t.hasRejection() && !t.InDoubt():
				a.finishRejected(s, t, OutcomeRejected, t.CodeArg)
			case t.State == Parked && t.hasKnownSuccess():
				// It is undone without another resend.
			case !t.InDoubt():
				t.finish(Abandoned, "saga was aborted")
			case t.State == Parked && t.Unmatched() && !t.Rules.HasLookup(Do):
				// A resend would get the same response, so it stays parked.
			case t.Doubt == HistoryInDoubt:
				t.moveTo(Waiting)
				t.ExpectBy = 0
			case t.resolvable():
				t.moveTo(Resolving)
				t.Due = max(t.Due, env.Now)
			case t.State != Parked:
				t.park(ReasonUnsafeToResend, "in doubt, and the request is not safe to resend")
			}
		}
	}
}

// compensate creates undo steps, releases the unblocked ones, and finishes fully compensated sagas.
func (a *Aggregate) compensate(env Env) (changed bool) {
	for _, s := range a.Sagas {
		changed = a.endUnknownCalls(s) || changed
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
			if t.Dir == Undo && t.State == Waiting && !a.mayAwaitOmitted(t) && a.yieldBeforeUndo(units, s, t, stopAtFirst) {
				a.startUndo(env, s, t)
				changed = true
			}
		}
		if !slices.ContainsFunc(s.Steps, s.delaysCompensation) {
			a.finishCompensation(env, s)
			changed = true
		}
	}
	return changed
}

// finishCompensation marks a saga that has nothing left to undo as COMPENSATED. If the saga is a
// create that still owes a call, it parks that call and stays COMPENSATING.
func (a *Aggregate) finishCompensation(env Env, s *Saga) {
	if slices.ContainsFunc(s.Steps, s.isOwedByCreate) {
		s.parkCallsOwedByCreate()
		return
	}
	s.State = Compensated
	a.emitSaga(env, SagaCompensated, s)
}

// ReasonNoUndoRequest is the Reason of an undo step that has no request to send.
const ReasonNoUndoRequest = "failed to render the undo request when the step succeeded"

// ReasonUndoErased is the Reason of an undo step whose request was erased.
const ReasonUndoErased = "the aggregate was erased, including the undo request"

// createUndos creates an undo step for every successful step that lacks one.
func (a *Aggregate) createUndos(s *Saga) (changed bool) {
	for _, t := range s.Steps {
		if t.Dir != Do || !t.needsUndo() || s.undoOf(t) != nil {
			continue
		}
		u := s.createUndo(t)
		s.markNewUndoInDoubt(u, t)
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

// delaysCompensation reports whether step t is unfinished, or has an effect and no undo step yet. A
// saga without such a step is COMPENSATED: each of its effects was undone, has `undo: none`, or was
// left in place by an operator (G9).
func (s *Saga) delaysCompensation(t *Step) bool {
	lacksUndo := t.Dir == Do && t.needsUndo() && s.undoOf(t) == nil
	return !t.State.Terminal() || lacksUndo
}

// reopenCompensation returns a compensated saga to COMPENSATING.
func (s *Saga) reopenCompensation() {
	if s.State == Compensated {
		s.State = Compensating
	}
}
