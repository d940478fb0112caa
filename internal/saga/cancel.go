package saga

import (
	"math"
	"slices"
)

// CancelLimit returns the lowest version that a cancel event with the given version does not cover.
// A cancel comes last among the events of its version, so it covers them too.
func CancelLimit(eventVersion int64) int64 { return min(eventVersion, math.MaxInt64-1) + 1 }

// isCancelWithLimit reports whether s is the saga of the cancel event that has the given limit.
func (s *Saga) isCancelWithLimit(limit int64) bool {
	return s.Kind == Canceling && CancelLimit(s.Version) == limit
}

// precedesCancel reports whether s comes before the cancel that has the given limit.
func (s *Saga) precedesCancel(limit int64) bool {
	return s.Version < limit && !s.isCancelWithLimit(limit)
}

// Cancel cancels every event of the aggregate with a version below limit, including those that have
// not been consumed yet. Pass the [CancelLimit] of the cancel event, or the version of the first
// create that it spares. Cancel is idempotent.
//
// The cancel gets one decision for each lifecycle. If a pivot has succeeded, or the lifecycle has a
// pivot event, the decision is Policy.KeepAfterPivot or an operator's. If a pivot may still
// succeed, the cancel waits, but never for a delay. Otherwise it compensates. Until then it stops
// no step.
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

// HasUndecidedCancel reports whether a cancel may be waiting for a pivot. Any transition may then
// decide it, so all sagas must be loaded.
func (a *Aggregate) HasUndecidedCancel() bool { return len(a.undecided()) > 0 || a.hasTimedOutPivot() }

// UndecidedSagas returns the sagas whose cancel waits for the result of a pivot.
func (a *Aggregate) UndecidedSagas() []*Saga { return slices.Concat(a.undecided()...) }

// undecided returns the sagas that the latest cancel covers, for each cancel scope that has no
// decision.
func (a *Aggregate) undecided() [][]*Saga {
	if a.CancelLimit == 0 {
		return nil
	}
	var out [][]*Saga
	for _, scope := range a.cancelScopes() {
		covered := a.coveredBy(scope, a.CancelLimit)
		if len(covered) > 0 && !slices.ContainsFunc(covered, a.holdsDecision) {
			out = append(out, covered)
		}
	}
	return out
}

// coveredBy returns the running and completed sagas that a cancel with the given limit applies to.
// It spares those that are meant to follow an earlier cancel, so that canceling twice does not undo
// a cancellation fee. It also spares a pivot event that arrived after this cancel had undone its
// create, because nothing is left to keep, and an event that has been left with an owed call.
//
// sagas must be one or more whole lifecycles.
func (a *Aggregate) coveredBy(sagas []*Saga, limit int64) []*Saga {
	var covered []*Saga
	for s, create := range forwardWithCreates(sagas) {
		missedDecision := s.OutlivesCreate && create != nil && create.CancelLimit == limit
		if s.precedesCancel(limit) && !s.isMeantToFollowCancelOf(create) && !missedDecision && !s.owesDespiteCancel() {
			covered = append(covered, s)
		}
	}
	return covered
}

// decideCancel applies the latest cancel to the lifecycles whose pivots allow a decision.
func (a *Aggregate) decideCancel(env Env) (changed bool) {
	for _, covered := range a.undecided() {
		first := covered[0]

		// It is too late: for example, the payment has been captured.
		if a.isLifecyclePastPivot(first) {
			if !first.hasPendingOperatorCancel() { // otherwise the decision on that one answers both
				a.keepOrAsk(env, first)
				changed = true
			}
			continue
		}

		// It may be too late, so the cancel waits for the pivot's result. A pivot in doubt counts
		// in any lifecycle, because after a restore the create that precedes it may yet prove to be
		// an extra one.
		allCovered := a.coveredBy(a.Sagas, a.CancelLimit)
		if a.meetsPivot(env, covered) || slices.ContainsFunc(allCovered, (*Saga).hasPivotInDoubt) {
			continue
		}

		if first.hasPendingOperatorCancel() { // later events were free to run while the pivot stood
			covered = append(covered, a.dependentsOf(covered)...)
		}
		a.cancelAll(env, covered, cancel{limit: a.CancelLimit, reason: a.CancelReason})
		changed = true
	}
	return changed
}

// A cancel is a request to undo a lifecycle, from the service or from an operator.
type cancel struct {
	// limit is the [CancelLimit] of the service's cancel. An operator's has no event, and therefore
	// none.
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

// hasCancel reports whether a cancel has compensated the saga, whether the service's or an
// operator's.
func (s *Saga) hasCancel() bool { return s.CancelLimit != 0 || s.CanceledByOperator }
