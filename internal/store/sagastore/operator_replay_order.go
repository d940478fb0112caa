package sagastore

import (
	"errors"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// ErrReplayOutOfOrder is JoinAll's result for a call that would break the order of the files' after. A step waits only
// for the steps that exist, and only until they have finished once, so the order of replays must do the rest.
var ErrReplayOutOfOrder = errors.New("the call would be out of order")

// checkReplayOrder returns ErrReplayOutOfOrder if it is too early or too late to give the saga s of aggregate a its
// missed call to v. It judges by the latest files.
func (c *catalog) checkReplayOrder(a *saga.Aggregate, s *saga.Saga, v *Version) error {
	if stepAt(s, v) != nil {
		return nil // joining fails for that reason
	}
	if name := c.findOvertakingCall(a, s, v); name != "" {
		return fmt.Errorf("%w: %s runs after it, and has been sent for a later event", ErrReplayOutOfOrder, name)
	}
	if name := c.findTestedCondition(a, s, v); name != "" {
		return fmt.Errorf("%w: the condition of %s reads it, and has been tested without it", ErrReplayOutOfOrder, name)
	}
	return c.checkPredecessors(s, v, true)
}

// findOvertakingCall returns a destination that runs after v, and was sent a required call for an event after s. It
// returns "" if there is none. For example, an order that was captured must not get another authorization.
func (c *catalog) findOvertakingCall(a *saga.Aggregate, s *saga.Saga, v *Version) string {
	for _, later := range a.Sagas {
		if later.Version <= s.Version || later.State.BeingCompensated() {
			continue
		}
		for _, t := range later.Steps {
			file := c.latest(t.Dest, later.EventType)
			if t.Dir == saga.Do && isSent(t) && !t.IsNotice() && file != nil && slices.Contains(file.Rules.After, v.Name) {
				return t.Dest
			}
		}
	}
	return ""
}

// findTestedCondition returns a destination whose condition reads v, and whose required call for s or a later event
// has been skipped or sent. It returns "" if there is none. A finished step does not test its condition again. For
// example, if a capture was skipped for lack of an authorization, a replayed authorization would never be captured.
func (c *catalog) findTestedCondition(a *saga.Aggregate, s *saga.Saga, v *Version) string {
	for _, other := range a.Sagas {
		// The steps of a repeat are skipped without a test of their conditions.
		if other.Version < s.Version || other.State.BeingCompensated() || other.Kind == saga.Repeat {
			continue
		}
		for _, t := range other.Steps {
			isTested := t.State == saga.Skipped || isSent(t)
			file := c.latest(t.Dest, other.EventType)
			if t.Dir == saga.Do && isTested && !t.IsNotice() && file != nil && slices.Contains(file.Rules.ConditionsRead, v.Name) {
				return t.Dest
			}
		}
	}
	return ""
}

// isSent reports whether a step has succeeded, or has been attempted and may still succeed.
func isSent(t *saga.Step) bool {
	return t.State == saga.Succeeded || t.Epoch > 0 && !t.State.Terminal()
}

// checkPredecessors checks the calls of s that v runs after, directly or through others. For example, the void of an old
// payment must not run before the new payment exists. isAwaited says whether the replayed step would wait for those
// calls, which it does not once a step between them has finished.
func (c *catalog) checkPredecessors(s *saga.Saga, v *Version, isAwaited bool) error {
	for _, name := range v.Rules.After {
		earlier := c.latest(name, s.EventType)
		if earlier == nil || name == v.Name {
			continue
		}
		t := stepAt(s, earlier)
		switch {
		case t == nil:
			return fmt.Errorf("%w: first replay the event to %s", ErrReplayOutOfOrder, name)
		case !isAwaited && (!t.State.Terminal() || t.GivenUp):
			return fmt.Errorf("%w: first complete the call to %s", ErrReplayOutOfOrder, name)
		}
		if err := c.checkPredecessors(s, earlier, isAwaited && !t.State.Terminal()); err != nil {
			return err
		}
	}
	return nil
}

// stepAt returns the do step of s at a destination, under any of its names, or nil.
func stepAt(s *saga.Saga, v *Version) *saga.Step {
	for _, name := range append([]string{v.Name}, v.FormerNames...) {
		if t := s.Step(name, saga.Do); t != nil {
			return t
		}
	}
	return nil
}
