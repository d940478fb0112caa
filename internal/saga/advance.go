package saga

import (
	"slices"
	"strings"
)

// An automaticTransition is a change that follows from the aggregate's state, without any new
// input.
type automaticTransition func(*Aggregate, Env) (changed bool)

var (
	// lifecycleTransitions decide which creates begin a lifecycle, what becomes of the events that
	// follow them, and what a cancel does.
	lifecycleTransitions = []automaticTransition{
		(*Aggregate).undoLifecycles,
		(*Aggregate).parkExtraCreates,
		(*Aggregate).promoteExtraCreate,
		(*Aggregate).joinNewLifecycles,
		(*Aggregate).decideCancel,
		(*Aggregate).parkLaterAttempts,
		(*Aggregate).reviveDroppedCalls,
		(*Aggregate).undoRevivedSagas,
	}
	// sagaTransitions carry out those decisions.
	sagaTransitions = []automaticTransition{
		(*Aggregate).parkPaused,
		(*Aggregate).compensate,
		(*Aggregate).complete,
		(*Aggregate).makeReady,
	}
	// automaticTransitions is in order of precedence. For example, a cancel is decided before
	// another call becomes ready.
	automaticTransitions = slices.Concat(lifecycleTransitions, sagaTransitions)
)

// advance applies the automatic transitions until none changes anything. Every other transition
// calls it last.
//
// Afterward, an open saga has a due step, a call in flight or Attention set, or it waits for a saga
// of its aggregate that does (G9).
func (a *Aggregate) advance(env Env) {
	transitions := automaticTransitions
	if env.Restoring { // decisions about lifecycles depend on the results that have yet to be restored
		transitions = sagaTransitions
	}
	for next := 0; next < len(transitions); {
		changed := transitions[next](a, env)
		if changed {
			next = 0 // an earlier one may apply again, as when a skipped undo releases another
		} else {
			next++
		}
	}
	a.setAttention(env)
}

// complete marks running sagas COMPLETED once all their do steps are done. A create whose steps
// were all skipped still waits for the one before it, so that the aggregate never has two completed
// creates.
func (a *Aggregate) complete(env Env) (changed bool) {
	for _, s := range a.Sagas {
		if s.State == Running && s.callsAreDone() && a.liveCreateBeside(s) == nil {
			s.State = Completed
			a.emitSaga(env, SagaCompleted, s)
			changed = true
		}
	}
	return changed
}

// callsAreDone reports whether every do step has succeeded, was skipped, or has a failure that is
// ignored.
func (s *Saga) callsAreDone() bool {
	for _, t := range s.Steps {
		if t.Dir == Do && !t.unblocksDependents() {
			return false
		}
	}
	return true
}

// makeReady starts the do steps that no longer wait for anything.
func (a *Aggregate) makeReady(env Env) (changed bool) {
	for _, s := range a.Sagas {
		for _, t := range s.Steps {
			// The given-up call for which the step has parked may have been resolved since.
			if t.Code == ReasonDependencyGivenUp && s.isForward() && a.findGivenUpDependency(s, t) == nil {
				t.restart(env)
			}
			// A cancel may need the result of a lost call, and never waits for a delay.
			if t.Asleep && a.isUnwanted(s, t) {
				t.moveTo(Waiting)
			}
			if t.Dir == Do && t.State == Waiting && !a.mayAwaitOmitted(t) && a.mayStart(s, t) {
				a.start(env, s, t)
				changed = true
			}
		}
	}
	return changed
}

// setAttention updates each saga's Attention and emits an event when it is set or cleared. It also
// corrects an outcome from the middle of the transition, as when a cancel resumes a parked step
// that then parks again.
func (a *Aggregate) setAttention(env Env) {
	reported := map[ID]bool{}
	for i := range a.emissions {
		if published := &a.emissions[i].Saga; published.Steps != nil {
			reported[published.ID] = published.Attention != ""
		}
	}
	for _, s := range a.Sagas {
		neededAction := s.Attention != ""
		s.Attention = a.attentionReason(env, s)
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
func (a *Aggregate) attentionReason(env Env, s *Saga) string {
	var reasons []string
	switch {
	case s.PendingDecision == "":
	case s.CanceledBeforePivotDue:
		reasons = append(reasons, s.PendingDecision+", before the pivot was due, but read too late to stop it")
	default:
		reasons = append(reasons, s.PendingDecision+", after the pivot")
	}
	for _, t := range s.Steps {
		switch {
		case t.State == Parked:
			reasons = append(reasons, t.describeParked())
		case t.State == Expected && t.ExpectBy != 0 && t.ExpectBy <= env.Now && !env.backlogged(t.Dest):
			reasons = append(reasons, t.Dest+" has not consumed this event")
		case a.OverdueRecheck(s, t) != nil:
			reasons = append(reasons, t.Dest+" "+t.Dir.String()+" waits for a webhook that Ebb cannot check")
		}
		if t.Conflict == ConflictOpen {
			reasons = append(reasons, s.describeConflict(env, t))
		}
	}
	return strings.Join(reasons, "; ")
}

// start makes a do step READY now that it is its turn, or parks it if it depends on a call that was
// given up or undone. An unwanted call is only resolved.
func (a *Aggregate) start(env Env, s *Saga, t *Step) {
	if a.isUnwanted(s, t) {
		t.lookUpOrPark(env)
		return
	}
	if a.followsUndoneCall(s, t) {
		t.park(ReasonCreateCompensated, "the call may be owed, but a call that it runs after has been undone")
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
