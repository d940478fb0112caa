package saga

import (
	"errors"
	"slices"
)

// A repeat is an event that the service has written twice. The caller recognizes it by the source's
// unique_by, and ingests the copy as a [Repeat]. Nothing can make a repeat send a call while it is
// one.
//
// If the caller cannot tell, for example because the payload lacks the value, the event is
// uncompared, and its steps park. An operator who skips them all makes it a repeat. One who sends
// any takes it for new. The rule "once" can leave such a doubt too; see repeat_once.go.
//
// An uncompared event is not a dead letter, because a cancel could overtake that.

// ErrRepeat is returned by Join and Compensate for a [Repeat].
var ErrRepeat = errors.New("event repeats an earlier one, and makes no calls")

// MarkRepeat records that an event which has just been decoded is the same as another stored one.
// The later of the two becomes a [Repeat]. For example, the registry was down when a return was
// stored, and its duplicate has been queued behind it since.
//
// If the later event has started in the meantime, the decoded one becomes the repeat instead,
// because it cannot have made a call. If an operator has already completed one of its steps, the
// others park.
func (a *Aggregate) MarkRepeat(env Env, decoded, same ID) {
	repeat := a.Find(decoded)
	if repeat == nil {
		return
	}
	if other := a.Find(same); other != nil && before(repeat, other) && other.State == Running && !other.hasStarted() {
		repeat = other
	}
	switch {
	case repeat.State != Running:
	case slices.ContainsFunc(repeat.Steps, (*Step).needsUndo):
		repeat.parkUncompared("repeats an earlier event, although some of its steps have been completed")
	default:
		a.turnIntoRepeat(repeat)
	}
	a.advance(env)
}

// turnIntoRepeat makes a running saga a repeat. If it was taken for a create, the events that
// follow it belong to the previous create after all, and are compensated if that one was rejected.
func (a *Aggregate) turnIntoRepeat(s *Saga) {
	s.skipAsRepeat()
	a.Sort() // it no longer precedes the events with its version
}

// skipAsRepeat finishes a saga without calls.
func (s *Saga) skipAsRepeat() {
	s.Kind = Repeat
	s.State = Completed
	s.PendingDecision = ""
	s.PivotCancelLimit = 0
	s.PivotCancelByOperator = false
	s.CanceledBeforePivotDue = false
	for _, t := range s.Steps {
		t.skipAsRepeated()
	}
}

func (t *Step) skipAsRepeated() {
	t.finish(Skipped, "skipped")
	t.setReasonFrom(Result{Code: ReasonRepeated, Reason: "repeats an earlier event"})
}

// ParkUncompared is for an event that was decoded after it was ingested, and then could not be
// compared. It has the effect of [Event.Uncompared].
func (a *Aggregate) ParkUncompared(env Env, id ID, reason string) {
	if s := a.Find(id); s != nil && s.State == Running {
		s.parkUncompared(reason)
	}
	a.advance(env)
}

// parkUncompared leaves an event that may be a repeat to an operator. It keeps its place in the
// aggregate, so later events wait for it and a cancel covers it.
func (s *Saga) parkUncompared(reason string) {
	for _, t := range s.Steps {
		if !t.State.Terminal() {
			t.park(ReasonUncompared, reason)
			t.ExpectBy = 0
		}
	}
}

// isUncompared reports whether an operator has yet to say whether s is a repeat.
func (s *Saga) isUncompared() bool {
	return slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.State == Parked && t.Code == ReasonUncompared })
}

// skipDismissesRepeat reports whether skipping step t says that its event is a repeat. It cannot
// say so once an operator has sent another step of the event.
func (s *Saga) skipDismissesRepeat(t *Step) bool {
	isTakenForNew := func(other *Step) bool { return other.Code != ReasonUncompared && other.Code != ReasonRepeated }
	return t.Code == ReasonUncompared && !t.InDoubt() && !slices.ContainsFunc(s.Steps, isTakenForNew)
}

// dismissUncompared skips a step because an operator has found its event to be a repeat. Once its
// last step is skipped, the saga becomes a [Repeat]. If it merely completed, the service would take
// a create for a paid order.
func (a *Aggregate) dismissUncompared(s *Saga, t *Step) {
	t.skipAsRepeated()
	if !slices.ContainsFunc(s.Steps, func(other *Step) bool { return other.Code != ReasonRepeated }) {
		a.turnIntoRepeat(s)
	}
}

// giveUpDismissedSteps is for an event that an operator takes for new after skipping some of its
// steps as a repeat. The event then lacks those calls.
func (s *Saga) giveUpDismissedSteps() {
	for _, t := range s.Steps {
		if t.Code == ReasonRepeated && s.SkipGivesUp(t) {
			t.setReason("skipped as a repeat, but the event was then taken for new")
			t.GivenUp = true
		}
	}
}
