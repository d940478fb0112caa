package saga

import (
	"errors"
	"slices"
)

// An operator can repeat a call that has succeeded. Resend is for a destination that may have lost
// the effect, and uses the same key. Redo is for a call that was wrong: it undoes the call, and
// then makes it again with a new key.
//
// Calls that went to a sandbox need Resend too. Redo would send the sandbox's IDs to the live API.
//
// A completed saga stays COMPLETED meanwhile, as it does for a step that Join has added. A
// rejection parks the step. When the last such step succeeds, the saga publishes another
// SagaCompleted.
//
// A resent step keeps its prior success, and stays in doubt, until it succeeds again or a lookup
// shows that the effect is gone. Whatever becomes of the resend, compensation undoes that success.
// See [Doubt].
//
// Neither goes on unasked once the order has later calls (later_calls.go). Nor does an event that
// may name the ID which a redo has replaced (redo_outcome.go).

// Errors returned by Resend and Redo.
var (
	// ErrNotSucceeded is returned for a step that has not succeeded or is being undone. Redo also
	// returns it if the saga is not completed.
	ErrNotSucceeded = errors.New("step has not succeeded or its order has not finished")
	// ErrCompletedManually is returned for a step whose success is an operator's work. The destination
	// does not know that work by the step's key, so Ebb's request would have a second effect.
	ErrCompletedManually = errors.New("an operator completed the step manually, so Ebb cannot repeat it; check it at the destination")
	// ErrHasDependents is returned by Redo if a later step or a step of a later event depends on
	// the step.
	ErrHasDependents = errors.New("a later step or event depends on it; correct the call at the destination, and keep its ID; " +
		"a dependent call that was skipped in doubt counts until you record that it did not happen")
	// ErrRedoWithoutUndo is returned by Redo for a call with `undo: none`, unless it is a notice.
	ErrRedoWithoutUndo = errors.New("the call has no undo, so a redo would make it twice; correct it at the destination")
	// ErrBeingRedone is returned by ResolveManually while an earlier call is being redone. For
	// example, a ticket that is issued by hand would name the seat that is about to be replaced.
	ErrBeingRedone = errors.New("an earlier call is being redone, and gets a new ID; let the redo finish, and then work with that ID")
	// ErrResendInDoubt is returned by SkipStep for a resend that may have replaced a lost effect
	// with one that Ebb could not undo.
	ErrResendInDoubt = errors.New("the resend may have had an effect of its own; record it as happened or rejected first")
	// ErrRedoInDoubt is returned by SkipStep for the undo of a redo that may have taken effect. The
	// saga would stay COMPLETED without its call.
	ErrRedoInDoubt = errors.New("the undo of the redo may have taken effect; record it as happened, not happened or rejected first")
)

// Resend marks a successful step as in doubt because its destination may have lost the effect. The
// step is then looked up, or resent with the same key. If neither is safe, it is parked; see
// [Step.AwaitsConfirmation]. It keeps its position in the completion order, and its undo request is
// rendered from the new response. A rejection parks it, and compensation then undoes the earlier
// success. An undo step can be resent only after its saga is compensated. If a later event has
// a required call, a do step first parks; see [Step.AsksIfStillNeeded].
//
// Resend also sends a notice that ran out of retries. It may then return ErrAlreadyCompensated or
// ErrSuperseded.
func (a *Aggregate) Resend(env Env, id ID, dest string, dir Direction) error {
	s, t := a.findStep(id, dest, dir)
	switch {
	case t == nil:
		return ErrNoStep
	case t.IsUnsentNotice():
		return a.resendNotice(env, s, t)
	case t.State != Succeeded, dir == Do && (!s.isForward() || s.undoOf(t) != nil),
		dir == Undo && (s.State != Compensated || s.undoOf(s.Step(dest, Do)) != t):
		return ErrNotSucceeded
	case t.CompletedManually:
		return ErrCompletedManually
	}
	t.reopen(env)
	t.Doubt = SuccessInDoubt
	if later := a.laterCalls(s); t.isRequired() && len(later) > 0 {
		t.parkForLaterCalls(later)
	} else {
		t.startResend(env)
	}
	if dir == Undo {
		s.State = Compensating
	}
	a.advance(env)
	return nil
}

// startResend has a reopened step looked up, or parks it if its destination would not recognize the
// request. Otherwise the step stays WAITING, and is resent in its turn.
func (t *Step) startResend(env Env) {
	switch {
	case t.Rules.HasLookup(t.Dir):
		t.moveTo(Resolving)
	case !t.Rules.canResend(t.Dir):
		t.park(ReasonUnsafeToResend, "not resent, because the destination is not idempotent and there is no lookup")
	case t.keyWindowElapsed(env):
		t.park(ReasonKeyExpired, "not resent, because the idempotency key has expired and there is no lookup")
	}
}

// UnsafeResendCodes lists the codes of a step that is parked because its destination would not
// recognize a resend.
var UnsafeResendCodes = []ReasonCode{
	ReasonUnsafeToResend, ReasonKeyExpired, ReasonAddressChanged, ReasonCredentialChanged, ReasonHistoryLost,
}

// AwaitsConfirmation reports whether Resend has put the step's success in doubt, and only an
// operator can tell whether the destination has the effect. The answer then covers every attempt,
// including the one that succeeded.
//
// For example, a voucher may have been issued by a sandbox. It is sent again only if the operator
// finds that the live API lacks it. Its undo waits for that answer too, because the stored request
// may name the sandbox's voucher.
func (t *Step) AwaitsConfirmation() bool {
	return t.State == Parked && t.HasPriorSuccess() && slices.Contains(UnsafeResendCodes, t.Code)
}

// clearDoubtByOperator is like clearDoubt, for an operator's finding that the step had no effect.
func (t *Step) clearDoubtByOperator() {
	if t.AwaitsConfirmation() {
		t.Doubt = NoDoubt
		return
	}
	t.clearDoubt()
}

// Redo undoes a step of a completed saga and, once the undo is confirmed, reruns the step with a
// new key and the destination version given by p. A rejection parks the step. No dependent step may
// have taken effect. If the call may have been redone in a lost period, the undo and the new call
// start in doubt. If a later event has a required call, the undo first parks; see
// [Step.AsksIfStillNeeded].
func (a *Aggregate) Redo(env Env, id ID, p Planned) error {
	s, t := a.findStep(id, p.Dest, Do)
	switch {
	case t == nil:
		return ErrNoStep
	case s.State != Completed || t.State != Succeeded || s.undoOf(t) != nil:
		return ErrNotSucceeded
	case t.CompletedManually:
		return ErrCompletedManually
	case t.UndoMode.parkReason() != "":
		return ErrNoUndo
	case t.UndoMode == UndoNone && (t.isRequired() || !p.Rules.IsNotice()):
		return ErrRedoWithoutUndo
	case a.hasDependents(undoUnit{saga: s, do: t}):
		return ErrHasDependents
	}
	done := *t // the undo uses the original version
	if !a.Adopt(env, id, p.Dest, p.SpecVersion, p.Rules) {
		return ErrHasDependents
	}
	u := s.createUndo(&done)
	s.markNewUndoInDoubt(u, t)
	switch later := a.laterCalls(s); {
	case t.UndoMode == UndoNone:
		u.finish(Succeeded, "undo: none")
	case len(later) > 0:
		u.parkForLaterCalls(later)
	}
	a.advance(env)
	return nil
}

// hasDependents reports whether a step relies on the call q. That is a step that depends on q and
// is unfinished or may have taken effect, or one that may have been skipped because of q. For
// example, a charge at shipment is skipped if the order has been charged before.
func (a *Aggregate) hasDependents(q undoUnit) bool {
	for _, s := range a.Sagas {
		for _, t := range s.Steps {
			if t.Dir != Do || t == q.do || !(undoUnit{saga: s, do: t}).dependsOn(q) {
				continue
			}
			mayBeGuarded := t.State == Skipped && t.Rules.Conditional && s.Kind != Repeat && s.isForward() && s.runsAfter(t, q.do)
			mayBeInEffect := t.State == Succeeded || t.MayHaveLeftEffect()
			if mayBeInEffect || !t.State.Terminal() || mayBeGuarded {
				return true
			}
		}
	}
	return false
}

// redo continues an operation started by Redo. This is the only case in which a saga has undo steps
// without being compensated.
func (a *Aggregate) redo(env Env, s *Saga) (changed bool) {
	for _, u := range s.Steps {
		if u.Dir != Undo {
			continue
		}
		t := s.Step(u.Dest, Do)
		isForRedo := u.UndoneByRedo || t.UndoMode == UndoNone // a revived saga keeps the undos of its compensation
		switch {
		case u.State == Waiting && a.mayStart(s, u):
			u.resume(env)
			changed = true
		case isForRedo && u.State == Succeeded && t.State == Succeeded && t.Seq == u.Seq:
			t.reopen(env)
			t.Seq = 0
			t.FirstSent = 0
			t.SentUntil = 0
			if s.mayHaveUndoneInLoss(t) {
				t.markInDoubt(s.LostFrom, s.LostUntil)
			}
			changed = true
		}
	}
	return changed
}

func (t *Step) markUndoneByRedo() {
	t.UndoneByRedo = true
	t.setReason("undone for a redo")
}

// reopen restarts a successful step and fences off the results of earlier attempts.
func (t *Step) reopen(env Env) {
	t.restart(env)
	t.Epoch++
	t.Since = t.Epoch
	t.Resolution = ""
	t.SentByOperator = t.Dir == Do
}

// IsResent reports whether the unfinished step t is a do step that Resend has reopened.
func (t *Step) IsResent() bool { return t.Dir == Do && t.Seq != 0 }

// hasKnownSuccess reports whether t is a resent step whose only possible effect is the success that
// was recorded before, so that the stored undo request still covers it. A resend with a pending or
// provisional response may have replaced a lost effect with another one.
func (t *Step) hasKnownSuccess() bool {
	return t.Dir == Do && t.Doubt == SuccessInDoubt && t.Response.Kind == 0
}

// dropResend returns a resent do step to its prior success.
func (t *Step) dropResend() { t.finish(Succeeded, "succeeded before it was resent") }
