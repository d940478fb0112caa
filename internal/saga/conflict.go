package saga

import (
	"errors"
	"slices"
)

// A conflict is a delivered result that contradicts a final one, as when a bank reverses a payment
// that it has confirmed. Ebb cannot know which is right, so the step keeps its result and the saga
// needs action.
//
// Meanwhile, the order starts no required call and no undo, because any of them may rely on the
// wrong result. For example, Ebb could capture a failed authorization, or refund a debit that never
// arrived.
//
// A step that is completed manually while its own request is pending or in doubt has a conflict at
// once, because Ebb no longer follows that request, and might never hear of its success. The order
// goes on, because the operator's work stands whatever becomes of that request.
//
// An operator then dismisses the conflict, or changes the step with AcceptSuccess or AcceptFailure.
// A COMPLETED saga is RUNNING again once AcceptFailure has parked one of its steps.
//
// An accepted failure parks its step and does not compensate the saga, because the order may have
// shipped, and the operator may prefer to charge again.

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

// isDisputed reports whether an open conflict questions a result that other steps may rely on.
func (t *Step) isDisputed() bool {
	return t.Conflict == ConflictOpen && !t.CompletedManually && !t.IsNotice()
}

// yieldConflicts yields the sagas with a disputed result, unless step t is a notice. A step with an
// attempt in doubt does not wait either, because it must learn whether that has taken effect.
func (a *Aggregate) yieldConflicts(t *Step, yield func(Wait) bool) bool {
	if t.IsNotice() || t.hasAttemptInDoubt() {
		return true
	}
	for _, s := range a.Sagas {
		if slices.ContainsFunc(s.Steps, (*Step).isDisputed) && !yield(Wait{Kind: ForConflict, Saga: s}) {
			return false
		}
	}
	return true
}

// awaitsConflict reports whether yieldConflicts yields anything.
func (a *Aggregate) awaitsConflict(t *Step) bool { return !a.yieldConflicts(t, stopAtFirst) }

// ErrNoConflict is returned for a step without a conflict to accept or dismiss.
var ErrNoConflict = errors.New("step has no conflicting result")

// ErrOtherSuccess is returned by AcceptSuccess and AcceptFailure if accepting the result would hide
// or cause a second effect.
var ErrOtherSuccess = errors.New("the step also succeeded under another key or by manual work; " +
	"reconcile it with the destination and dismiss the conflict")

// AcceptSuccess resolves a step's conflict, even a dismissed one, in favor of the delivered
// success. A do step is then undone according to undoMode if its saga is, or has been, compensated.
// AcceptSuccess may return ErrNoStep, ErrNoConflict, ErrOtherSuccess or, until a later request has
// finished, ErrInProgress.
func (a *Aggregate) AcceptSuccess(env Env, id ID, dest string, dir Direction, undoMode UndoMode) error {
	s, t := a.findStep(id, dest, dir)
	switch {
	case t == nil:
		return ErrNoStep
	case t.Conflict == 0:
		return ErrNoConflict
	case t.needsUndo():
		return ErrOtherSuccess
	case t.mayTakeEffect():
		return ErrInProgress
	}
	if dir == Undo {
		t.Seq = s.Step(dest, Do).Seq // skipping the undo of a redo clears it
		s.reopenCompensation()       // so that the outcome is published again
	}
	t.Epoch++ // the success does not belong to the latest attempt
	a.succeed(env, s, t, Result{Outcome: OutcomeSucceeded, UndoMode: undoMode})
	t.Resolution = "an operator accepted its late success"
	t.Conflict = ConflictDismissed
	a.advance(env)
	return nil
}

// AcceptFailure resolves the conflict of a successful step in favor of the delivered failure.
//
// An undo step is sent again, and the caller must store a new request for it. A do step becomes
// rejected and is no longer undone. If its saga is running or completed, it is parked, so that an
// operator can choose between Retry and Compensate, and a completed saga is running again.
//
// AcceptFailure may return ErrNoStep, ErrNoConflict, ErrOtherSuccess, ErrNoUndo or, while a request
// of the step or its undo may take effect, ErrInProgress.
func (a *Aggregate) AcceptFailure(env Env, id ID, dest string, dir Direction, reason string) error {
	s, t := a.findStep(id, dest, dir)
	switch {
	case t == nil:
		return ErrNoStep
	case t.Conflict == 0:
		return ErrNoConflict
	case t.State != Succeeded:
		return ErrInProgress
	case t.CompletedManually:
		return ErrOtherSuccess
	}
	var err error
	if dir == Undo {
		err = s.restartUndo(env, t)
	} else {
		err = a.revokeSuccess(env, s, t, reason)
	}
	if err != nil {
		return err
	}
	t.Conflict = ConflictDismissed
	a.advance(env)
	return nil
}

// restartUndo makes a successful undo step wait for its turn again, with a new key. It is in doubt
// if an operator may have done the same in a lost period.
func (s *Saga) restartUndo(env Env, u *Step) error {
	do := s.Step(u.Dest, Do)
	switch {
	case s.undoOf(do) != u: // Redo has rerun the step
		return ErrOtherSuccess
	case do.UndoMode != UndoPinned:
		return ErrNoUndo
	}
	mayBeRepeat := s.mayHaveResent(u)
	u.retireKey()
	u.restart(env)
	if mayBeRepeat {
		u.markInDoubt(s.LostFrom, s.LostUntil)
	}
	u.Resolution = ""
	s.reopenCompensation()
	return nil
}

// revokeSuccess turns a successful do step into a rejected one, and drops its undo.
func (a *Aggregate) revokeSuccess(env Env, s *Saga, t *Step, reason string) error {
	if u := s.undoOf(t); u != nil {
		if u.mayTakeEffect() {
			return ErrInProgress
		}
		if !u.State.Terminal() {
			u.finish(Skipped, "nothing to undo")
		}
		u.retireKey() // a restore must not conclude from its result that the step had an effect
	}
	t.retireKey()
	t.Seq = 0
	t.UndoMode = 0
	t.Resolution = ""
	t.SentByOperator = true
	s.reopenCompensation() // so that the outcome is published again
	env.OnHold = nil
	a.reject(env, s, t, OutcomeRejected, reason)
	if t.State == Parked {
		s.State = Running
		s.Attention = "" // so that the rejection is published as a new reason
	}
	return nil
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
	t.LeftRequest = false
	a.advance(env)
	return nil
}

// DescribeConflict says which way a conflict goes, as in "recorded as paid, now reported as
// failed". state and manual describe the step, and success is the word for its success, such as
// "paid". It returns "" unless reported is OutcomeSucceeded or OutcomeRejected.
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

// HasUnsettledRequest reports whether a request of the step may have taken effect, or still may. It
// also applies to a step that was skipped. Nothing depends on a notice that is in doubt.
func (t *Step) HasUnsettledRequest() bool {
	wasSkippedInDoubt := t.EffectRemains && !t.EffectCertain
	return t.Pending() || t.LeftRequest || wasSkippedInDoubt || t.InDoubt() && !t.IsNotice()
}

// CompletedBesideOwnRequest reports whether an operator has completed the step manually while its own
// request was pending or in doubt, and has yet to dismiss the resulting conflict.
func (t *Step) CompletedBesideOwnRequest() bool { return t.CompletedManually && t.LeftRequest }

// ReasonOwnRequest describes the conflict of a step with [Step.CompletedBesideOwnRequest], until a
// result is delivered.
const ReasonOwnRequest = "completed manually, but Ebb's own request may have taken effect too, or still may"

// describeConflict returns the part of the Attention of s that describes the open conflict of step
// t.
func (s *Saga) describeConflict(env Env, t *Step) string {
	var reported Outcome
	if env.Reported != nil {
		reported = env.Reported(s.ID, t.Dest, t.Dir)
	}
	name := t.Dest + " " + t.Dir.String()
	text := name + ": a delivered result contradicts the recorded one"
	direction := DescribeConflict(t.State, t.CompletedManually, reported, "succeeded")
	switch {
	case direction != "":
		return text + " (" + direction + ")"
	case t.CompletedBesideOwnRequest():
		return name + ": " + ReasonOwnRequest
	}
	return text
}
