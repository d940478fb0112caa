package saga

import "errors"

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

// Errors returned by Deliver and DismissConflict.
var (
	// ErrTooEarly means that the result must be delivered again later, because a request of the
	// step has not been sent yet or may still be in flight.
	ErrTooEarly = errors.New("the destination's response has not been recorded yet")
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
	case t.State.Terminal() || t.State == Parked && !t.InDoubt && t.FirstSent != 0:
		if succeeded == (t.State == Succeeded) && !t.completedManually() || t.UndoByKey {
			return DeliveryDuplicate, nil
		}
		t.Conflict = max(t.Conflict, ConflictOpen)
		return DeliveryConflict, nil
	case !t.InDoubt || t.State == Calling && !t.LookingUp:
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
