package saga

import (
	"errors"
	"fmt"
)

// Delivery is the effect of a delivered result.
type Delivery uint8

// Effects of Deliver.
const (
	DeliveryApplied   Delivery = iota + 1 // the result finished the step
	DeliveryDuplicate                     // the step already has this result
	DeliveryConflict                      // the step has another result, which it keeps
)

var deliveryNames = [...]string{"", "applied", "duplicate", "conflict"}

func (d Delivery) String() string { return name(deliveryNames[:], int(d)) }

// Errors returned by Deliver and PollNow.
var (
	// ErrTooEarly means that the result must be delivered again later, because a request of the
	// step has not been sent yet or may still be in flight.
	ErrTooEarly = errors.New("the destination's response has not been recorded yet")
	// ErrNoPoll is returned by PollNow for a step whose result can only be delivered.
	ErrNoPoll = errors.New("the call has no poll, so its result must be delivered with a payload")
)

// Deliver applies the final result of a step's current request, which the destination reported by
// callback. r.Outcome must be OutcomeSucceeded or OutcomeRejected. Deliver is idempotent. A result
// that contradicts a final one changes nothing but the saga's Attention. So does any result for a
// step that was completed manually, because a success is then a second effect.
func (a *Aggregate) Deliver(env Env, id ID, dest string, dir Direction, r Result) (Delivery, error) {
	s, t := a.findStep(id, dest, dir)
	if t == nil {
		return 0, ErrNoStep
	}
	defer a.advance(env)
	succeeded := r.Outcome == OutcomeSucceeded
	switch {
	case succeeded && (t.Reclassifiable() || t.ResultUnknown()): // neither has a final result
		a.succeed(env, s, t, r)
	case t.State.Terminal() || t.State == Parked && !t.InDoubt() && t.FirstSent != 0:
		if succeeded == (t.State == Succeeded) && !t.CompletedManually || t.UndoByKey {
			return DeliveryDuplicate, nil
		}
		t.Conflict = max(t.Conflict, ConflictOpen)
		return DeliveryConflict, nil
	case !t.InDoubt() || t.State == Calling && !t.LookingUp:
		return 0, ErrTooEarly
	case succeeded:
		a.succeed(env, s, t, r)
	case !a.trustsRejection(env, s, t):
		return 0, ErrTooEarly
	default:
		t.release()
		t.Failure = r.failure()
		a.reject(env, s, t, r.Outcome, r.Reason)
	}
	return DeliveryApplied, nil
}

// PollNow makes the poll of a pending step due at once, because the destination has reported that
// its state has changed. It reports false, and changes nothing, for a step that is not pending. A
// parked step keeps its deadline, so it parks again if the poll has no result.
//
// PollNow returns ErrTooEarly during a poll, which may have read the state before the change. It
// may also return ErrNoStep or ErrNoPoll.
func (a *Aggregate) PollNow(env Env, id ID, dest string, dir Direction) (bool, error) {
	_, t := a.findStep(id, dest, dir)
	switch {
	case t == nil:
		return false, ErrNoStep
	case !t.Pending():
		return false, nil
	case t.Response.Kind == Awaited:
		return false, ErrNoPoll
	case t.State == Calling:
		return false, fmt.Errorf("a poll is in progress: %w", ErrTooEarly)
	case env.paused(dest) && t.maxElapsedExceeded(env): // the step would be parked without a poll
		return false, fmt.Errorf("the destination is paused: %w", ErrTooEarly)
	}
	if t.State == Parked {
		t.moveTo(Resolving)
		t.Due = env.Now
		t.setReason("")
	}
	t.Due = min(t.Due, env.Now)
	a.advance(env)
	return true, nil
}

// AwaitsResponse reports whether the step's request may have arrived, and Ebb is still working to
// get a response to it.
func (t *Step) AwaitsResponse() bool {
	return !t.Pending() && t.mayTakeEffect() && t.State != Parked && !t.State.Terminal()
}
