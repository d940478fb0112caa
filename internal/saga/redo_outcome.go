package saga

import (
	"slices"
	"strings"
	"time"
)

// A redo gives its call a new ID, which the service learns from the saga's next outcome. An event
// that it writes before then may name the old ID. For example, an edit voids the old label, and the
// one that the redo has bought stays valid.
//
// Ebb cannot tell what the fields of an event mean, so it parks the required calls of such an event
// with ReasonWrittenDuringRedo. It decides that once, when the event gets its steps. An event that
// is already there stops the redo instead; see later_calls.go.
//
// A resend counts as a redo from the moment that it turns out to have a new ID.

// OutcomeTime is how long a service is given to learn of an outcome. It also covers the difference
// between the service's clock and Ebb's.
const OutcomeTime = 5 * time.Minute

// HasRedo reports whether a required call of the aggregate has been redone, or is being redone. Only
// then do transitions read Event.OutcomesUntil.
func (a *Aggregate) HasRedo() bool {
	return slices.ContainsFunc(a.Sagas, func(s *Saga) bool { return len(s.redoneSince(0)) > 0 })
}

// isBeingRedone reports whether t is a do step whose redo has yet to undo it or to make it again.
func (s *Saga) isBeingRedone(t *Step) bool {
	u := s.Step(t.Dest, Undo)
	if u == nil || t.Dir != Do || !s.isForward() {
		return false
	}
	return !u.State.Terminal() || s.awaitsNewCall(t) && !t.State.Terminal()
}

// awaitsNewCall reports whether a redo has undone do step t, which has not succeeded since.
func (s *Saga) awaitsNewCall(t *Step) bool {
	u := s.Step(t.Dest, Undo)
	return s.isForward() && t.Seq == 0 && u != nil && u.State == Succeeded
}

// redoneSince returns the destinations of the saga's required calls that are being redone, or whose
// redo had no outcome before a time.
func (s *Saga) redoneSince(since Instant) []string {
	if !s.isForward() {
		return nil
	}
	var names []string
	for _, t := range s.Steps {
		// A saga publishes its outcome only once all of its steps have finished.
		lacksOutcome := t.RedoneAt != 0 && (t.RedoneAt >= since || s.Reopened())
		mayGetNewID := s.isBeingRedone(t) || s.awaitsNewCall(t) && t.GivenUp
		if t.isRequired() && (lacksOutcome || mayGetNewID) {
			names = append(names, t.Dest)
		}
	}
	return names
}

// dateRedos notes that the saga publishes the outcome of its redos now, which is later than their
// success if another step was still unfinished.
func (s *Saga) dateRedos(env Env) {
	for _, t := range s.Steps {
		if t.RedoneAt != 0 {
			t.RedoneAt = env.Now
		}
	}
}

// publishRedos publishes the outcome of the saga's redos, if it has any, now that its last unfinished
// step has been skipped.
func (a *Aggregate) publishRedos(env Env, s *Saga, skipped *Step) {
	hasRedo := slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.RedoneAt != 0 })
	if !hasRedo {
		return
	}
	s.dateRedos(env)
	if !skipped.GivenUp { // giving up has published it
		a.republish(env, s)
	}
}

// parkIfWrittenDuringRedo parks those of the new steps of s that are required, if the service may
// have written ev without the outcome of an earlier event's redo.
func (a *Aggregate) parkIfWrittenDuringRedo(ev Event, s *Saga, steps ...*Step) {
	a.parkBehindRedos(s, ev.OutcomesUntil.Add(-OutcomeTime), steps)
}

// parkBehindLostRedos is like parkIfWrittenDuringRedo for a recovery, which stores the events
// before it knows of the redos in its lost period. It takes every later event for one that was
// written during those.
func (a *Aggregate) parkBehindLostRedos(lost LostPeriod) {
	if !a.HasRedo() {
		return
	}
	for _, s := range a.Sagas {
		unsent := slices.DeleteFunc(slices.Clone(s.Steps), func(t *Step) bool { return t.Epoch > 0 || t.SentByOperator })
		a.parkBehindRedos(s, lost.From, unsent)
	}
}

// resendHasNewID reports whether the success r may give the resent step t another ID than the one
// that its service knows.
func (t *Step) resendHasNewID(r Result) bool {
	if !t.IsResent() || !t.isRequired() {
		return false
	}
	// A lookup's record never equals a response. It is the known one unless a resend has made another.
	if t.LookingUp {
		return t.Doubt != SuccessInDoubt
	}
	return r.ResponseChanged
}

// parkBehindResend parks the required calls that the events after s have yet to make, now that a resend
// of s has a new ID.
func (a *Aggregate) parkBehindResend(s *Saga) {
	for _, later := range a.Sagas {
		if before(s, later) {
			unmade := slices.DeleteFunc(slices.Clone(later.Steps), func(t *Step) bool { return t.Seq != 0 || t.InDoubt() })
			a.parkBehindRedos(later, 0, unmade)
		}
	}
}

// parkBehindRedos parks those of the unsent steps of s that are required, if an earlier event has a
// redo that had no outcome before a time. Only a change builds on the calls of earlier events.
func (a *Aggregate) parkBehindRedos(s *Saga, since Instant, unsent []*Step) {
	if s.Kind != Change || !s.isForward() {
		return
	}
	var redone []string
	for _, earlier := range a.Sagas {
		if before(earlier, s) {
			redone = append(redone, earlier.redoneSince(since)...)
		}
	}
	if len(redone) == 0 {
		return
	}
	slices.Sort(redone)
	names := strings.Join(slices.Compact(redone), ", ")
	for _, t := range unsent {
		if t.isRequired() && (t.awaitsTurn() || t.State == Ready) {
			t.park(ReasonWrittenDuringRedo, "the event may name an ID from before the redo at "+names)
			t.CodeArg = names
			t.ExpectBy = 0
		}
	}
}

// mayBuildOnRedo reports whether the work of do step t of s may name a call that is being redone.
// That is any required call of an earlier event, or one that t runs after.
func (a *Aggregate) mayBuildOnRedo(s *Saga, t *Step) bool {
	for _, e := range a.Sagas {
		for _, call := range e.Steps {
			precedes := before(e, s) || e == s && call != t && s.runsAfter(t, call)
			if precedes && call.isRequired() && e.isBeingRedone(call) {
				return true
			}
		}
	}
	return false
}
