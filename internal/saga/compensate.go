package saga

import "slices"

// StartCompensation moves a FAILING saga to COMPENSATING. It is a no-op in any other state, so
// duplicate and late messages are harmless.
func (a *Aggregate) StartCompensation(env Env, id ID) {
	if s := a.Find(id); s != nil && s.State == Failing {
		s.State = Compensating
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

// isForward reports whether the saga is running or completed.
func (s *Saga) isForward() bool { return s.State == Running || s.State == Completed }

func (a *Aggregate) startFailing(env Env, s *Saga, cause Step, c Outcome, reason string) {
	s.State = Failing
	s.Reason = reason
	s.FailingSince = env.Now
	s.Cause = cause.Dest
	s.PendingDecision = ""
	if s.OutlivesCreate && (s.isPivotEvent() || s.Kind == ExtraCreate) {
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

// undoUnit pairs a do step of a compensating saga with its undo step, which is nil until created.
type undoUnit struct {
	saga     *Saga
	do, undo *Step
}

// undoUnits returns a unit for every do step of every saga that is being compensated, except for the
// steps that are undone later.
func (a *Aggregate) undoUnits() []undoUnit {
	var out []undoUnit
	for _, s := range a.Sagas {
		if !s.State.BeingCompensated() {
			continue
		}
		for _, t := range s.Steps {
			if t.Dir == Do && !s.UndoesLater(t) {
				out = append(out, undoUnit{s, t, s.undoOf(t)})
			}
		}
	}
	return out
}

// pending reports whether the unit still needs to be undone.
func (p undoUnit) pending() bool {
	return p.do.needsUndo() && (p.undo == nil || !p.undo.State.Terminal())
}

// open reports whether the outcome of the unit's do step is unknown.
func (p undoUnit) open() bool {
	awaitsEarlierResult := p.do.State == Waiting && !p.do.IsNotice()
	return p.do.State == Resolving || p.do.State == Parked || awaitsEarlierResult
}

// stuck reports whether the unit is currently unable to make progress.
func (p undoUnit) stuck() bool {
	return p.open() || p.undo != nil && !p.undo.State.Terminal() &&
		(p.undo.State == Parked || p.undo.State == Resolving || p.undo.Outage)
}

// dependsOn reports whether p depends on q: p follows q in its plan, or belongs to a later event at
// or downstream of q's destination. Regardless of the plan, a step known to have completed before q
// does not depend on it. That can happen because two events may reach different destinations in
// either order, and a destination may join late.
func (p undoUnit) dependsOn(q undoUnit) bool {
	if p.do.Seq != 0 && q.do.Seq != 0 && p.do.Seq < q.do.Seq {
		return false
	}
	if p.saga == q.saga {
		return p.do.Dest != q.do.Dest && p.saga.runsAfter(p.do, q.do)
	}
	return before(q.saga, p.saga) && (p.do.Dest == q.do.Dest || p.saga.runsAfter(p.do, q.do))
}

// runsAfter reports whether t depends on the destination of other, directly or through the plan.
func (s *Saga) runsAfter(t, other *Step) bool {
	upstream := append(make([]string, 0, 8), t.Rules.After...)
	for i := 0; i < len(upstream); i++ {
		if other.isNamed(upstream[i]) {
			return true
		}
		if d := s.Step(upstream[i], Do); d != nil {
			for _, dep := range d.Rules.After {
				if !slices.Contains(upstream, dep) {
					upstream = append(upstream, dep)
				}
			}
		}
	}
	return false
}

// unblocked returns the pending units that are not stuck and do not transitively wait for a stuck unit.
func unblocked(all []undoUnit) []undoUnit {
	var free, blocked []undoUnit
	for _, p := range all {
		switch {
		case !p.open() && !p.pending():
		case p.stuck():
			blocked = append(blocked, p)
		default:
			free = append(free, p)
		}
	}
	_, free = splitWaiting(free, blocked...)
	return free
}

// splitWaiting separates the units that transitively wait for one of the stuck units from the others.
// It modifies units.
func splitWaiting(units []undoUnit, stuck ...undoUnit) (waiting, free []undoUnit) {
	free = units
	blocked := slices.Clip(stuck)
	for i := 0; i < len(blocked); i++ {
		free = slices.DeleteFunc(free, func(p undoUnit) bool {
			waits := blocked[i].dependsOn(p)
			if waits {
				blocked = append(blocked, p)
			}
			return waits
		})
	}
	return blocked[len(stuck):], free
}
