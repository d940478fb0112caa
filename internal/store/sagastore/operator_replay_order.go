package sagastore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// ErrReplayOutOfOrder is the result of JoinAll or PreviewRetry for a call that would break the order of the files'
// after. A step waits only for the steps that exist, and only until they have finished once, so the order of replays
// must do the rest.
var ErrReplayOutOfOrder = errors.New("the call would be out of order")

// checkReplayOrder returns ErrReplayOutOfOrder if it is too early or too late to give the saga s of aggregate a its
// missed call to v. It judges by the latest files.
func (c *catalog) checkReplayOrder(a *saga.Aggregate, s *saga.Saga, v *Version) error {
	if stepAt(s, v) != nil {
		return nil // joining fails for that reason
	}
	if err := checkStepsAhead(c.stepsAhead(a.Sagas, s.Version), v.Name, s.Version); err != nil {
		return err
	}
	return c.checkPredecessors(s, v, true)
}

// checkRetryOrder is the equivalent of checkReplayOrder for a dead letter's event, which has its final version. It
// checks no predecessors, because a retry adds all of the event's steps at once.
func (dl *DeadLetters) checkRetryOrder(ctx context.Context, e *Event) error {
	views, err := dl.views.SagasOf(ctx, e.Aggregate)
	if err != nil {
		return err
	}
	var sagas []*saga.Saga
	own := &saga.Saga{} // a replay may have started it
	for _, view := range views {
		sagas = append(sagas, view.Saga)
		if view.ID == e.ID {
			own = view.Saga
		}
	}
	ahead := dl.catalog.stepsAhead(sagas, e.Version)
	for _, planned := range dl.catalog.plan(dl.catalog.asRetried(e)) {
		if stepAt(own, dl.catalog.find(planned.Dest, planned.SpecVersion)) != nil {
			continue
		}
		if err := checkStepsAhead(ahead, planned.Dest, e.Version); err != nil {
			return fmt.Errorf("%s: %w; replay the event to any other destinations, make the calls that the order lacks, then dismiss it",
				planned.Dest, err)
		}
	}
	return nil
}

// stepAhead is a required call that has been sent or skipped, and can therefore no longer wait for a missed call.
type stepAhead struct {
	destination string
	version     int64       // of its event
	rules       *saga.Rules // of its destination's latest file
	isSent      bool        // otherwise, it was skipped
}

// stepsAhead returns the required calls that have been sent or skipped for the event with the given version, and for later
// events. They can no longer wait for a call that this event has missed. For example, if the authorization for
// order.placed was missed, the capture for order.shipped is ahead of it once it has been sent.
func (c *catalog) stepsAhead(sagas []*saga.Saga, version int64) []stepAhead {
	var found []stepAhead
	for _, s := range sagas {
		if s.Version < version || s.State.BeingCompensated() {
			continue
		}
		for _, t := range s.Steps {
			if t.Dir != saga.Do || t.IsNotice() {
				continue
			}
			file := cmp.Or(c.latest(t.Dest, s.EventType), c.successor(t.Dest))
			if file == nil {
				continue
			}
			isSent := countsAsSent(t)

			// A skipped step has tested its condition only if it was claimed. An undone event no longer needs its call.
			wasClaimed := t.Epoch > 0
			isSkipped := t.State == saga.Skipped && wasClaimed && s.State != saga.Compensated
			if isSent || isSkipped {
				found = append(found, stepAhead{destination: t.Dest, version: s.Version, rules: &file.Rules, isSent: isSent})
			}
		}
	}
	return found
}

// countsAsSent reports whether a do step has taken effect, may have, or has a request that may yet succeed.
func countsAsSent(t *saga.Step) bool {
	switch {
	case t.State.Terminal():
		return t.State == saga.Succeeded || t.MayHaveLeftEffect()
	case t.Epoch == 0: // it has never been claimed
		return false
	case t.InDoubt():
		return true
	}

	// A step with one of these codes has parked before it had a request, so it starts over when it is retried.
	return t.Code != saga.ReasonMissingResponse && t.Code != saga.ReasonNoRoute
}

// checkStepsAhead returns ErrReplayOutOfOrder if it is too late for a destination's missed call for the event with a
// version. That is so in two cases:
//
//   - A later event has sent a call that runs after it. For example, an order that was captured must not get another
//     authorization.
//   - The condition of a step ahead reads it, and will not be tested again. For example, if a capture was skipped for
//     lack of an authorization, a late authorization would never be captured.
func checkStepsAhead(ahead []stepAhead, destination string, version int64) error {
	for _, t := range ahead {
		if t.isSent && t.version > version && slices.Contains(t.rules.After, destination) {
			return fmt.Errorf("%w: %s runs after it, and has been sent for a later event", ErrReplayOutOfOrder, t.destination)
		}
		if slices.Contains(t.rules.ConditionsRead, destination) {
			return fmt.Errorf("%w: the condition of %s reads it, and has been tested without it", ErrReplayOutOfOrder, t.destination)
		}
	}
	return nil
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
