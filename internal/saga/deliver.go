package saga

import (
	"errors"
	"fmt"
)

// Conflict tracks a delivered result that contradicts a step's final result.
type Conflict uint8

// Conflict states. The zero value means that there has been no conflict.
const (
	ConflictOpen      Conflict = iota + 1 // requires operator action
	ConflictDismissed                     // accepted or dismissed; redeliveries do not reopen it
)

var conflictNames = [...]string{"", "open", "dismissed"}

func (c Conflict) String() string { return name(conflictNames[:], int(c)) }

// ParseConflict parses a conflict state's name; the empty string is the zero value.
func ParseConflict(s string) (Conflict, error) {
	if s == "" {
		return 0, nil
	}
	n, err := parse(conflictNames[:], s, "conflict")
	return Conflict(n), err
}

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

// Errors returned by Deliver, PollNow and DismissConflict.
var (
	// ErrTooEarly means that the result must be delivered again later, because a request of the
	// step has not been sent yet or may still be in flight.
	ErrTooEarly = errors.New("the destination's response has not been recorded yet")
	// ErrNoPoll is returned by PollNow for a pending step whose result can only be delivered.
	ErrNoPoll = errors.New("the pending call has no poll, so its result must be delivered with a payload")
	// ErrNoConflict is returned for a step without a conflict to accept or dismiss.
	ErrNoConflict = errors.New("step has no conflicting result")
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

// PollNow makes the poll of a pending step due at once, because the destination has reported that its
// state has changed. It reports false, and changes nothing, for a step that is not pending. A parked
// step keeps its deadline, so it parks again if the poll has no result.
//
// PollNow returns ErrTooEarly during a poll, which may have read the state before the change. It may
// also return ErrNoStep or ErrNoPoll.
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

// AwaitsResponse reports whether the step's request may have arrived, and Ebb is still working to get
// a response to it.
func (t *Step) AwaitsResponse() bool {
	return !t.Pending() && t.mayTakeEffect() && t.State != Parked && !t.State.Terminal()
}

// DescribeConflict says which way a conflict goes, as in "recorded as paid, now reported as failed".
// state and manual describe the step, and success is the word for its success, such as "paid". It
// returns "" unless reported is OutcomeSucceeded or OutcomeRejected.
func DescribeConflict(state StepState, manual bool, reported Outcome, success string) string {
	switch {
	case reported == OutcomeRejected && manual:
		return "recorded as completed manually, now reported as failed"
	case reported == OutcomeRejected && state == Succeeded:
		return "recorded as " + success + ", now reported as failed"
	case reported == OutcomeRejected:
		return "an earlier request was recorded as " + success + ", now reported as failed"
	case reported != OutcomeSucceeded:
		return ""
	case manual:
		return "recorded as completed manually, now also reported as " + success
	case state == Succeeded:
		return "recorded as " + success + ", and a second request is now also reported as " + success
	case state == Skipped || state == Abandoned:
		return "recorded as not needed, now reported as " + success
	}
	return "recorded as failed, now reported as " + success
}

// describeConflict returns the part of the Attention of s that describes the open conflict of step t.
func (s *Saga) describeConflict(env Env, t *Step) string {
	text := t.Dest + " " + t.Dir.String() + ": a delivered result contradicts the recorded one"
	if env.Reported == nil {
		return text
	}
	direction := DescribeConflict(t.State, t.CompletedManually, env.Reported(s.ID, t.Dest, t.Dir), "succeeded")
	if direction == "" {
		return text
	}
	return text + " (" + direction + ")"
}

// OpenConflict alerts an operator to a contradicting result that has not been reported before, such
// as the success of a superseded attempt. It reopens a dismissed conflict.
func (a *Aggregate) OpenConflict(env Env, id ID, dest string, dir Direction) {
	if _, t := a.findStep(id, dest, dir); t != nil {
		t.Conflict = ConflictOpen
		a.advance(env)
	}
}

// DismissConflict records that an operator has dealt with a step's conflicting result.
func (a *Aggregate) DismissConflict(env Env, id ID, dest string, dir Direction) error {
	_, t := a.findStep(id, dest, dir)
	switch {
	case t == nil:
		return ErrNoStep
	case t.Conflict != ConflictOpen:
		return ErrNoConflict
	}
	t.Conflict = ConflictDismissed
	a.advance(env)
	return nil
}
