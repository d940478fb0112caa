package saga

import (
	"errors"
	"slices"
	"strings"
)

// Ebb does not know what one call does to the effect of another. For example, an edit has voided an
// order's first authorization through a destination of its own. Resending that authorization to a
// provider that has lost it would bring it back, and so would redoing it.
//
// A resend or a redo therefore parks with ReasonLaterCalls before its first request or lookup, if a
// later event has a required call. That includes one which it has yet to make, because the event may
// name an ID that the repeated call replaces. An operator says whether the order still needs the
// call: Retry goes on, and SkipStep leaves the earlier success as it is. A notice is never asked
// about (T6).
//
// The required calls of events that arrive meanwhile must not slip past the question, so they wait
// for a resend.

// ErrStillNeeded is returned for a finding about a step that [Step.AsksIfStillNeeded].
var ErrStillNeeded = errors.New("first say whether the order still needs the call: retry the step if it does, or else skip it")

// AsksIfStillNeeded reports whether t is a resend, or the undo of a redo, that has sent nothing and
// waits for an operator to say whether the order still needs its call.
func (t *Step) AsksIfStillNeeded() bool {
	hasSentNothing := t.hasKnownSuccess() || !t.InDoubt()
	return t.State == Parked && t.Code == ReasonLaterCalls && hasSentNothing
}

// laterCalls returns the destinations of the required calls that the events after s have made or
// will make.
func (a *Aggregate) laterCalls(s *Saga) []string {
	var names []string
	for _, later := range a.Sagas {
		if !before(s, later) {
			continue
		}
		for _, t := range later.Steps {
			if t.isRequired() && later.hasMadeOrWillMake(t) && !slices.Contains(names, t.Dest) {
				names = append(names, t.Dest)
			}
		}
	}
	return names
}

// hasMadeOrWillMake reports whether do step t is unfinished, or its call may be in effect.
func (s *Saga) hasMadeOrWillMake(t *Step) bool {
	isInEffect := t.Seq != 0 && !s.Undone(t)
	return !t.State.Terminal() || isInEffect || t.InDoubt() || t.MayHaveLeftEffect() || s.isBeingRedone(t)
}

// parkForLaterCalls parks a resend, or the undo of a redo, because of the calls to some destinations.
func (t *Step) parkForLaterCalls(dests []string) {
	names := strings.Join(dests, ", ")
	t.park(ReasonLaterCalls, "a later event may have replaced or reversed the call, at "+names)
	t.CodeArg = names
}

// withdrawQuestions ends ReasonLaterCalls in a saga that is being compensated, whose order needs
// none of its calls. The undo of a redo goes on. A resend only finds out whether there is something
// to undo, and is dropped if that would take a request.
func (s *Saga) withdrawQuestions(env Env) {
	for _, t := range s.Steps {
		if t.Code != ReasonLaterCalls {
			continue
		}
		t.restart(env)
		if t.Dir == Undo {
			continue
		}
		t.startResend(env)
		if t.State == Waiting && t.hasKnownSuccess() {
			t.dropResend()
		}
	}
}

// followsResend reports whether do step t has to wait for a step of an earlier event, because that
// is being resent. Otherwise, t could void a call just before the resend brings it back.
func (t *Step) followsResend(earlier *Step) bool {
	isUnmade := t.Seq == 0 && !t.hasAttemptInDoubt()
	return earlier.IsResent() && earlier.isRequired() && t.isRequired() && isUnmade
}
