package saga

import (
	"slices"

	"github.com/ebbline/ebb/internal/wording"
)

// Status returns the status of the whole order, which is the first one below that applies. All of
// its sagas must be loaded, and there must be at least one.
//
// This is the definition of an order's status. Lists use a twin in SQL, which the simulation
// compares with it.
func (a *Aggregate) Status(env Env) wording.Status {
	anySagaIs := func(status wording.Status) bool {
		return slices.ContainsFunc(a.Sagas, func(s *Saga) bool { return s.Status(env) == status })
	}
	switch {
	case anySagaIs(wording.NeedsAction):
		return wording.NeedsAction
	case anySagaIs(wording.Waiting):
		return wording.Waiting
	case anySagaIs(wording.InProgress):
		return wording.InProgress
	case anySagaIs(wording.PartlyUndone), a.isUndone() && slices.ContainsFunc(a.Sagas, (*Saga).HasEffectWithoutCreate):
		return wording.PartlyUndone
	case anySagaIs(wording.PartlyCompleted):
		return wording.PartlyCompleted
	case slices.ContainsFunc(a.Sagas, a.isUndoneChange):
		return wording.ChangeUndone
	case a.isUndone():
		return wording.Undone
	}
	return wording.Completed
}

// Status returns the status of one event. It is never ChangeUndone, which depends on the other
// events.
func (s *Saga) Status(env Env) wording.Status {
	switch {
	case s.Attention != "":
		return wording.NeedsAction
	case slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.makesOrderWait(env) }):
		return wording.Waiting
	case s.Unfinished():
		return wording.InProgress
	case s.ReportedState() == PartiallyCompensated:
		return wording.PartlyUndone
	case s.ReportedState() == PartiallyCompleted:
		return wording.PartlyCompleted
	case s.State == Compensated:
		return wording.Undone
	}
	return wording.Completed
}

// makesOrderWait reports whether the step is asleep, is being retried, awaits a result or is
// paused. It stays true during a retry, so that the status does not change with each attempt.
func (t *Step) makesOrderWait(env Env) bool {
	if t.State.Terminal() || t.State == Waiting || t.State == Parked {
		return false
	}
	finishedAttempts := t.Attempt
	if t.State == Calling {
		finishedAttempts--
	}
	return t.Asleep || t.Outage || t.State == Resolving || finishedAttempts > 0 || t.Pending() || env.paused(t.Dest)
}

// isUndone reports whether all creates of a finished aggregate are compensated. If it has none, its
// changes decide, and otherwise its other events.
func (a *Aggregate) isUndone() bool {
	deciding := a.sagasOfKind(Create)
	if len(deciding) == 0 {
		deciding = a.sagasOfKind(Change)
	}
	if len(deciding) == 0 {
		deciding = a.Sagas
	}
	return !slices.ContainsFunc(deciding, (*Saga).isForward)
}

// HasEffectWithoutCreate reports whether s has completed although its create was undone, and may
// have an effect that an undo would remove. An example is a capture that an operator has recorded
// after the authorization failed.
func (s *Saga) HasEffectWithoutCreate() bool {
	mayBeInEffect := func(t *Step) bool {
		return t.Dir == Do && (t.State == Succeeded && t.UndoMode != UndoNone || t.EffectRemains)
	}
	return s.OutlivesCreate && s.State == Completed && slices.ContainsFunc(s.Steps, mayBeInEffect)
}

// isUndoneChange reports whether s is a later event that has been undone while the rest of the
// order stands.
func (a *Aggregate) isUndoneChange(s *Saga) bool {
	if s.State != Compensated || s.Kind == Create {
		return false
	}

	// A change also counts if nobody rejected it. An operator may have undone it, or it may have
	// been undone with a create, as when it overtakes its own create. It does not count if the
	// service's cancel covers it.
	wasRejected := s.Cause != "" || s.TimedOut
	if !wasRejected && (s.Kind != Change || s.Version < s.CancelLimit) {
		return false
	}
	wasUndoneByOperator := !wasRejected && !s.UndoneWithCreate()

	// A later event of the same type makes up for it, as when next month's charge succeeds. Ebb
	// cannot assume that after an operator's undo: a second parcel does not pay for the first.
	isCompleted := func(e *Saga) bool { return e.State == Completed && e.Kind != Repeat }
	isReplacement := func(e *Saga) bool { return before(s, e) && e.EventType == s.EventType && isCompleted(e) }
	if !wasUndoneByOperator && slices.ContainsFunc(a.Sagas, isReplacement) {
		return false
	}

	// The order stands if a create that the event may belong to has not been undone.
	creates := a.sagasOfKind(Create)
	if len(creates) > 0 {
		return slices.ContainsFunc(creates, func(c *Saga) bool { return c.isForward() && c.Version <= s.Version })
	}

	// Ebb knows no create. After an operator's undo, the order stands if another change does.
	if wasUndoneByOperator {
		return !a.isUndone()
	}

	// If the source has creates, the order is older than Ebb's records, so the rejection cannot have
	// undone it. Otherwise the order consists of its events, and stands if one of them has completed.
	return wasRejected && (a.Policy.HasCreates || slices.ContainsFunc(a.Sagas, isCompleted))
}
