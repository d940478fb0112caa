package saga

import (
	"slices"
	"time"
)

// After a loss of data, Ebb has no record of whether an open call was sent, so its step has
// HistoryInDoubt. Restore first reapplies the results that Kafka still has. These rules apply to
// the remaining calls.
//
// This doubt differs from that of a lost response, because most of these calls were never sent.
// Resending them all would issue a ticket for a declined card, and charge canceled orders in order
// to refund them.
//
// Doubt follows `after`. A ticket that runs after a charge can have been sent only if the charge
// succeeded. The ticket therefore stays WAITING while the charge is in doubt, even during
// compensation. Its doubt ends if the charge was rejected or never made.
//
// A call is never sent only to learn its result (T4). If the order has been canceled or has failed,
// sending the charge could be what creates it. The charge is looked up, or left to an operator.
//
// A call is not in doubt if a delay has held it back throughout the lost period.
//
// The saga's future undos start in doubt too, because a rejection and its undos may have been lost
// together. The exception is the undo of a call that was sent after the loss while not in doubt. A
// resend in doubt does not qualify: it may return a charge that has already been refunded.

// LostPeriod is a period for which the saga store has lost data. The zero value means none.
type LostPeriod struct {
	// From is the start of the period. Until is the time after which no request sent in the period
	// can take effect.
	From, Until Instant
}

// IsZero reports whether there is no lost period.
func (p LostPeriod) IsZero() bool { return p.Until == 0 }

// CancelInDoubt is like Cancel, for a cancel that may have been processed in a period of which no
// record remains. Its undo steps start in doubt (G3).
func (a *Aggregate) CancelInDoubt(env Env, limit int64, reason string, lost LostPeriod) {
	delayed := a.stepsUnsentDuring(env, lost)
	for _, s := range a.coveredBy(a.Sagas, limit) {
		if s.LostUntil < lost.Until {
			s.markInDoubt(env, lost, delayed)
		}
		s.clearSentAfterLoss() // the period may be a new one, although it ends no later
	}
	a.admitCancel(limit, reason)
	a.advance(env)
}

// markInDoubt marks the steps that may have been sent in the lost period.
func (s *Saga) markInDoubt(env Env, lost LostPeriod, delayed delayedSteps) {
	// No key is older than its event, however far the lost period reaches back.
	if written := s.ID.Time(); !written.IsZero() && At(written) < lost.Until {
		lost.From = max(lost.From, At(written))
	}
	if s.LostUntil == 0 || lost.From < s.LostFrom { // an undo may still date from an earlier loss
		s.LostFrom = lost.From
	}
	s.LostUntil = max(s.LostUntil, lost.Until)
	s.clearSentAfterLoss()
	for _, t := range s.Steps {
		if t.State.Terminal() || delayed.contains(t) {
			continue
		}
		wasInDoubt := t.InDoubt()
		t.markInDoubt(lost.From, lost.Until)
		switch {
		case t.State == Parked && !t.Rules.resolvable(t.Dir) && !wasInDoubt && !t.Code.NeedsApproval():
			// The old reason implies that the step had no effect and can be retried.
			t.park(ReasonHistoryLost, reasonHistoryLost)
		case t.State == Expected || t.State == Resolving || t.State == Parked:
		case t.Pending():
			t.release()
			t.awaitResult(env)
		case t.Dir == Undo || !s.State.BeingCompensated() || t.Doubt == HistoryInDoubt:
			t.release()
			t.moveTo(Waiting)
			t.Due = 0
		case t.Rules.resolvable(Do):
			t.release()
			t.moveTo(Resolving)
			t.Due = max(t.Due, env.Now)
		default:
			t.release()
			t.park(ReasonHistoryLost, reasonHistoryLost)
		}
	}
	s.delayLostCalls(env)
}

// markInDoubt records that the step may have been sent in the lost period.
func (t *Step) markInDoubt(from, until Instant) {
	switch {
	case t.Dir == Undo, t.HasPriorSuccess():
		t.setInDoubt()
	case !t.InDoubt():
		t.Doubt = HistoryInDoubt
	}
	if t.Response.Kind == Provisional {
		t.Response.Kind = ProvisionalRepeat
	}
	t.SentUntil = max(t.SentUntil, until)
	if t.FirstSent == 0 || t.FirstSent > from {
		t.FirstSent = from
	}
}

// markNewUndoInDoubt marks u, a new undo of do step t, if it may have been sent in the saga's lost
// period, by a compensation or a redo of which no record remains.
func (s *Saga) markNewUndoInDoubt(u, t *Step) {
	if s.mayHaveUndoneInLoss(t) {
		u.markInDoubt(s.LostFrom, s.LostUntil)
	}
}

// markSentAfterLoss sets SentAfterLoss for a step whose request is being claimed, if the call is
// known to have had no effect in the lost period. That is not known of a step which an operator has
// added, because the operator may have added it in that period too.
func (s *Saga) markSentAfterLoss(t *Step) {
	hadNoEffect := !t.InDoubt() && t.Seq == 0 && !t.SentByOperator
	if t.Dir == Do && s.LostUntil != 0 && hadNoEffect {
		t.SentAfterLoss = true
	}
}

func (s *Saga) clearSentAfterLoss() {
	for _, t := range s.Steps {
		t.SentAfterLoss = false
	}
}

func (s *Saga) mayHaveUndoneInLoss(t *Step) bool { return s.LostUntil != 0 && !t.SentAfterLoss }

// reasonHistoryLost is the reason for parking a step that may have been sent in the lost period.
const reasonHistoryLost = "in doubt after a failover or restore, and the request is not safe to resend"

// reasonUnwanted is the reason for parking a call that is no longer wanted, and may have been sent
// in a lost period.
const reasonUnwanted = "in doubt after a failover or restore, and not resent because it is no longer wanted"

// catchUpTime is how long the relay and the consumers are given to read the events of an outage.
const catchUpTime = 15 * time.Second

// delayLostCalls keeps the saga's lost calls from being resent at once. The order may have been
// canceled during the outage, and that cancel may be unread. The delay never outlasts the lost
// period.
//
// This is for the events that arrive in doubt while the consumers run. A consumer that starts waits
// for the cancels itself.
func (s *Saga) delayLostCalls(env Env) {
	for _, t := range s.Steps {
		if t.Doubt == HistoryInDoubt && t.awaitsTurn() && t.Rules.canResend(Do) {
			t.Due = min(env.Now.Add(catchUpTime), s.LostUntil)
		}
	}
}

// clearDoubtAfter ends the doubt of the calls that had to wait for step t. The caller has learned
// that t did not succeed in the lost period, and was not skipped.
func (a *Aggregate) clearDoubtAfter(s *Saga, t *Step) {
	// The later calls may have run regardless if the rejection of t is ignored, if t has succeeded
	// under an earlier request, or if an operator may have added t after they had run.
	if t.Dir != Do || t.Rules.IgnoreRejections || t.Seq != 0 || t.Conflict != 0 || t.SentByOperator {
		return
	}
	for _, later := range s.Steps {
		if later.awaitsTurnInDoubt() && s.isBlockedBy(later, t) {
			s.markNeverSent(later)
		}
	}
	a.clearDoubtAfterCreate(s)
}

// isBlockedBy reports whether do step t cannot start before another one succeeds. Unlike runsAfter,
// it is false if an operator has skipped the step between them.
func (s *Saga) isBlockedBy(t, earlier *Step) bool {
	return slices.ContainsFunc(t.Rules.After, func(name string) bool {
		dependency := s.Step(name, Do)
		if dependency == nil || dependency.unblocksDependents() {
			return false
		}
		return dependency == earlier || s.isBlockedBy(dependency, earlier)
	})
}

// clearDoubtAfterCreate ends the doubt of the later events' calls that had to wait for s. The
// caller has learned that s did not complete in the lost period.
func (a *Aggregate) clearDoubtAfterCreate(s *Saga) {
	for _, later := range a.Sagas {
		for _, t := range later.Steps {
			if t.awaitsTurnInDoubt() && a.requiredCreate(later, t) == s {
				later.markNeverSent(t)
			}
		}
	}
}

// clearDoubtAfterRejections applies clearDoubtAfter to the rejections that were recorded before the
// doubt began.
func (a *Aggregate) clearDoubtAfterRejections() {
	for _, s := range a.Sagas {
		for _, t := range s.Steps {
			if t.State == Rejected {
				a.clearDoubtAfter(s, t)
			}
		}
	}
}

// clearDoubtAfterAbsence is like clearDoubtAfter, for a call of which the destination has no
// record. That is also true of a call whose condition was false, and the steps after such a call do
// run.
func (a *Aggregate) clearDoubtAfterAbsence(s *Saga, t *Step) {
	if !t.Rules.Conditional {
		a.clearDoubtAfter(s, t)
	}
	s.clearLostPeriodIfNothingSucceeded()
}

// clearLostPeriodIfNothingSucceeded keeps the saga's future undos out of doubt. An undo can have
// been sent only after its call succeeded.
func (s *Saga) clearLostPeriodIfNothingSucceeded() {
	mayHaveSucceeded := func(t *Step) bool { return t.mayTakeEffect() || t.Seq != 0 || t.EffectRemains }
	if !slices.ContainsFunc(s.Steps, mayHaveSucceeded) {
		s.LostFrom = 0
		s.LostUntil = 0
	}
}

// awaitsTurnInDoubt reports whether t has HistoryInDoubt, and is not known to have had its turn.
func (t *Step) awaitsTurnInDoubt() bool {
	return t.Doubt == HistoryInDoubt && t.awaitsTurn() && t.Epoch == 0 && !t.SentByOperator
}

// markNeverSent ends the doubt of a call that cannot have been sent in the lost period.
func (s *Saga) markNeverSent(t *Step) {
	t.Doubt = NoDoubt
	t.FirstSent = 0
	t.SentUntil = 0
	t.Due = 0
	if s.State.BeingCompensated() {
		t.finish(Abandoned, "saga was aborted")
	}
}

// requiredCreate returns the create that must have completed before do step t of s was sent, or
// nil.
//
// Only an aggregate's first create qualifies, because a later one may have been an ExtraCreate in
// the lost period. And none is required by the events that can outlive their create.
func (a *Aggregate) requiredCreate(s *Saga, t *Step) *Saga {
	create := a.createOf(s)
	switch {
	case create == nil, create != a.sagasOfKind(Create)[0], !s.followsEarlierEvents(t):
		return nil
	case s.Kind != Change, s.OutlivesCreate, !s.hasRequiredCall():
		return nil
	case !slices.Contains(a.beforePivotEvent(a.lifecycleOf(s)), s):
		return nil
	}
	return create
}

// isUnwanted reports whether t is a call that may have been sent in a lost period, and must not be
// sent now. If it never reached its destination, a resend would create an effect that the order no
// longer wants.
func (a *Aggregate) isUnwanted(s *Saga, t *Step) bool {
	if t.Doubt != HistoryInDoubt {
		return false
	}

	// The order has failed or was canceled.
	if s.State.BeingCompensated() {
		return true
	}

	// Or its cancel is waiting to learn whether a lost pivot was sent.
	undecided := a.UndecidedSagas()
	if !slices.Contains(undecided, s) {
		return false
	}
	if _, pivot := a.lostPivotDelayingCancel(s, undecided); pivot == nil {
		return false
	}

	// Sending that pivot, or a call that it runs after, could be what defeats the cancel. For
	// example, an order was canceled before its ticket was issued, and a resend would issue the
	// ticket. The other calls only wait, because they are wanted again if the ticket exists and the
	// order is kept.
	for _, e := range undecided {
		for _, pivot := range e.Steps {
			if pivot.isLostPivot() && (pivot == t || e.runsAfter(pivot, t)) {
				return true
			}
		}
	}
	return false
}

func (t *Step) isLostPivot() bool { return t.isPivot() && t.Doubt == HistoryInDoubt }

// lostPivotDelayingCancel returns a pivot with HistoryInDoubt and its saga, if the cancel of the
// lifecycle of s waits for one. Unless that pivot was sent, the cancel should already have stopped
// the lifecycle, so no call may start in the meantime. undecided must be the result of
// UndecidedSagas.
func (a *Aggregate) lostPivotDelayingCancel(s *Saga, undecided []*Saga) (*Saga, *Step) {
	for _, e := range undecided {
		i := slices.IndexFunc(e.Steps, (*Step).isLostPivot)
		if i < 0 {
			continue
		}
		// The cancel waits for the pivot of a later event anyway, so the calls that lead to it are
		// wanted.
		if a.hasDuePivot(undecided, e.LostUntil) {
			return nil, nil
		}
		// s may belong to a new order, which the cancel does not cover.
		if !slices.ContainsFunc(a.cancelScopeOf(s), func(x *Saga) bool { return slices.Contains(undecided, x) }) {
			return nil, nil
		}
		return e, e.Steps[i]
	}
	return nil, nil
}

// yieldLostPivot yields the result of lostPivotDelayingCancel. A call that is known to have been
// attempted does not wait, because the pivot may depend on its result.
func (a *Aggregate) yieldLostPivot(s *Saga, t *Step, yield func(Wait) bool) bool {
	if t.hasAttemptInDoubt() {
		return true
	}
	owner, pivot := a.lostPivotDelayingCancel(s, a.UndecidedSagas())
	return pivot == nil || yield(Wait{ForStep, owner, pivot})
}

// yieldEarlierDoubts yields what the unwanted call t awaits, which is the unknown results of the
// calls that it runs after. They may end its doubt, and its lookup may need their responses.
func (a *Aggregate) yieldEarlierDoubts(s *Saga, t *Step, yield func(Wait) bool) bool {
	create := a.requiredCreate(s, t)
	for _, e := range a.Sagas {
		if before(s, e) {
			break
		}
		for _, earlier := range e.Steps {
			isUnknown := earlier.Dir == Do && earlier.mayTakeEffect() && !earlier.State.Terminal() && !earlier.hasLeftQueue()
			precedes := e == create || (e == s || s.Step(earlier.Dest, Do) == nil) && s.runsAfter(t, earlier)
			if isUnknown && precedes && !yield(Wait{ForStep, e, earlier}) {
				return false
			}
		}
	}
	return true
}

// lookUpOrPark resolves an unwanted call without sending it.
func (t *Step) lookUpOrPark(env Env) {
	if !t.Rules.HasLookup(Do) {
		t.park(ReasonHistoryLost, reasonUnwanted)
		return
	}
	t.moveTo(Resolving)
	t.Due = max(t.Due, env.Now)
}

// stepsUnsentDuring returns the calls that cannot have been sent in a lost period. Its Until may
// lie in the future, but no call has been sent whose time is still to come.
func (a *Aggregate) stepsUnsentDuring(env Env, lost LostPeriod) delayedSteps {
	return a.findDelayedSteps(delayedSteps{until: min(lost.Until, env.Now)}, a.blockedDuringLoss)
}

// blockedDuringLoss reports whether step t of s waited for the delayed steps of an earlier saga
// throughout a lost period. It is that period's blocksFunc.
//
// That t waits for them now proves nothing. The earlier saga may have failed in the lost period,
// which would have abandoned its sleeping step and let t run. So t is known to be unsent only if
// such a failure was impossible, or would have stopped t too.
func (a *Aggregate) blockedDuringLoss(delayed delayedSteps, earlier, s *Saga, t *Step) bool {
	// A step such as a capture needs its create to have completed, which the delay has prevented.
	if a.requiredCreate(s, t) == earlier {
		return true
	}

	// Otherwise s must be undone whenever the create of the earlier saga is. That is not so for an
	// event of another lifecycle, a cancel, an event with only notices, or one that has outlived
	// its create.
	create := a.createOf(s)
	if create == nil || create != a.createOf(earlier) {
		return false
	}
	if s.Kind != Change || !s.hasRequiredCall() || s.OutlivesCreate {
		return false
	}

	// A sleeping step shows that the earlier event was stored before the loss. Without one, s may
	// have arrived first and found nothing to wait for.
	if !earlier.HasSleepingStep() {
		return false
	}

	// The failure of the create would have undone s.
	if earlier == create {
		return true
	}

	// Any other event fails alone, which would have released t. So all of its unfinished calls must
	// have been delayed: one that was free to run may have been rejected.
	for _, other := range earlier.Steps {
		if !other.unblocksDependents() && !delayed.open[other] {
			return false
		}
	}
	return true
}

// wasIdleDuringLoss reports whether nothing can have happened to the aggregate in the lost period.
// delayed must be the result of stepsUnsentDuring.
//
// For example, an order has been charged, and only its reminder is open, asleep until next week.
// It made no call, so it cannot have been rejected. Any other cause of an undo is recorded in
// Kafka first, just as for a completed order.
func (a *Aggregate) wasIdleDuringLoss(history PublishedHistory, delayed delayedSteps) bool {
	if len(history.Steps)+len(history.Sagas)+len(history.Cancels) > 0 || history.HasLostRedo {
		return false
	}
	for _, s := range a.Sagas {
		if s.State == Failing || s.State == Compensating || s.Attention != "" {
			return false
		}
		for _, t := range s.Steps {
			wasHeldBack := delayed.open[t] && (t.Asleep || t.State == Waiting)
			if !t.State.Terminal() && !wasHeldBack {
				return false
			}
		}
	}
	return slices.ContainsFunc(a.Sagas, (*Saga).HasSleepingStep)
}

// clearDoubtBehind ends the doubt of the calls that run after t, which has just fallen asleep. Its
// condition is true, so it was not skipped in a lost period either.
func (s *Saga) clearDoubtBehind(t *Step) {
	if t.InDoubt() || t.SentByOperator {
		return
	}
	for _, later := range s.Steps {
		if later.awaitsTurnInDoubt() && s.isBlockedBy(later, t) {
			s.markNeverSent(later)
		}
	}
}

// mayHaveResent reports whether the step's response predates a period of lost data, in which an
// operator may have retried it.
func (s *Saga) mayHaveResent(t *Step) bool { return s.LostUntil != 0 && t.SentUntil <= s.LostUntil }
