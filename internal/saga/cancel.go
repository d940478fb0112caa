package saga

import (
	"errors"
	"math"
	"slices"
)

// ErrNoPendingDecision is returned by Keep for a saga without a pending decision.
var ErrNoPendingDecision = errors.New("no cancel is waiting for a decision")

// CancelLimit returns the lowest version that a cancel event with the given version does not cover. A cancel comes
// last among the events of its version, so it covers them too.
func CancelLimit(eventVersion int64) int64 { return min(eventVersion, math.MaxInt64-1) + 1 }

// isCancelWithLimit reports whether s is the saga of the cancel event that has the given limit.
func (s *Saga) isCancelWithLimit(limit int64) bool {
	return s.Kind == Canceling && CancelLimit(s.Version) == limit
}

// precedesCancel reports whether s comes before the cancel that has the given limit.
func (s *Saga) precedesCancel(limit int64) bool {
	return s.Version < limit && !s.isCancelWithLimit(limit)
}

// Cancel cancels every event of the aggregate with a version below limit, including those that have not been
// consumed yet. Pass the [CancelLimit] of the cancel event, or the version of the first create that it
// spares. Cancel is idempotent.
//
// The cancel gets one decision for each lifecycle. If a pivot has succeeded, or the lifecycle has a pivot
// event, the decision is Policy.KeepAfterPivot or an operator's. If a pivot may still succeed, the cancel
// waits, but never for a delay. Otherwise it compensates. Until then it stops no step.
func (a *Aggregate) Cancel(env Env, limit int64, reason string) {
	if limit > a.CancelLimit && !env.Restoring {
		a.parkCreatesAwaitingCancel()
	}
	a.admitCancel(limit, reason)
	a.advance(env)
}

// admitCancel makes a cancel the aggregate's latest, unless it already has that one or a later one.
func (a *Aggregate) admitCancel(limit int64, reason string) {
	if limit <= a.CancelLimit {
		return
	}
	a.CancelLimit = limit
	a.CancelReason = reason
	a.blockBehindOvertakingCreate()
}

// HasUndecidedCancel reports whether a cancel may be waiting for a pivot. Any transition may then decide it, so
// all sagas must be loaded.
func (a *Aggregate) HasUndecidedCancel() bool { return len(a.undecided()) > 0 || a.hasTimedOutPivot() }

// UndecidedSagas returns the sagas whose cancel waits for the result of a pivot.
func (a *Aggregate) UndecidedSagas() []*Saga { return slices.Concat(a.undecided()...) }

// undecided returns the sagas that the latest cancel covers, for each cancel scope that has no decision.
func (a *Aggregate) undecided() [][]*Saga {
	if a.CancelLimit == 0 {
		return nil
	}
	var out [][]*Saga
	for _, scope := range a.cancelScopes() {
		covered := coveredBy(scope, a.CancelLimit)
		if len(covered) > 0 && !slices.ContainsFunc(covered, a.holdsDecision) {
			out = append(out, covered)
		}
	}
	return out
}

// holdsDecision reports whether the latest cancel was kept, or left to an operator, at saga s.
func (a *Aggregate) holdsDecision(s *Saga) bool { return s.PivotCancelLimit >= a.CancelLimit }

// coveredBy returns the running and completed sagas that a cancel with the given limit applies to. It spares
// those that are meant to follow an earlier cancel, so that canceling twice does not undo a cancellation fee. It also
// spares a pivot event that arrived after this cancel had undone its create, because nothing is left to keep.
//
// sagas must be one or more whole lifecycles.
func coveredBy(sagas []*Saga, limit int64) []*Saga {
	var covered []*Saga
	for s, create := range forwardWithCreates(sagas) {
		missedDecision := s.OutlivesCreate && create != nil && create.CancelLimit == limit
		if s.precedesCancel(limit) && !s.isMeantToFollowCancelOf(create) && !missedDecision {
			covered = append(covered, s)
		}
	}
	return covered
}

// decideCancel applies the latest cancel to the lifecycles whose pivots allow a decision.
func (a *Aggregate) decideCancel(env Env) bool {
	changed := false
	for _, covered := range a.undecided() {
		first := covered[0]
		past := a.isLifecyclePastPivot(first)
		switch {
		case past && first.hasPendingOperatorCancel(): // its decision also answers this cancel
		case past:
			a.keepOrAsk(env, first)
			changed = true
		case !a.awaitsPivot(env, covered):
			if first.hasPendingOperatorCancel() { // later events were free to run while the pivot stood
				covered = append(covered, a.dependentsOf(covered)...)
			}
			a.cancelAll(env, covered, cancel{limit: a.CancelLimit, reason: a.CancelReason})
			changed = true
		}
	}
	return changed
}

// isLifecyclePastPivot reports whether a pivot protects the lifecycle of s. A cancel that is applied late, such
// as from a dead letter, may find one in an event that it does not cover.
func (a *Aggregate) isLifecyclePastPivot(s *Saga) bool {
	scope := slices.Concat(a.earlyExtraCreates(), a.cancelScopeOf(s))
	return slices.ContainsFunc(scope, (*Saga).isPivotEvent) || slices.ContainsFunc(forward(scope), (*Saga).pastPivot)
}

// isPivotEvent reports whether the saga's event is a point of no return. The state of the saga and its steps does
// not matter: a parcel has left even if its capture was skipped or rejected.
func (s *Saga) isPivotEvent() bool {
	return s.Kind != Repeat && slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.isPivot() && t.Rules.PivotEvent })
}

// awaitsPivot reports whether the cancel of a lifecycle has to wait. A pivot that is in doubt counts in any
// lifecycle, because after a restore the create that precedes it may yet prove to be an extra one.
func (a *Aggregate) awaitsPivot(env Env, covered []*Saga) bool {
	all := coveredBy(a.Sagas, a.CancelLimit)
	return a.meetsPivot(env, covered) || slices.ContainsFunc(all, (*Saga).hasPivotInDoubt)
}

// meetsPivot reports whether a pivot has a say in the cancel of the covered sagas. That of a later event
// has one only if it was sent before the cancel arrived.
func (a *Aggregate) meetsPivot(env Env, covered []*Saga) bool {
	if len(covered) == 0 {
		return false
	}
	last := forward(a.cancelScopeOf(covered[len(covered)-1]))
	hasOpenPivot := slices.ContainsFunc(covered, (*Saga).mayBePastPivot) || a.hasDuePivot(covered, env.Now)
	return hasOpenPivot || slices.ContainsFunc(last, (*Saga).hasSentPivot) || a.hasTimedOutPivot()
}

// hasTimedOutPivot reports whether a pivot that precedes the cancel has timed out, and has yet to be
// rejected or undone.
func (a *Aggregate) hasTimedOutPivot() bool {
	return slices.ContainsFunc(a.Sagas, func(s *Saga) bool {
		return s.TimedOut && s.State.BeingCompensated() && s.precedesCancel(a.CancelLimit) && s.mayBePastPivot()
	})
}

// A cancel is a request to undo a lifecycle, from the service or from an operator.
type cancel struct {
	// limit is the [CancelLimit] of the service's cancel. An operator's has no event, and therefore none.
	limit      int64
	byOperator bool
	reason     string
}

// cancelAll requests compensation of running and completed sagas because of a cancel.
func (a *Aggregate) cancelAll(env Env, sagas []*Saga, c cancel) {
	for _, s := range sagas {
		s.CancelLimit = c.limit
		s.CanceledByOperator = c.byOperator
		a.startFailing(env, s, Step{}, 0, c.reason)
	}
}

// hasCancel reports whether a cancel has compensated the saga, whether the service's or an operator's.
func (s *Saga) hasCancel() bool { return s.CancelLimit != 0 || s.CanceledByOperator }

// pastPivot reports whether a pivot of the saga has succeeded. One that is being resent keeps its Seq.
func (s *Saga) pastPivot() bool {
	return slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.isPivot() && t.Seq != 0 })
}

// hasPivotInDoubt reports whether a pivot of the saga is in flight, in doubt or pending.
func (s *Saga) hasPivotInDoubt() bool {
	return slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.isPivot() && t.mayTakeEffect() })
}

// hasSentPivot is like mayBePastPivot, but ignores a pivot that is in doubt only because of a restore.
func (s *Saga) hasSentPivot() bool {
	return s.pastPivot() || slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.isPivot() && t.mayTakeEffect() && t.Epoch > 0 })
}

func (s *Saga) mayBePastPivot() bool { return s.pastPivot() || s.hasPivotInDoubt() }

// hasDuePivot reports whether one of the sagas has an unfinished pivot that a cancel does not stop. An event after the
// create reports something that has happened, such as a shipment, so even its unsent pivot counts. Otherwise
// the speed of a consumer would decide. A pivot does not count while a delay keeps it from being sent.
func (a *Aggregate) hasDuePivot(sagas []*Saga, now Instant) bool {
	var pivots []*Step
	for _, s := range sagas {
		for _, t := range s.Steps {
			if s.Kind != Create && t.isPivot() && !t.State.Terminal() && !t.hasLeftQueue() {
				pivots = append(pivots, t)
			}
		}
	}
	if len(pivots) == 0 {
		return false
	}
	pivots = slices.DeleteFunc(pivots, a.stepsDelayedAt(now).contains)
	// After an outage, a cancel that was written in time is read only once that time has passed.
	pivots = slices.DeleteFunc(pivots, a.stepsStillAsleep(now).contains)
	return len(pivots) > 0
}

func (t *Step) isPivot() bool { return t.Dir == Do && t.Rules.Pivot }

// keepOrAsk applies the policy for a cancel that follows a pivot. It records the decision on s, the
// first saga of the lifecycle. A decision that an operator is already asked for stays theirs.
func (a *Aggregate) keepOrAsk(env Env, s *Saga) {
	s.PivotCancelLimit = a.CancelLimit
	s.PivotCancelByOperator = false
	if a.Policy.KeepAfterPivot && s.PendingDecision == "" {
		a.emitKept(env, s)
		return
	}
	s.PendingDecision = a.CancelReason
}

// Keep records an operator's decision not to apply a cancel that follows a pivot.
func (a *Aggregate) Keep(env Env, id ID) error {
	s := a.Find(id)
	switch {
	case s == nil:
		return ErrNoStep
	case s.PendingDecision == "":
		return ErrNoPendingDecision
	}
	if s.hasPendingOperatorCancel() && s.precedesCancel(a.CancelLimit) && a.isLifecyclePastPivot(s) {
		s.PivotCancelLimit = a.CancelLimit
		s.PivotCancelByOperator = false
	}
	s.PendingDecision = ""
	a.emitKept(env, s)
	a.advance(env)
	return nil
}

// emitKept emits SagaKept, followed by another SagaCompleted if the saga is completed.
func (a *Aggregate) emitKept(env Env, s *Saga) {
	a.emitSaga(env, SagaKept, s)
	if s.State == Completed {
		a.emitSaga(env, SagaCompleted, s)
	}
}

// Kept reports whether a cancel of the saga's lifecycle followed a pivot and was not applied. It is true
// only for the first saga of the lifecycle.
func (s *Saga) Kept() bool {
	wasCanceled := s.PivotCancelLimit != 0 || s.PivotCancelByOperator
	return s.isForward() && wasCanceled && s.PendingDecision == ""
}

// applyPendingCancel compensates the sagas that the pending decision of s is about. The operator has decided against
// the pivots, so that includes those which have run since the cancel.
func (a *Aggregate) applyPendingCancel(env Env, s *Saga, reason string) {
	c := cancel{limit: s.PivotCancelLimit, byOperator: s.PivotCancelByOperator, reason: reason}
	covered := forward(a.cancelScopeOf(s))
	if !c.byOperator {
		covered = slices.DeleteFunc(covered, func(x *Saga) bool { return !x.precedesCancel(c.limit) && !x.hasRunPivot() })
	}
	a.cancelAll(env, slices.Concat(covered, a.dependentsOf(covered)), c)
}
