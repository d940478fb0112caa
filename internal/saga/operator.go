package saga

import (
	"errors"
	"slices"
)

// Errors returned by operator actions.
var (
	// ErrNotParked is returned by Retry for a step that is not parked.
	ErrNotParked = errors.New("step is not blocked")
	// ErrUnresolved is returned by Retry if a resend could duplicate the effect, because
	// the step may have taken effect and its destination does not guarantee idempotency.
	ErrUnresolved = errors.New("step is in doubt, and its destination is not idempotent or its idempotency window has passed")
	// ErrUnwanted is returned by Retry for a call that is in doubt only because of a [LostPeriod],
	// if its saga has failed or was canceled.
	ErrUnwanted = errors.New("the call is no longer wanted, and may never have been sent; check its destination and record what happened")
	// ErrBeingUndone is returned by Retry for a call that has outlived its create, until the
	// earlier events have been undone. The call would only wait for that, and then find its
	// authorization released. An operator who needs the money must collect it at the provider first.
	ErrBeingUndone = errors.New("the call cannot be sent while the earlier events of its order are being undone")
	// ErrSuperseded is returned by Retry and Join if a later event has already been sent to the
	// destination.
	ErrSuperseded = errors.New("step is superseded by a later event")
	// ErrOpenConflict is returned by Retry and ResolveRejected until a conflict has been handled.
	ErrOpenConflict = errors.New("a delivered result says that the step took effect; accept or dismiss the conflict first")
	// ErrNoUndo is returned by Retry for an undo step that has no request to send.
	ErrNoUndo = errors.New("undo step has no request to send, and the latest destination file does not render one")
	// ErrInProgress is returned by ResolveHappened, ResolveManually, ResolveNotHappened and Skip
	// for a step that is terminal or needs no operator action because it is waiting for its event,
	// other steps or an in-flight attempt.
	ErrInProgress = errors.New("step has finished or is still in progress")
	// ErrOutOfOrder is returned by ResolveManually if the step's dependencies, or for an undo its
	// dependents, have not finished.
	ErrOutOfOrder = errors.New("preceding steps have not finished")
	// ErrNotInDoubt is returned by ResolveNotHappened and ResolveRejected for a step that is known
	// not to have taken effect.
	ErrNotInDoubt = errors.New("step is not in doubt")
	// ErrNoEffect is returned by ResolveHappened for a step whose own request is known not to have
	// taken effect.
	ErrNoEffect = errors.New("the request was never sent or had no effect")
	// ErrDebt is returned by Compensate for a later event with a call that is owed. The order would
	// stand, and nothing would show that the call is missing.
	ErrDebt = errors.New("a call is still owed, and undoing the event would hide that; retry it, complete it manually, " +
		"or skip it and record it as no longer needed")
	// ErrIrreversible is returned by Compensate for a later event that has made a call which cannot
	// be undone. For example, an edit has voided the old payment, so undoing its new one would
	// leave the order with neither.
	ErrIrreversible = errors.New("the event has made a call that cannot be undone, so undoing its other calls would leave the order " +
		"incomplete; write an event that corrects it, or cancel the order if it still stands")
	// ErrAlreadyCompensated is returned by Compensate, Join and Retry if compensation is in progress
	// or has finished.
	ErrAlreadyCompensated = errors.New("the steps are already being undone, or have been")
)

// Retry restarts a step that is parked or has stopped at an unmatched response, resetting its
// attempt count and retry timeout. If [Step.NeedsNewKey] was true, the step is sent as a new
// request, which the caller must store for an undo step.
func (a *Aggregate) Retry(env Env, id ID, dest string, dir Direction) error {
	s, t := a.findStep(id, dest, dir)
	switch {
	case t == nil:
		return ErrNoStep
	case t.State != Parked && !t.Reclassifiable():
		return ErrNotParked
	case t.Code == ReasonConditionChanged:
		return ErrConditionChanged
	}
	if err := a.checkResend(s, t); err != nil {
		return err
	}
	if t.Code == ReasonLaterCalls && dir == Do { // the order still needs the call
		t.restart(env)
		t.startResend(env)
		a.advance(env)
		return nil
	}
	switch {
	case t.InDoubt() && !t.resolvable(), t.keyExpired(env) && !t.Pending() && !t.Rules.HasLookup(dir):
		return ErrUnresolved
	case a.isUnwanted(s, t) && !t.Rules.HasLookup(Do):
		return ErrUnwanted
	case t.isParkedWithoutCreate() && slices.ContainsFunc(a.Sagas, func(e *Saga) bool { return before(e, s) && e.blocksLaterEvents() }):
		return ErrBeingUndone
	case s.AsksAboutOwnCall(t):
		return ErrAlreadyCompensated
	case dir == Undo && s.Step(dest, Do).UndoMode.parkReason() != "":
		return ErrNoUndo
	}
	if t.NeedsNewKey() {
		t.retireKey()
	}
	if t.Code == ReasonAfterPartialUndo || t.Code == ReasonMayBeRepaid || a.followsUndoneCall(s, t) { // otherwise it would park again
		t.SentByOperator = true
	}
	isSentAnyway := t.Code == ReasonDependencyGivenUp
	t.restart(env)
	t.SentAnyway = isSentAnyway
	s.giveUpDismissedSteps()
	t.Superseded = false
	t.SetAside = false
	if dir == Do && s.State.BeingCompensated() || t.InDoubt() && t.Rules.HasLookup(dir) {
		t.moveTo(Resolving)
	}
	t.awaitResult(env)
	a.advance(env)
	return nil
}

// checkResend returns why a parked step must not be sent again even if that has no second effect.
func (a *Aggregate) checkResend(s *Saga, t *Step) error {
	switch {
	case t.Superseded, t.Dir == Do && !s.State.BeingCompensated() && a.claimedAfter(s, t) != nil:
		return ErrSuperseded
	case t.Conflict == ConflictOpen:
		return ErrOpenConflict
	}
	return nil
}

// RetryAndPark is like Retry, but a rejection parks the step again instead of compensating the
// saga. It is used for retries requested by an operator.
func (a *Aggregate) RetryAndPark(env Env, id ID, dest string, dir Direction) error {
	if err := a.Retry(env, id, dest, dir); err != nil {
		return err
	}
	if dir == Do {
		a.Find(id).Step(dest, Do).SentByOperator = true
	}
	a.advance(env) // a hold no longer blocks the step
	return nil
}

// ResolveHappened marks a step as succeeded after an operator has verified its effect at the
// destination. For a do step, undo specifies how to undo it.
//
// The finding is about the step's own request, so that request must be able to have had an effect.
// Otherwise, a charge that was never sent would count as paid, and the goods would ship.
func (a *Aggregate) ResolveHappened(env Env, id ID, dest string, dir Direction, undoMode UndoMode) error {
	s, t := a.findStep(id, dest, dir)
	if t == nil {
		return ErrNoStep
	}
	switch {
	case t.AsksIfStillNeeded():
		return ErrStillNeeded
	case !s.acceptsSuccess(t):
		return ErrInProgress
	case !t.InDoubt() && !t.Unmatched() && !t.HasUnsettledRequest():
		return ErrNoEffect
	}
	// If nothing was resent, the operator has found the success that is on record.
	found := Result{Outcome: OutcomeSucceeded, UndoMode: undoMode, ResponseChanged: t.Doubt != SuccessInDoubt}
	a.resolveAsSucceeded(env, s, t, found, "an operator confirmed that it took effect")
	a.advance(env)
	return nil
}

// ResolveManually marks a step as succeeded after an operator has performed it manually, outside
// Ebb. The reference identifies that work. The step must be next in order, because doing or undoing
// it early could conflict with calls in flight.
//
// If the step's own request is pending or in doubt, or was when it was skipped, ResolveManually opens
// a conflict. For example, the customer may still confirm a payment that an operator has taken by
// phone. The operator must check that request, end it if necessary, and then dismiss the conflict.
func (a *Aggregate) ResolveManually(env Env, id ID, dest string, dir Direction, undoMode UndoMode, reference string) error {
	s, t := a.findStep(id, dest, dir)
	if t == nil {
		return ErrNoStep
	}

	if t.AsksIfStillNeeded() {
		return ErrStillNeeded
	}
	if dir == Do && a.mayBuildOnRedo(s, t) {
		return ErrBeingRedone
	}

	// A call that has parked after an attempt has had its turn. The others may still have to wait.
	// So does a second attempt, whose other calls would otherwise start beside the first.
	isSecondCreate := s.Kind == ExtraCreate || a.liveCreateBeside(s) != nil
	parkedBeforeItsTurn := isSecondCreate || t.Code.ParksWholeEvent() || t.Code.LacksBasis() || t.Code == ReasonWrittenDuringRedo
	isOpenUndo := dir == Undo && !t.EffectRemains
	if (t.State == Ready || parkedBeforeItsTurn || isOpenUndo) && !a.isNextInOrder(s, t) {
		return ErrOutOfOrder
	}
	if !s.acceptsSuccess(t) {
		return ErrInProgress
	}

	leavesOwnRequest := t.HasUnsettledRequest()
	made := Result{Outcome: OutcomeSucceeded, UndoMode: undoMode, ResponseChanged: true}
	a.resolveAsSucceeded(env, s, t, made, "completed manually: "+reference)
	t.CompletedManually = true
	if leavesOwnRequest {
		t.LeftRequest = true
		t.Conflict = ConflictOpen
	}
	a.advance(env)
	return nil
}

// acceptsSuccess reports whether the state of step t lets an operator record it as succeeded.
func (s *Saga) acceptsSuccess(t *Step) bool { return t.isIdle() || t.EffectRemains || s.Lacks(t) }

func (a *Aggregate) resolveAsSucceeded(env Env, s *Saga, t *Step, success Result, outcome string) {
	s.giveUpDismissedSteps()
	a.succeed(env, s, t, success)
	t.Resolution = outcome
}

// ResolveNotHappened records that an operator has verified at the destination that an in-doubt step
// did not and can no longer take effect. The step restarts with a fresh attempt count, or is
// abandoned if it is a do step of a compensating saga. Ebb does not check the operator's finding.
//
// A request that the destination has answered is replaced by one with a new key, because the answer
// may be replayed. Such an undo stays parked until Retry or CorrectUndo supplies that request. Any
// other request keeps its key, and a later success is recorded or undone as usual (G5).
//
// For a resent step, the finding is about the resend, and compensation still undoes the prior
// success. The exception is a step that [Step.AwaitsConfirmation].
func (a *Aggregate) ResolveNotHappened(env Env, id ID, dest string, dir Direction) error {
	s, t := a.findStep(id, dest, dir)
	if t == nil {
		return ErrNoStep
	}

	// A step that was skipped in doubt stays skipped. The finding only corrects the saga's outcome,
	// or says that its pending request can no longer succeed.
	if dir == Do && t.EffectRemains {
		t.clearRemainingEffect()
		t.LeftRequest = false
		a.republish(env, s)
		return nil
	}
	if t.State == Skipped && t.LeftRequest && t.Conflict != ConflictOpen {
		t.LeftRequest = false
		return nil
	}
	if !t.isIdle() {
		return ErrInProgress
	}
	if t.AsksIfStillNeeded() {
		return ErrStillNeeded
	}
	if !t.InDoubt() {
		return ErrNotInDoubt
	}

	// The finding ends the doubt of this step, and that of the lost calls which had to wait for it.
	t.clearDoubtByOperator()
	a.clearDoubtAfterAbsence(s, t)

	// A destination that has answered may give the same answer to the same key: for example,
	// "pending" for a payment that will never finish. A server error counts only if the destination
	// is known to keep keys. A resent step keeps its key regardless, because only that prevents a
	// second effect.
	wasAnswered := t.Response.Kind != 0
	mayReplayAnswer := wasAnswered && (t.Pending() || t.Unmatched() || t.Rules.canResend(dir))
	needsNewKey := mayReplayAnswer && !t.HasPriorSuccess() && !t.IsResent()
	t.Response = StoredResponse{}

	if dir == Do {
		a.continueCallWithoutEffect(env, s, t, needsNewKey)
	} else {
		s.continueUndoWithoutEffect(env, t, needsNewKey)
	}
	a.advance(env)
	return nil
}

// continueCallWithoutEffect restarts a do step that has turned out to have had no effect, if its
// call is still wanted.
func (a *Aggregate) continueCallWithoutEffect(env Env, s *Saga, t *Step, needsNewKey bool) {
	if needsNewKey {
		t.retireKey()
	}
	switch {
	case s.State.BeingCompensated() && t.hasKnownSuccess():
		// Only the resend had no effect. The success before it is undone.
		t.dropResend()

	case s.State.BeingCompensated():
		t.finish(Abandoned, "an operator confirmed that it had no effect")

	case t.State == Parked && t.Code.NeedsApproval():
		// It was already waiting for a decision when a restore put it in doubt. For example, that a
		// possible repeat was not sent does not say that it should be.

	case s.Kind == ExtraCreate && t.hasLeftQueue():
		// Nor does the finding say that the order should be created twice.
		t.parkAsExtraCreate(reasonAlreadyCreated)
		t.SetAside = true

	case t.Superseded || a.claimedAfter(s, t) != nil:
		// Sending it now would overwrite a later event.
		t.park(ReasonSuperseded, "had no effect and is superseded by a later event")
		t.Superseded = true

	default:
		t.restart(env)
	}
}

// continueUndoWithoutEffect restarts an undo step that has turned out to have had no effect, or
// parks it if it has no stored request to send.
func (s *Saga) continueUndoWithoutEffect(env Env, u *Step, needsNewKey bool) {
	switch {
	case u.Code == ReasonLaterCalls: // the finding does not say that the redo should go on
	case s.Step(u.Dest, Do).UndoMode.parkReason() != "":
		u.park(ReasonNoRequest, "had no effect and has no request to send")
	case needsNewKey: // only the caller of Retry can render the new request
		u.parkRejected(ReasonRejected, "had no effect; a retry sends the undo of the latest destination file with a new key")
	default:
		u.restart(env)
	}
}

// Compensate requests compensation of a saga, even past a pivot. It applies the saga's pending
// cancel if there is one. Otherwise it acts like a rejection, which for a create compensates the
// lifecycle. If a step is parked with a rejection, the saga reports that rejection as its Cause
// and Reason. Later sagas that build on a compensated one are compensated too, and undone first.
//
// Compensate does not refuse because of those later sagas. If the source forbids operators to
// cancel, there would then be no way to apply a cancel after a partial refund.
//
// Compensate may return ErrNoStep, ErrRepeat, ErrAlreadyCompensated, ErrDebt or ErrIrreversible.
func (a *Aggregate) Compensate(env Env, id ID, reason string) error {
	s := a.Find(id)
	switch {
	case s == nil:
		return ErrNoStep
	case s.Kind == Repeat:
		return ErrRepeat
	case !s.isForward():
		return ErrAlreadyCompensated
	}
	if err := a.checkUndoOfEvent(s); err != nil {
		return err
	}
	if a.isSecondAttempt(s) { // the events that follow it belong to the first attempt from now on
		s.Kind = ExtraCreate
	}
	if s.PendingDecision != "" {
		a.applyPendingCancel(env, s, reason)
	} else {
		a.failWithDependents(env, s, reason)
	}
	a.advance(env)
	return nil
}

// failWithDependents acts like a rejection of s, and also compensates the sagas that build on it.
func (a *Aggregate) failWithDependents(env Env, s *Saga, reason string) {
	scope := a.scopeOf(s)
	dependents := a.dependentsOf(scope)
	undoneWithCreate := a.undoneByOperator(scope)
	if rejected := s.rejectedStep(); rejected != nil {
		outcome := OutcomeRejected
		if rejected.Pending() { // a compensation hold has parked its timeout
			outcome = OutcomePending
		}
		a.failFrom(env, s, rejected, outcome, rejected.reasonForSaga(rejected.CodeArg))
	} else {
		a.failFrom(env, s, &Step{}, 0, reason)
	}
	for _, x := range undoneWithCreate {
		a.failWithCreate(env, x)
	}
	for _, x := range dependents {
		a.startFailing(env, x, Step{}, 0, "builds on an event that an operator has undone")
	}
}

// undoneByOperator returns the later sagas of scope that an operator decides about by compensating
// its first saga, a create.
//
// If no pivot has run yet, a pivot event is still owed, so it and what follows it need a decision
// of their own. That is impossible once one of their calls has to be undone first. For example, a
// shipment's invoice names the authorization, and cannot stand while that is voided.
func (a *Aggregate) undoneByOperator(scope []*Saga) []*Saga {
	later := scope[1:]
	if slices.ContainsFunc(later, (*Saga).hasRunPivot) {
		return later
	}
	undone := a.beforePivotEvent(later)
	basis := slices.Concat(scope[:1], undone)
	for _, owed := range later[len(undone):] {
		if a.mustBeUndoneBefore(owed, basis) {
			return later
		}
	}
	return undone
}

// mustBeUndoneBefore reports whether s has a call that builds on one of the earlier sagas, and has
// an undo. A call without one, such as an email, stays in effect whatever becomes of s.
func (a *Aggregate) mustBeUndoneBefore(s *Saga, earlier []*Saga) bool {
	return slices.ContainsFunc(s.Steps, func(t *Step) bool {
		hasUndo := !t.Rules.UndoNone && t.UndoMode != UndoNone
		return hasUndo && a.buildsOn(s, t, earlier)
	})
}

// checkUndoOfEvent returns why an operator must not compensate s. Both reasons are that the rest of
// the order would stand, and its status would not show what is missing.
func (a *Aggregate) checkUndoOfEvent(s *Saga) error {
	// In these cases the whole order is undone, or already has been.
	if s.Kind == Create || s.OutlivesCreate || s.PendingDecision != "" {
		return nil
	}
	// Without the hold, the rejection would have compensated the saga anyway.
	if s.hasHeldStep() {
		return nil
	}

	// A call with Rules.ParkRejections is owed from its turn until it is made, even if it was given
	// up.
	for _, undone := range append(a.dependentsOf([]*Saga{s}), s) {
		for _, t := range undone.Steps {
			isBeforeItsTurn := t.awaitsTurn() || t.Code == ReasonWrittenDuringRedo && !a.mayStart(undone, t)
			isUnderway := !isBeforeItsTurn && !t.State.Terminal() && undone.SkipGivesUp(t)
			if t.Rules.ParkRejections && (isUnderway || undone.Lacks(t)) {
				return ErrDebt
			}
		}
	}

	// Once such a call is made and has no undo, the event cannot be taken back. An extra create
	// can, because the order does not need it.
	//
	// Only the event's own calls count. Otherwise, a shipment could never be refunded after a
	// partial return.
	isIrreversible := func(t *Step) bool {
		return t.Dir == Do && t.Rules.ParkRejections && t.Seq != 0 && t.UndoMode == UndoNone
	}
	if s.Kind != ExtraCreate && slices.ContainsFunc(s.Steps, isIrreversible) {
		return ErrIrreversible
	}
	return nil
}

// ResolveRejected records that an operator has verified that the destination declined a request
// that is pending, in doubt or answered by an unmatched response. The saga is compensated unless it
// is completed, past its pivot or left with a debt, even during a hold. An undo step is parked for
// a retry. A resent step stays in doubt, because a declined resend says nothing about the earlier
// success. ResolveRejected may return ErrNoStep, ErrInProgress, ErrNotInDoubt or ErrOpenConflict.
func (a *Aggregate) ResolveRejected(env Env, id ID, dest string, dir Direction, reason string) error {
	s, t := a.findStep(id, dest, dir)
	switch {
	case t == nil:
		return ErrNoStep
	case !t.isIdle():
		return ErrInProgress
	case t.AsksIfStillNeeded():
		return ErrStillNeeded
	case !t.InDoubt() && t.Response.Kind == 0:
		return ErrNotInDoubt
	case t.Conflict == ConflictOpen:
		return ErrOpenConflict
	}
	t.release()
	t.clearDoubtByOperator()
	env.OnHold = nil
	if dir == Do && !t.HasPriorSuccess() {
		t.SentByOperator = false
	}
	a.reject(env, s, t, OutcomeRejected, reason)
	a.advance(env)
	return nil
}
