package saga

import (
	"fmt"
	"time"
)

// Class is the meaning of an attempt's result.
type Class uint8

// The classes.
const (
	ClassSucceeded     Class = iota + 1
	ClassSkipped             // nothing to send: a condition is false
	ClassRefused             // a definite no
	ClassRetry               // certainly not processed: the destination asks to come back later
	ClassNotSent             // certainly no byte left: the destination's outage
	ClassUnknown             // may have happened
	ClassMisconfigured       // not processed, unless Result.InDoubt says so: our or the destination's configuration is at fault
	ClassParked              // the request cannot be rendered: no call was made
	ClassPending             // accepted, and not done yet
	ClassNotFound            // a lookup found nothing
)

var classNames = [...]string{
	"", "SUCCEEDED", "SKIPPED", "REFUSED", "RETRY", "NOT_SENT", "UNKNOWN", "MISCONFIGURED", "PARKED", "PENDING", "NOT_FOUND",
}

func (c Class) String() string { return name(classNames[:], int(c)) }

// Result is the result of an attempt.
type Result struct {
	Class  Class
	Reason string
	// Code classifies Reason. CodeArg is its argument, if the code has one.
	Code    ReasonCode
	CodeArg string
	// RetryAfter is the wait that the destination asked for, zero for none; it is not checked here.
	RetryAfter time.Duration
	// Revert says how a successful do step is undone (G6).
	Revert Revert
	// Healthy says that the destination answered another saga's call normally since this step's first fault: then a fault is the step's own,
	// else it is the destination's.
	Healthy bool
	// Outage says that the destination is known to be down, by its breaker: the attempt was a probe and is not charged.
	Outage bool
	// InDoubt says that a misconfigured request may have been carried out all the same: it counts as an outage whose effect is unknown. For a
	// lookup that finds nothing, or a refusal, it says that this is no proof yet.
	InDoubt bool
	// Undeclared says that a refusal may be the fault of the destination's file, which does not declare it: it counts once the file's version
	// has succeeded, see Step.Held.
	Undeclared bool
}

// Record stores the result of the attempt with the epoch. A result with another epoch returns ErrFenced and changes nothing, except that a
// success is proof under any epoch (G5).
func (a *Aggregate) Record(env Env, id ID, dest string, dir Direction, epoch int64, r Result) error {
	s, t := a.lookup(id, dest, dir)
	if t == nil {
		return ErrNoStep
	}
	mine := t.State == Calling && t.Epoch == epoch || a.skip == skipFence
	if !mine && (r.Class != ClassSucceeded || epoch < t.Since) {
		return ErrFenced
	}
	if r.InDoubt && r.Class == ClassMisconfigured {
		r.Class, r.Outage = ClassUnknown, true
	}
	switch {
	case r.Class == ClassSucceeded:
		a.succeed(s, t, r)
	case t.LookingUp:
		a.endLookup(env, s, t, r)
	default:
		a.endCall(env, s, t, r)
	}
	a.advance(env)
	return nil
}

// succeed settles a step by proof. A step that was settled otherwise counts as done all the same: in an compensated saga it is undone.
func (a *Aggregate) succeed(s *Saga, t *Step, r Result) {
	if t.State == Succeeded {
		return
	}
	t.settle(Succeeded, "succeeded")
	if t.Dir == Undo {
		if s.isForward() {
			t.markUndoneByRedo()
		}
		a.emitStep(StepUndone, s, t, r.Class)
		return
	}
	if t.Seq == 0 {
		t.Seq = a.nextSeq()
	}
	t.UndoByKey, t.Revert = false, r.Revert
	a.emitStep(StepSucceeded, s, t, r.Class)
	switch {
	case s.State == Compensated:
		s.State = Compensating
	case s.State == Completed && !s.Reopened():
		a.emitSaga(SagaCompleted, s) // once more, with this step
	}
}

// settle moves the step to an end state.
func (t *Step) settle(st StepState, outcome string) {
	t.State, t.Outcome = st, outcome
	t.setReason("")
	t.InDoubt, t.Outage, t.Superseded, t.ParkRefusal, t.Held = false, false, false, false, false
	t.Worker, t.Lease, t.Due, t.ExpectBy, t.LookingUp = "", 0, 0, 0, false
}

// endCall handles every result of a call but success. An undo is ended by proof or by an operator only: it is tried again or parked.
func (a *Aggregate) endCall(env Env, s *Saga, t *Step, r Result) {
	t.release()
	t.setReasonFrom(r)
	if (r.Class == ClassUnknown || r.Class == ClassPending) && a.skip != skipInDoubt {
		t.InDoubt = true
	}
	switch r.Class {
	case ClassParked:
		t.Attempt--
		a.parkOrAbandon(s, t, r)
	case ClassNotSent, ClassMisconfigured, ClassRetry:
		t.Attempt--
		a.notDone(env, s, t, r)
	case ClassPending:
		a.pending(env, t, r)
	case ClassUnknown:
		a.unanswered(env, s, t, r)
	default:
		switch {
		case t.Dir == Undo && a.refusesRepeat(env, t, r):
		case t.Dir == Undo:
			t.park("undo refused: " + r.Reason)
		case r.Class == ClassSkipped:
			t.settle(Skipped, "skipped: "+r.Reason)
		default:
			a.refused(env, s, t, r)
		}
	}
}

// release removes the claim from the step.
func (t *Step) release() { t.Worker, t.Lease, t.Outage, t.LookingUp = "", 0, false, false }

// pending schedules polls of a step that its destination has accepted but not done yet.
func (a *Aggregate) pending(env Env, t *Step, r Result) {
	switch {
	case t.outOfPatience(env):
		t.park("patience is used up: " + r.Reason)
	case t.Rules.HasLookup(t.Dir):
		t.resolve(env, r)
	default:
		t.park("may have happened, and there is no lookup to find out: " + r.Reason)
	}
}

// resolve schedules finding out whether the step happened.
func (t *Step) resolve(env Env, r Result) {
	t.State = Resolving
	t.Due = t.nextAttemptAt(env, r.RetryAfter)
}

// endLookup handles every result of a lookup but success. Only a definite answer clears InDoubt: that the destination refused the step for
// good or, once no attempt can take effect any more, that it refused the step or does not know it.
func (a *Aggregate) endLookup(env Env, s *Saga, t *Step, r Result) {
	t.release()
	t.setReasonFrom(r)
	settled := env.Now >= t.settledRemotelyAt() || a.skip == skipSettle
	switch {
	case r.Class == ClassRefused && (settled && !r.InDoubt || t.Rules.Idempotency == SameReply):
		a.refuseFor(env, s, t, r)
	case r.Class == ClassNotFound && settled && !r.InDoubt:
		a.endNotFound(env, s, t)
	case r.Class == ClassParked:
		t.park("may have happened, and cannot be looked up: " + r.Reason)
	case t.outOfPatience(env):
		t.park("may have happened, and its lookup does not tell: " + r.Reason)
	case r.Class == ClassNotFound && r.InDoubt && t.Rules.repeatable(t.Dir) && (t.Dir == Undo || !s.State.BeingCompensated()):
		t.State, t.Due = Ready, t.nextAttemptAt(env, r.RetryAfter) // a repeat finds out more, and does no harm
	default:
		t.resolve(env, r)
		if r.Class == ClassNotFound || r.Class == ClassRefused {
			t.Due = max(t.Due, t.settledRemotelyAt())
		}
	}
}

// settledRemotelyAt returns when no attempt of the step can take effect any more.
func (t *Step) settledRemotelyAt() Instant { return t.SentUntil.Add(t.Rules.SettlesAfter(t.Dir)) }

// refuseFor handles a refusal that a lookup has reported as a definite no.
func (a *Aggregate) refuseFor(env Env, s *Saga, t *Step, r Result) {
	if t.Dir == Undo {
		t.InDoubt = false
		t.park("undo refused: " + r.Reason)
		return
	}
	a.refuse(env, s, t, r.Class, r.Reason)
}

// endNotFound continues a step that certainly did not happen, or gives it up.
func (a *Aggregate) endNotFound(env Env, s *Saga, t *Step) {
	t.InDoubt = false
	switch {
	case t.Dir == Do && s.State.BeingCompensated():
		t.settle(Abandoned, "not found at its destination")
	case t.Attempt < t.Rules.Attempts(t.Dir):
		a.scheduleRetry(env, s, t, 0)
	case t.Dir == Undo:
		t.park(fmt.Sprintf("undo retries exhausted after %d attempts: not found at its destination", t.Attempt))
	default:
		reason := fmt.Sprintf("retries exhausted after %d attempts: not found at its destination", t.Attempt)
		if a.fileMayBeWrong(env, s, t) {
			t.hold(reason, "")
			return
		}
		a.refuse(env, s, t, ClassRetry, reason)
	}
}

// parkOrAbandon parks a step; in a saga that is being compensated, it abandons a do step that certainly did not happen.
func (a *Aggregate) parkOrAbandon(s *Saga, t *Step, r Result) {
	if t.Dir == Do && s.State.BeingCompensated() && !t.InDoubt {
		t.settle(Abandoned, r.Reason)
		return
	}
	t.park(r.Reason)
	t.setReasonFrom(r)
}

// refused handles the refusal of a do attempt.
func (a *Aggregate) refused(env Env, s *Saga, t *Step, r Result) {
	switch {
	case a.refusesRepeat(env, t, r):
	case r.Undeclared && a.fileMayBeWrong(env, s, t):
		t.hold("refused: "+r.Reason, "; if the refusal is right, declare it there under `classify`")
	default:
		a.refuse(env, s, t, r.Class, r.Reason)
	}
}

// fileMayBeWrong reports whether nothing has succeeded yet with the step's version of its file: then the file may be the reason that a call
// fails, and no order is undone for it.
func (a *Aggregate) fileMayBeWrong(env Env, s *Saga, t *Step) bool {
	return s.isForward() && !env.proven(t) && a.skip != skipProof
}

// hold parks a step until its file has succeeded for another order, or has been corrected.
func (t *Step) hold(reason, advice string) {
	t.InDoubt, t.Held = false, true
	t.park(fmt.Sprintf("%s; version %d of its file has never succeeded and may be wrong. Correct it, and the request is sent again%s",
		reason, t.SpecVersion, advice))
}

// refusesRepeat handles a refusal that says nothing about an earlier attempt, which may have happened: many destinations refuse a repeat
// because they have done the work. It reports whether this is one.
func (a *Aggregate) refusesRepeat(env Env, t *Step, r Result) bool {
	switch {
	case !t.InDoubt || t.Rules.Idempotency == SameReply || a.skip == skipConfirm:
		return false
	case t.Rules.HasLookup(t.Dir):
		t.resolve(env, r)
	default:
		t.park("refused, but an earlier attempt may have happened: " + r.Reason)
	}
	return true
}

// refuse settles a do step as REFUSED and applies the rule for what that means for the saga.
func (a *Aggregate) refuse(env Env, s *Saga, t *Step, c Class, reason string) {
	parks := t.ParkRefusal && !t.Rules.IgnoreRefusals
	pivoted := !t.Rules.IgnoreRefusals && a.pastPivot(s)
	if (parks || pivoted) && s.isForward() {
		t.InDoubt = false
		if pivoted && !parks {
			reason += " (its saga is past its pivot)"
		}
		t.park("refused: " + reason)
		return
	}
	t.settle(Refused, "refused")
	t.setReason(reason)
	a.emitStep(StepFailed, s, t, c)
	if s.State == Running && !t.Rules.IgnoreRefusals {
		a.failFrom(env, s, t, c, t.reasonForSaga(reason))
	}
}

// reasonForSaga returns a reason of the step with its destination, for use as the saga's reason.
func (t *Step) reasonForSaga(reason string) string { return t.Dest + ": " + reason }

// notDone handles a result that decides nothing (G10): the destination was not reached, is misconfigured, or has asked to come back later.
// It is not charged and never a refusal: patience alone bounds the wait.
func (a *Aggregate) notDone(env Env, s *Saga, t *Step, r Result) {
	switch {
	case r.Class == ClassMisconfigured && r.Healthy:
		a.parkOrAbandon(s, t, Result{Reason: "misconfigured, while other sagas pass: " + r.Reason})
	case t.Dir == Do && s.State.BeingCompensated() && !t.InDoubt:
		t.settle(Abandoned, "not done: "+r.Reason)
	default:
		t.Outage = true
		if t.outOfPatience(env) {
			t.park("patience is used up: " + r.Reason)
			return
		}
		a.scheduleRetry(env, s, t, r.RetryAfter)
	}
}

// unanswered handles an attempt that may have happened. It is charged, unless the destination is down.
func (a *Aggregate) unanswered(env Env, s *Saga, t *Step, r Result) {
	used := t.Attempt >= t.Rules.Attempts(t.Dir) && !(t.Dir == Do && s.State.BeingCompensated())
	switch {
	case !t.Rules.repeatable(t.Dir) && t.Rules.HasLookup(t.Dir):
		t.resolve(env, r)
	case !t.Rules.repeatable(t.Dir):
		t.park("may have happened, and the destination cannot be asked again: " + r.Reason)
	case t.outOfPatience(env):
		t.park("patience is used up: " + r.Reason)
	case r.Outage, used && !r.Healthy:
		t.Attempt--
		t.Outage = true
		a.scheduleRetry(env, s, t, r.RetryAfter)
	case !used:
		a.scheduleRetry(env, s, t, r.RetryAfter)
	case t.Dir == Undo:
		t.park(fmt.Sprintf("undo retries exhausted after %d attempts: %s", t.Attempt, r.Reason))
	default:
		t.resolve(env, r)
	}
}

// scheduleRetry makes a step claimable again after the wait: RESOLVING for a do step of a saga that is compensated, else READY.
func (a *Aggregate) scheduleRetry(env Env, s *Saga, t *Step, wait time.Duration) {
	t.State = Ready
	if t.Dir == Do && s.State.BeingCompensated() {
		t.State = Resolving
	}
	t.Due = t.nextAttemptAt(env, wait)
}

// outOfPatience reports whether the patience with the destination has ended.
func (t *Step) outOfPatience(env Env) bool {
	return t.Rules.Patience > 0 && t.FirstAttempt != 0 && env.Now > t.FirstAttempt.Add(t.Rules.Patience)
}

// nextAttemptAt returns when the step is due again. The wait doubles with every attempt, charged or not, and is never shorter than the
// destination asked for. It is no longer than the attempts have taken so far, so that it starts afresh after an operator's retry.
func (t *Step) nextAttemptAt(env Env, wait time.Duration) Instant {
	d := t.Rules.BackoffBase
	for i := int64(1); i < t.Epoch && d < t.Rules.BackoffMax; i++ {
		d *= 2
	}
	if t.FirstAttempt != 0 {
		d = min(d, t.Rules.BackoffBase+max(0, env.Now.Sub(t.FirstAttempt)))
	}
	if t.Rules.BackoffMax > 0 {
		d = min(d, t.Rules.BackoffMax)
	}
	if env.Jitter != nil {
		d += env.Jitter(d / 4)
	}
	return env.Now.Add(max(d, wait))
}

// Release gives back the claim of the epoch at shutdown, without charge (G10). A request that was sent may have happened.
func (a *Aggregate) Release(env Env, id ID, dest string, dir Direction, epoch int64, sent bool) error {
	s, t := a.lookup(id, dest, dir)
	if t == nil {
		return ErrNoStep
	}
	if t.State != Calling || t.Epoch != epoch {
		return ErrFenced
	}
	if !t.LookingUp {
		t.Attempt--
	}
	a.returnClaim(env, s, t, sent, "interrupted by shutdown")
	a.advance(env)
	return nil
}

// Expire ends the claim of a worker whose lease has run out. The attempt counts as sent and is charged.
func (a *Aggregate) Expire(env Env, id ID, dest string, dir Direction) error {
	s, t := a.lookup(id, dest, dir)
	if t == nil {
		return ErrNoStep
	}
	if t.State != Calling || t.Lease > env.Now {
		return ErrFenced
	}
	a.returnClaim(env, s, t, true, "the lease of the worker ran out")
	if !t.State.Settled() && t.State != Parked && t.outOfPatience(env) {
		// A step that crashes its worker each time must not be retried forever.
		t.park("patience is used up: " + t.Reason)
	}
	a.advance(env)
	return nil
}

// returnClaim sets the state of a step whose attempt ended without any answer.
func (a *Aggregate) returnClaim(env Env, s *Saga, t *Step, sent bool, reason string) {
	asked := t.LookingUp
	t.release()
	t.setReason(reason)
	if sent && a.skip != skipInDoubt {
		t.InDoubt = true
	}
	switch {
	case asked, t.InDoubt && !t.Rules.repeatable(t.Dir) && t.Rules.HasLookup(t.Dir):
		t.State, t.Due = Resolving, env.Now
	case t.InDoubt && !t.Rules.repeatable(t.Dir):
		t.park("may have happened, and the destination cannot be asked again: " + reason)
	case t.Dir == Do && s.State.BeingCompensated() && !t.InDoubt:
		t.settle(Abandoned, "not sent: "+reason)
	case t.Dir == Do && s.State.BeingCompensated():
		t.State, t.Due = Resolving, env.Now
	default:
		t.State, t.Due = Ready, env.Now
	}
}
