package saga

import (
	"cmp"
	"errors"
	"slices"
)

// OperatorCancel is the CancelLimit and PendingCancelLimit of an operator's cancel, which has no
// event and therefore no version.
const OperatorCancel = -1

// ErrNotCreate is returned by CancelByOperator for a saga that a create event did not start.
var ErrNotCreate = errors.New("the event is not a create event")

// CancelByOperator compensates the lifecycle of a create saga, together with any second attempt that
// waits for it, or the create that it waits for. Events consumed later do not run, and a pivot event
// among them parks, as after a rejected create. If the lifecycle already has a pivot event, or a pivot that
// has succeeded or has an unknown result, all of this waits for an operator's decision. CancelByOperator may
// return ErrNoStep, ErrNotCreate or ErrAlreadyCompensated.
func (a *Aggregate) CancelByOperator(env Env, id ID, reason string) error {
	create := a.Find(id)
	switch {
	case create == nil:
		return ErrNoStep
	case create.Kind != Create:
		return ErrNotCreate
	case !create.isForward():
		return ErrAlreadyCompensated
	}
	covered := forward(a.cancelScopeOf(create))
	if a.isLifecyclePastPivot(create) || slices.ContainsFunc(covered, (*Saga).hasPivotInDoubt) {
		first := covered[0]
		first.PendingDecision = cmp.Or(first.PendingDecision, reason)
		first.PendingCancelLimit = OperatorCancel // it covers more than any cancel event
	} else {
		a.cancelAll(env, covered, OperatorCancel, reason)
	}
	a.advance(env)
	return nil
}

func (s *Saga) hasPendingOperatorCancel() bool {
	return s.PendingDecision != "" && s.PendingCancelLimit == OperatorCancel
}

// passOnOperatorCancel moves the undecided operator's cancel of s, which is about to fail, to the second attempt
// that takes its place.
func (a *Aggregate) passOnOperatorCancel(s *Saga) {
	if !s.hasPendingOperatorCancel() {
		return
	}
	scope := a.cancelScopeOf(s)
	if i := slices.IndexFunc(scope, a.isSecondAttempt); i >= 0 {
		scope[i].PendingDecision = s.PendingDecision
		scope[i].PendingCancelLimit = OperatorCancel
	}
}

// AwaitsCompensation reports whether the saga's service or one of its destinations has given cause
// to compensate it, and Ebb has left the decision to an operator. Compensating any other saga is an
// operator's cancel.
func (s *Saga) AwaitsCompensation() bool {
	if s.PendingDecision != "" && !s.hasPendingOperatorCancel() {
		return true
	}
	mayBeOwed := func(t *Step) bool { return t.isParkedWithoutCreate() || t.Code == ReasonConditionFalse }
	return s.rejectedStep() != nil || slices.ContainsFunc(s.Steps, mayBeOwed)
}
