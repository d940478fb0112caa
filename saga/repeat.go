package saga

import (
	"errors"
	"slices"
)

// ErrRepeat is returned by Join for a repeated create.
var ErrRepeat = errors.New("event repeats the create event")

// Reasons why the steps of a repeated create are not sent.
const (
	reasonRepeatIgnored = "repeats the aggregate's create event"
	reasonRepeatDiffers = "repeats the aggregate's create event, whose payload differs or was erased"
	reasonRepeatLate    = "creates the aggregate again, after a cancel that arrived late"
	reasonRepeatKept    = "creates the aggregate again, although it was kept after its cancel"
	reasonRepeatEarly   = "creates the aggregate again, and was canceled before the previous cancel was decided"
)

// markRepeats turns each create that would begin a second live lifecycle into a repeat.
func (a *Aggregate) markRepeats(env Env) bool {
	changed := false
	for _, s := range slices.Backward(a.Sagas) { // of two creates that have not started, the first one stays
		live := a.liveCreateBeside(s)
		if live == nil {
			continue
		}
		followsCancel := a.cancelLiesBetween(live, s)
		switch {
		case followsCancel && (!a.holdsDecision(live) || live.PendingDecision != ""):
			continue // it is a real create if the cancel compensates
		case followsCancel:
			s.parkRecreate(reasonRepeatKept)
		case s.LostUntil != 0 && live.State == Running:
			continue // it may have run in the lost period, if the first create fails
		case a.Policy.IgnoreRepeats || env.samePayload(s, live):
			s.skipRepeat()
		default:
			s.parkDuplicate()
		}
		changed = true
	}
	return changed
}

func (a *Aggregate) cancelLiesBetween(first, second *Saga) bool {
	return first.Version < a.CancelMarker && a.CancelMarker <= second.Version
}

// parkWaitingCreates parks the creates that wait for the decision on the latest cancel. It precedes a newer
// cancel, after which they would pass for duplicates.
func (a *Aggregate) parkWaitingCreates() {
	for _, s := range a.Sagas {
		live := a.liveCreateBeside(s)
		if live != nil && a.cancelLiesBetween(live, s) {
			s.parkRecreate(reasonRepeatEarly)
		}
	}
}

// liveCreateBeside returns a running or completed create that takes precedence over s, because it is
// earlier or has started. It returns nil unless s is a create that has not started.
func (a *Aggregate) liveCreateBeside(s *Saga) *Saga {
	if s.Kind != Create || s.State != Running || s.hasStarted() {
		return nil
	}
	for _, c := range a.Sagas {
		if c.Kind == Create && c.isForward() && (before(c, s) || c.hasStarted()) {
			return c
		}
	}
	return nil
}

// hasStarted reports whether a step of the saga has been claimed or has succeeded.
func (s *Saga) hasStarted() bool {
	return slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.Epoch > 0 || t.State == Succeeded })
}

// skipRepeat finishes a repeated create without calls.
func (s *Saga) skipRepeat() {
	s.Kind = Repeat
	for _, t := range s.Steps {
		t.finish(Skipped, "skipped")
		t.setReasonFrom(Result{Code: ReasonRepeated, Reason: reasonRepeatIgnored})
	}
}

// parkDuplicate leaves a repeated create to an operator, who can skip its steps or send them as a change.
// They block nothing in the meantime.
func (s *Saga) parkDuplicate() {
	s.parkRecreate(reasonRepeatDiffers)
	for _, t := range s.Steps {
		t.Superseded = t.State == Parked
	}
}

// parkRecreate is like parkDuplicate, for a create that follows a cancel. Its steps block later events, which
// would otherwise build on the previous order's payment.
func (s *Saga) parkRecreate(reason string) {
	s.Kind = Repeat
	for _, t := range s.Steps {
		if !t.State.Terminal() {
			t.parkRepeat(reason)
		}
	}
}

func (t *Step) parkRepeat(reason string) {
	t.park(ReasonRepeated, reason)
	t.Resolution = ""
	t.Superseded = false
	t.ExpectBy = 0
}

// parkRepeatAfterCancel parks the first create that follows the latest cancel, if it overtook the cancel and
// was taken for a duplicate. It cannot just run, because later events may have built on the previous create.
func (a *Aggregate) parkRepeatAfterCancel() {
	i := slices.IndexFunc(a.Sagas, func(s *Saga) bool { return s.Version >= a.CancelMarker && (s.Kind == Create || s.Kind == Repeat) })
	if i < 0 || !a.Sagas[i].isForward() {
		return
	}
	s := a.Sagas[i]
	for _, t := range s.Steps {
		if t.Code == ReasonRepeated {
			t.parkRepeat(reasonRepeatLate)
			s.State = Running
		}
	}
}

// IsIgnoredRepeat reports whether the saga's event repeats a create and needed neither calls nor an
// operator. Such a saga has no outcome.
func (s *Saga) IsIgnoredRepeat() bool {
	return s.Kind == Repeat && !slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.State != Skipped || t.Code != ReasonRepeated })
}
