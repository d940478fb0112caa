package saga

import "errors"

// ErrOtherSuccess is returned by AcceptSuccess and AcceptFailure if accepting the result would hide
// or cause a second effect.
var ErrOtherSuccess = errors.New("the step also succeeded under another key or by manual work; " +
	"reconcile it with the destination and dismiss the conflict")

// AcceptSuccess resolves a step's conflict, even a dismissed one, in favor of the delivered success.
// A do step is then undone according to undoMode if its saga is, or has been, compensated.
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

// restartUndo makes a successful undo step wait for its turn again, with a new key. It is in doubt if an operator may
// have done the same in a lost period.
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

// mayTakeEffect reports whether the outcome of a request of the step is still unknown.
func (t *Step) mayTakeEffect() bool { return t.InDoubt() || t.State == Calling }

// reopenCompensation returns a compensated saga to COMPENSATING.
func (s *Saga) reopenCompensation() {
	if s.State == Compensated {
		s.State = Compensating
	}
}
