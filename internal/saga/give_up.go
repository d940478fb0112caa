package saga

import (
	"errors"
	"slices"
)

// An operator can give up on one call or one undo with SkipStep. The saga goes on, and is reported
// as [PartiallyCompleted] if it lacks a call, or as [PartiallyCompensated] if an effect remains.
//
// The calls that run after a given-up one park, in its own event and in later ones. They are
// released if the operator records that call after all or finds it no longer needed, and a retry
// sends them anyway.
//
// A dependent call parks when its turn comes, and not at the skip, because a later event may have
// replaced the missing call by then.
//
// A notice that runs out of retries needs no operator; see [Step.IsNotice].

// Errors returned by ResolveNotNeeded.
var (
	// ErrNotGivenUp is returned for a step that no operator has given up on.
	ErrNotGivenUp = errors.New("the call has not been given up")
	// ErrEffectUnknown is returned for a call that was skipped while it was in doubt or pending. The
	// order would read Completed, although it may have a payment that it does not need.
	ErrEffectUnknown = errors.New("the call may have taken effect, or still may; record it as happened or not happened first")
)

// SkipStep ends a do or undo step without a call. It undoes nothing, and lets later events run.
//
// Skipping a required call gives it up, so its saga ends as [PartiallyCompleted], and the steps
// that depend on it park. Skipping an undo leaves an effect, so its saga ends as
// [PartiallyCompensated], and a later attempt parks. Either step can be resolved later, and a late
// success is still recorded.
//
// Two kinds of skip only dismiss a question. A resent step returns to its prior success, and an
// uncompared event becomes a [Repeat] with its last step.
//
// SkipStep may return ErrNoStep, ErrInProgress, ErrResendInDoubt or ErrRedoInDoubt.
func (a *Aggregate) SkipStep(env Env, id ID, dest string, dir Direction, reason string) error {
	s, t := a.findStep(id, dest, dir)
	switch {
	case t == nil:
		return ErrNoStep
	case !t.isIdle() && t.State != Expected:
		return ErrInProgress
	case t.State == Expected && a.waitsForOtherDestination(s, t):
		// The steps after t would stop waiting for those before it. For example, an order would
		// ship before its charge if the packing between them were skipped.
		return ErrInProgress
	}
	wasProtecting := a.protectsLaterEvents(s)
	wasPending := t.Pending()
	wasReopened := s.Reopened()
	switch {
	case s.skipDismissesRepeat(t):
		a.dismissUncompared(s, t)
	case t.hasKnownSuccess():
		t.dropResend()
	case dir == Do && t.HasPriorSuccess():
		return ErrResendInDoubt
	case dir == Undo && s.isForward() && t.InDoubt():
		return ErrRedoInDoubt
	case dir == Undo:
		s.skipUndo(t, reason)
	default:
		a.skipCall(env, s, t, reason)
	}
	t.LeftRequest = wasPending
	if t.EffectRemains {
		a.withdrawApprovalsAfter(s)
	}
	if wasReopened && !s.Reopened() {
		a.publishRedos(env, s, t)
	}
	if wasProtecting && !a.protectsLaterEvents(s) {
		a.withdrawProtection(s)
	}
	a.advance(env)
	return nil
}

// waitsForOtherDestination reports whether step t of s waits for a step of another destination.
func (a *Aggregate) waitsForOtherDestination(s *Saga, t *Step) bool {
	for w := range a.Waits(s, t) {
		if w.Kind == ForStep && !w.Step.sharesDestination(t) {
			return true
		}
	}
	return false
}

// skipUndo skips an undo step. The undo of a Redo leaves no effect to report, because its step is
// meant to stay.
func (s *Saga) skipUndo(u *Step, reason string) {
	isCertain := !u.InDoubt() && !u.Pending()
	u.finish(Skipped, "skipped")
	u.setReason(reason)
	if s.isForward() {
		// This aborts the redo. The original call stands, so its step returns to the version that
		// made it. It can then be redone again, and a later cancel still undoes it.
		u.Seq = 0
		do := s.Step(u.Dest, Do)
		do.SpecVersion = u.SpecVersion
		do.Rules = u.Rules
		return
	}
	u.EffectRemains = true
	u.EffectCertain = isCertain
}

// skipCall skips a do step.
func (a *Aggregate) skipCall(env Env, s *Saga, t *Step, reason string) {
	givesUp := s.SkipGivesUp(t)
	mayLeaveEffect := (t.InDoubt() || t.Conflict == ConflictOpen) && !t.IsNotice()
	t.finish(Skipped, "skipped")
	t.setReason(reason)
	t.EffectRemains = mayLeaveEffect
	t.GivenUp = givesUp
	if givesUp {
		a.republish(env, s)
	}
}

// MayHaveLeftEffect reports whether the finished step t may have an effect that Ebb has stopped
// following, as after an operator has skipped it while it was in doubt or pending.
func (t *Step) MayHaveLeftEffect() bool { return t.EffectRemains || t.LeftRequest }

// SkipGivesUp reports whether skipping the unfinished step t would leave the saga without a call
// that it needs. It does not need a notice, an obsolete step, or a step of an extra create that no
// operator has sent.
func (s *Saga) SkipGivesUp(t *Step) bool {
	if !t.isRequired() || s.IsObsolete(t) || t.HasPriorSuccess() || s.isUnsentExtra(t) || s.skipDismissesRepeat(t) {
		return false
	}
	return s.isForward()
}

// IsObsolete reports whether the order has no use for step t, because another event has taken its
// place.
func (s *Saga) IsObsolete(t *Step) bool {
	switch s.Kind {
	case Create: // no later event replaces the call of a create
		return false
	case ExtraCreate: // the create that stands has made the call
		return t.hasLeftQueue()
	}
	// A newer address replaces an older one, but a second refund does not pay for the first.
	return t.Superseded && !t.Rules.ParkRejections
}

// Lacks reports whether step t was given up and is still missing. A saga that is compensated lacks
// no call.
func (s *Saga) Lacks(t *Step) bool { return s.isForward() && t.GivenUp }

// GivenUp returns the destinations of the calls that the saga lacks.
func (s *Saga) GivenUp() []string {
	var names []string
	for _, t := range s.Steps {
		if s.Lacks(t) {
			names = append(names, t.Dest)
		}
	}
	return names
}

// LacksCall reports whether the saga lacks any of its calls.
func (s *Saga) LacksCall() bool { return slices.ContainsFunc(s.Steps, s.Lacks) }

// LacksCall reports whether a saga of the aggregate lacks a call.
func (a *Aggregate) LacksCall() bool { return slices.ContainsFunc(a.Sagas, (*Saga).LacksCall) }

// ResolveNotNeeded records that the saga no longer needs a call that was given up, for example
// because a later event has replaced it. The steps that depend on it run. ResolveNotNeeded may
// return ErrNoStep, ErrNotGivenUp or ErrEffectUnknown.
//
// It is an action of its own. If a second skip had that meaning, running one command twice would
// report the order as paid.
func (a *Aggregate) ResolveNotNeeded(env Env, id ID, dest string, dir Direction) error {
	s, t := a.findStep(id, dest, dir)
	switch {
	case t == nil:
		return ErrNoStep
	case !s.Lacks(t):
		return ErrNotGivenUp
	case t.MayHaveLeftEffect():
		return ErrEffectUnknown
	}
	t.Resolution = "an operator confirmed that it is no longer needed"
	t.GivenUp = false
	a.republish(env, s)
	a.advance(env)
	return nil
}

// GivenUpDependency returns a given-up call that keeps do step t of s from being sent, or nil.
// Without this rule, giving up on an authorization would ship the order for free.
//
// Among earlier events, only the latest call to a destination counts. For example, a capture may
// run after a label that was given up, once an edit has bought another one.
func (a *Aggregate) GivenUpDependency(s *Saga, t *Step) *Step {
	if t.Dir != Do || t.Epoch > 0 || t.SentAnyway {
		return nil
	}
	return a.findGivenUpDependency(s, t)
}

// findGivenUpDependency is like GivenUpDependency, even for a step that an operator has sent
// anyway.
func (a *Aggregate) findGivenUpDependency(s *Saga, t *Step) *Step {
	for _, name := range t.Rules.After {
		dependency := s.Step(name, Do)
		switch {
		case dependency == nil:
			dependency = a.latestCallBefore(s, name)
		case dependency.IsNotice() && dependency.State == Skipped: // skipping it says nothing about what it waited for
			dependency = a.GivenUpDependency(s, dependency)
		}
		if dependency != nil && dependency.GivenUp {
			return dependency
		}
	}
	return nil
}

// latestCallBefore returns the latest call to the named destination that precedes s in its
// lifecycle, among those that are in effect or given up. It returns nil if there is none.
func (a *Aggregate) latestCallBefore(s *Saga, name string) *Step {
	for _, e := range slices.Backward(a.lifecycleOf(s)) {
		if !before(e, s) || !e.isForward() {
			continue
		}
		for _, t := range e.Steps {
			if t.Dir == Do && t.isNamed(name) && (t.State == Succeeded || t.GivenUp) {
				return t
			}
		}
	}
	return nil
}

// awaitGivenUpResponse applies to a step that has parked for lack of a response. If that is the
// response to a given-up call, the step returns to waiting for that call, so that recording the
// call releases it.
func (a *Aggregate) awaitGivenUpResponse(s *Saga, t *Step) {
	if t.Code != ReasonMissingResponse || t.Dir != Do {
		return
	}
	if dependency := a.findGivenUpDependency(s, t); dependency != nil {
		t.Code = ReasonDependencyGivenUp
		t.CodeArg = dependency.Dest
	}
}

// Names under which a finished saga is reported if an operator has given up on one of its steps.
// The state machine treats them as Completed and Compensated.
const (
	PartiallyCompleted   = "PARTIALLY_COMPLETED"   // a required call is missing
	PartiallyCompensated = "PARTIALLY_COMPENSATED" // an effect remains
)

// Report returns the state's name for services and operators.
func (s State) Report(lacksCall, effectRemains bool) string {
	switch {
	case s == Completed && lacksCall:
		return PartiallyCompleted
	case s == Compensated && effectRemains:
		return PartiallyCompensated
	}
	return s.String()
}

// ReportedState returns the name of the saga's state for services and operators.
func (s *Saga) ReportedState() string {
	return s.State.Report(s.LacksCall(), len(s.RemainingEffects()) > 0)
}

// RemainingEffects returns the destinations of the steps whose effect remains.
func (s *Saga) RemainingEffects() []string {
	var names []string
	for _, t := range s.Steps {
		if t.EffectRemains {
			names = append(names, t.Dest)
		}
	}
	return names
}

// clearRemainingEffect records that a skipped do step had no effect. If it was given up, it still
// is.
func (t *Step) clearRemainingEffect() {
	wasGivenUp := t.GivenUp
	t.finish(Skipped, "an operator confirmed that it had no effect")
	t.GivenUp = wasGivenUp
}
