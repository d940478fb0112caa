package saga

import (
	"errors"
	"slices"
)

// A pivot is a call after which the order only moves forward, such as the capture of a payment.
// With Rules.PivotEvent too, its event is already the point of no return for a cancel, whatever
// becomes of the call. For example, a parcel has left even if its capture is rejected.
//
// A pivot is sent only once no earlier event can be rejected any more, because that would undo what
// it builds on; see followsStep. Once it has succeeded, only an operator's Compensate can undo it.
// The exception is a pending pivot that succeeds after its timeout has started compensation.
//
// Until it has succeeded, a pivot protects nothing against a rejection. An outage of its
// destination therefore does not keep a failed saga open.
//
// A cancel gets one decision for each lifecycle; see decideCancel. That decision needs the sagas of
// all earlier events, so the caller ingests them before the cancel. The first row that matches
// applies:
//
//	The lifecycle has                                The cancel
//	a pivot event, or a pivot that has succeeded     is ignored with Policy.KeepAfterPivot, or else asks an operator
//	a pivot in flight, in doubt or pending           waits for its result
//	an unsent pivot with no delay, in an event       waits until it has been sent and has a result
//	between the create and the cancel
//	no pivot, or any other unsent one                undoes the lifecycle, and the pivot is never sent
//
// The order's other calls continue while a cancel waits for a pivot or for an operator. The
// exception is a pivot that lost history has put in doubt, which stops new calls.
//
// A cancel that was written in time, but is read only after a delayed pivot has been sent, asks an
// operator if its time is known; see [Aggregate.CompareCancelTime].
//
// A rejection or a timeout parks its step if compensation would undo a pivot; see reject. The saga
// stays RUNNING until an operator retries the step, completes it manually, gives it up or
// compensates the saga.
//
// A pivot that is added to the files also protects the orders that are already past it, because
// their parcels have left just the same. See [Rules.IsPivot] and [Policy.IsPivotEvent].

// IsPivot reports whether a call with these rules is a pivot, by its own version or by the latest
// one. Only its own version decides what the call waits for.
func (r *Rules) IsPivot() bool { return r.Pivot || r.PivotInLatest }

func (t *Step) isPivot() bool { return t.Dir == Do && t.Rules.IsPivot() }

// pastPivot reports whether a pivot of the saga has succeeded. One that is being resent keeps its
// Seq.
func (s *Saga) pastPivot() bool {
	return slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.isPivot() && t.Seq != 0 })
}

// IsPivotEvent reports whether the event of s is a point of no return, by the versions of its steps
// or by the latest files. The state of the saga and its steps does not matter: a parcel has left even
// if its capture was skipped or rejected.
func (p Policy) IsPivotEvent(s *Saga) bool {
	if s.Kind == Change && slices.Contains(p.PivotEvents, s.EventType) {
		return true
	}
	return s.Kind != Repeat && slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.isPivot() && t.Rules.PivotEvent })
}

// isLifecyclePastPivot reports whether a pivot protects the lifecycle of s. A cancel that is
// applied late, such as from a dead letter, may find one in an event that it does not cover.
func (a *Aggregate) isLifecyclePastPivot(s *Saga) bool {
	scope := slices.Clone(a.cancelScopeOf(s))

	// An extra create belongs to the create that stands, even if it sorts first. For example,
	// version 2 overtakes version 1 and runs. If an operator then sends version 1 too, its pivots
	// count.
	for _, extra := range a.sagasOfKind(ExtraCreate) {
		if a.createOf(extra) == nil && !extra.OutlivesCreate {
			scope = append(scope, extra)
		}
	}
	return slices.ContainsFunc(scope, a.Policy.IsPivotEvent) || slices.ContainsFunc(forward(scope), (*Saga).pastPivot)
}

// meetsPivot reports whether a pivot has a say in the cancel of the covered sagas.
func (a *Aggregate) meetsPivot(env Env, covered []*Saga) bool {
	if len(covered) == 0 {
		return false
	}

	// A pivot that precedes the cancel counts if it has succeeded, may have, or is still going to
	// be sent.
	for _, s := range covered {
		if s.pastPivot() || s.hasPivotInDoubt() {
			return true
		}
	}
	if a.hasDuePivot(covered, env.Now) || a.hasTimedOutPivot() {
		return true
	}

	// The pivot of an event that follows the cancel counts only if it was sent before the cancel
	// arrived. A restore may put it in doubt without that, so it must have been claimed.
	wasSent := func(t *Step) bool { return t.isPivot() && t.mayTakeEffect() && t.Epoch > 0 }
	for _, s := range forward(a.cancelScopeOf(covered[len(covered)-1])) {
		if s.pastPivot() || slices.ContainsFunc(s.Steps, wasSent) {
			return true
		}
	}
	return false
}

// hasDuePivot reports whether one of the sagas has an unfinished pivot that a cancel does not stop.
// An event after the create reports something that has happened, such as a shipment, so even its
// unsent pivot counts. Otherwise the speed of a consumer would decide. A pivot does not count while
// a delay keeps it from being sent.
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

// hasTimedOutPivot reports whether a pivot that precedes the cancel has timed out, and has yet to
// be rejected or undone.
func (a *Aggregate) hasTimedOutPivot() bool {
	return slices.ContainsFunc(a.Sagas, func(s *Saga) bool {
		return s.TimedOut && s.State.BeingCompensated() && s.precedesCancel(a.CancelLimit) && (s.pastPivot() || s.hasPivotInDoubt())
	})
}

// hasPivotInDoubt reports whether a pivot of the saga is in flight, in doubt or pending.
func (s *Saga) hasPivotInDoubt() bool {
	return slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.isPivot() && t.mayTakeEffect() })
}

// hasRunPivot reports whether a pivot of the saga has been attempted or has finished.
func (s *Saga) hasRunPivot() bool {
	return slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.isPivot() && (t.Epoch > 0 || t.State.Terminal()) })
}

// beforePivotEvent returns the sagas that precede the first pivot event, or all of them if there is
// none.
func (a *Aggregate) beforePivotEvent(sagas []*Saga) []*Saga {
	first := slices.IndexFunc(sagas, a.Policy.IsPivotEvent)
	if first < 0 {
		return sagas
	}
	return sagas[:first]
}

// keepOrAsk applies the policy for a cancel that follows a pivot. It records the decision on s, the
// first saga of the lifecycle. A decision that an operator is already asked for stays theirs.
func (a *Aggregate) keepOrAsk(env Env, s *Saga) {
	// Another saga was the first one when the cancel was read, if the create has arrived since.
	s.CanceledBeforePivotDue = slices.ContainsFunc(a.cancelScopeOf(s), func(x *Saga) bool { return x.CanceledBeforePivotDue })

	// The policy is meant for cancels that are written too late. An operator is asked about a
	// timely one, but not again if the service repeats it.
	needsOperator := s.CanceledBeforePivotDue && s.PivotCancelLimit == 0

	s.PivotCancelLimit = a.CancelLimit
	s.PivotCancelByOperator = false
	if a.Policy.KeepAfterPivot && s.PendingDecision == "" && !needsOperator {
		a.emitKept(env, s)
		return
	}
	s.PendingDecision = a.CancelReason
}

// holdsDecision reports whether the latest cancel was kept, or left to an operator, at saga s.
func (a *Aggregate) holdsDecision(s *Saga) bool { return s.PivotCancelLimit >= a.CancelLimit }

// isKeptDespiteCancel reports whether the latest cancel has been decided for the lifecycle of a
// create, and undoes nothing. A later event holds that decision if it has overtaken the create.
func (a *Aggregate) isKeptDespiteCancel(create *Saga) bool {
	sagas := forward(a.cancelScopeOf(create))
	awaitsOperator := func(s *Saga) bool { return s.PendingDecision != "" }
	return slices.ContainsFunc(sagas, a.holdsDecision) && !slices.ContainsFunc(sagas, awaitsOperator)
}

// ErrNoPendingDecision is returned by Keep for a saga without a pending decision.
var ErrNoPendingDecision = errors.New("no cancel is waiting for a decision")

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

// Kept reports whether a cancel of the saga's lifecycle followed a pivot and was not applied. It is
// true only for the first saga of the lifecycle.
func (s *Saga) Kept() bool {
	wasCanceled := s.PivotCancelLimit != 0 || s.PivotCancelByOperator
	return s.isForward() && wasCanceled && s.PendingDecision == ""
}

// applyPendingCancel compensates the sagas that the pending decision of s is about. The operator
// has decided against the pivots, so that includes those which have run since the cancel.
func (a *Aggregate) applyPendingCancel(env Env, s *Saga, reason string) {
	c := cancel{limit: s.PivotCancelLimit, byOperator: s.PivotCancelByOperator, reason: reason}
	covered := forward(a.cancelScopeOf(s))
	if !c.byOperator {
		covered = slices.DeleteFunc(covered, func(x *Saga) bool { return !x.precedesCancel(c.limit) && !x.hasRunPivot() })
	}
	a.cancelAll(env, slices.Concat(covered, a.dependentsOf(covered)), c)
}
