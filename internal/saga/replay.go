package saga

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// A replay gives an event a call that it has missed. A step waits only for the steps that exist,
// and only until they have finished once, so waiting cannot keep a missed call in order. Instead,
// a replay is refused if it comes too early or too late. The latest files decide that, because the
// older ones may not know the missed destination.
//
// A replay never tests a condition again. The later steps have run without the call, and a fallback
// or an operator may have done its work.

// ErrReplayOutOfOrder is returned by Replay and CheckLateCall for a call that would break the order
// of the files' `after`.
var ErrReplayOutOfOrder = errors.New("the call would be out of order")

// ErrCallMoved is returned by Replay if the destination has a required call for another event of the
// order, whose type its file no longer lists. That call has probably moved to the missed event.
var ErrCallMoved = errors.New("the call may be made twice")

// File is a version of a destination's file.
type File struct {
	Planned
	// FormerNames lists the names that the destination had before.
	FormerNames []string
}

// Files finds the latest file of each destination.
type Files interface {
	// Latest returns nil if the destination was removed, or does not subscribe to the event type.
	Latest(dest, eventType string) *File
	// Successor returns the file that has taken over the name of a removed destination, or nil.
	Successor(dest string) *File
}

// Replay gives an event its missed call to the destination of f. It restarts a notice that ran out
// of retries, and starts the saga of an event that has none. Replay may return ErrReplayOutOfOrder,
// ErrCallMoved, or an error of Join or Resend.
func (a *Aggregate) Replay(env Env, ev Event, f *File, files Files) error {
	s := a.Find(ev.ID)
	if s == nil {
		if err := a.checkReplay(&Saga{EventType: ev.Type, Version: ev.Version}, f, files); err != nil {
			return err
		}
		return a.JoinNew(env, ev, f.Planned)
	}
	switch t := s.callTo(f); {
	case t == nil:
	case t.Dest == f.Dest && t.IsUnsentNotice():
		return a.resendNotice(env, s, t)
	default:
		return ErrAlreadyPlanned
	}
	if err := a.checkReplay(s, f, files); err != nil {
		return err
	}
	return a.Join(env, ev, f.Planned)
}

// CheckLateCall returns ErrReplayOutOfOrder if it is too late for an event's call to the destination
// of f. It is for an event that gets all of its steps at once, such as that of a dead letter, so the
// call cannot be too early. It returns nil if a replay has already added the call.
func (a *Aggregate) CheckLateCall(ev Event, f *File, files Files) error {
	if s := a.Find(ev.ID); s != nil && s.callTo(f) != nil {
		return nil
	}
	return a.checkCallsAhead(ev.Version, f.Dest, files)
}

// checkReplay returns why s must not get its missed call to the destination of f.
func (a *Aggregate) checkReplay(s *Saga, f *File, files Files) error {
	if err := a.checkCallsAhead(s.Version, f.Dest, files); err != nil {
		return err
	}
	if err := s.checkPredecessors(f, files, true); err != nil {
		return err
	}
	return a.checkMovedCall(f, files)
}

// checkMovedCall returns ErrCallMoved if the order has the call under another event. For example, a
// label was bought for label.requested, and its file now buys it for order.placed instead.
func (a *Aggregate) checkMovedCall(f *File, files Files) error {
	for _, s := range forward(a.Sagas) {
		t := s.callTo(f)
		if t != nil && t.isRequired() && s.hasMadeOrWillMake(t) && files.Latest(f.Dest, s.EventType) == nil {
			return fmt.Errorf("%w: %s has a call for %s, which its file no longer lists", ErrCallMoved, f.Dest, s.EventType)
		}
	}
	return nil
}

// checkCallsAhead returns ErrReplayOutOfOrder if a required call can no longer wait for the missed
// call to dest of the event with a version. That is so in two cases:
//
//   - A later event has sent a call that runs after it. For example, an order that was captured must
//     not get another authorization.
//   - A condition of the same or a later event reads it, and will not be tested again. For example,
//     if a capture was skipped for lack of an authorization, a late one would never be captured.
func (a *Aggregate) checkCallsAhead(version int64, dest string, files Files) error {
	for _, s := range a.Sagas {
		if s.Version < version || s.State.BeingCompensated() {
			continue
		}
		for _, t := range s.Steps {
			if !t.isRequired() {
				continue
			}
			f := cmp.Or(files.Latest(t.Dest, s.EventType), files.Successor(t.Dest))
			switch {
			case f == nil:
			case s.Version > version && t.countsAsSent() && slices.Contains(f.Rules.After, dest):
				return fmt.Errorf("%w: %s runs after it, and has been sent for a later event", ErrReplayOutOfOrder, t.Dest)
			case s.hasTestedCondition(t) && slices.Contains(f.Rules.ConditionsRead, dest):
				return fmt.Errorf("%w: the condition of %s reads it, and has been tested without it", ErrReplayOutOfOrder, t.Dest)
			}
		}
	}
	return nil
}

// countsAsSent reports whether a do step has taken effect, may have, or has a request that may yet
// succeed.
func (t *Step) countsAsSent() bool {
	switch {
	case t.State.Terminal():
		return t.State == Succeeded || t.MayHaveLeftEffect()
	case t.Epoch == 0: // it has never been claimed
		return false
	case t.InDoubt():
		return true
	}

	// A step with one of these codes has parked before it had a request, so it starts over when it is
	// retried.
	return t.Code != ReasonMissingResponse && t.Code != ReasonNoRoute
}

// hasTestedCondition reports whether the condition of do step t has had its say. That of a skipped
// step has only if the step was claimed, and no longer matters once its event is undone.
func (s *Saga) hasTestedCondition(t *Step) bool {
	wasClaimed := t.Epoch > 0
	return t.countsAsSent() || t.State == Skipped && wasClaimed && s.State != Compensated
}

// checkPredecessors checks the calls of s that f runs after, directly or through others. For
// example, the void of an old payment must not run before the new payment exists. isAwaited says
// whether the replayed step would wait for those calls, which it does not once a step between them
// has finished.
func (s *Saga) checkPredecessors(f *File, files Files, isAwaited bool) error {
	for _, name := range f.Rules.After {
		earlier := files.Latest(name, s.EventType)
		if earlier == nil || name == f.Dest {
			continue
		}
		t := s.callTo(earlier)
		switch {
		case t == nil:
			return fmt.Errorf("%w: first replay the event to %s", ErrReplayOutOfOrder, name)
		case !isAwaited && (!t.State.Terminal() || t.GivenUp):
			return fmt.Errorf("%w: first complete the call to %s", ErrReplayOutOfOrder, name)
		}
		if err := s.checkPredecessors(earlier, files, isAwaited && !t.State.Terminal()); err != nil {
			return err
		}
	}
	return nil
}

// callTo returns the saga's do step at the destination of f, under any of its names, or nil. A step
// under a former name comes first.
func (s *Saga) callTo(f *File) *Step {
	for _, name := range f.FormerNames {
		if t := s.Step(name, Do); t != nil {
			return t
		}
	}
	return s.Step(f.Dest, Do)
}
