package saga

import (
	"cmp"
	"errors"
	"slices"
)

// ErrNotCreate is returned by CancelByOperator for a saga that a create event did not start.
var ErrNotCreate = errors.New("the event is not a create event")

// CancelByOperator compensates the lifecycle of a create saga, together with any second attempt
// that waits for it, or the create that it waits for. Events consumed later do not run, and a pivot
// event among them parks, as after a rejected create. If the lifecycle already has a pivot event,
// or a pivot that has succeeded or has an unknown result, all of this waits for an operator's
// decision. CancelByOperator may return ErrNoStep, ErrNotCreate or ErrAlreadyCompensated.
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
		first.askAboutOperatorCancel(cmp.Or(first.PendingDecision, reason))
	} else {
		a.cancelAll(env, covered, cancel{byOperator: true, reason: reason})
	}
	a.advance(env)
	return nil
}

// askAboutOperatorCancel makes s wait for the decision on an operator's cancel. That replaces the
// question about the service's cancel, because an operator's covers more than any cancel event.
func (s *Saga) askAboutOperatorCancel(reason string) {
	s.PendingDecision = reason
	s.PivotCancelLimit = 0
	s.PivotCancelByOperator = true
}

func (s *Saga) hasPendingOperatorCancel() bool {
	return s.PendingDecision != "" && s.PivotCancelByOperator
}

// withdrawOperatorCancel ends the question about an operator's cancel of s, which has become an
// extra create of an order that still stands. Otherwise, undoing s would undo that order too. The
// steps of s still wait for an operator.
func (s *Saga) withdrawOperatorCancel() {
	if s.hasPendingOperatorCancel() {
		s.PendingDecision = ""
		s.PivotCancelByOperator = false
	}
}

// passOnOperatorCancel moves the undecided operator's cancel of s, which is about to fail, to the
// second attempt that takes its place.
func (a *Aggregate) passOnOperatorCancel(s *Saga) {
	if !s.hasPendingOperatorCancel() {
		return
	}
	scope := a.cancelScopeOf(s)
	if i := slices.IndexFunc(scope, a.isSecondAttempt); i >= 0 {
		scope[i].askAboutOperatorCancel(s.PendingDecision)
	}
}

// AwaitsCompensation reports whether the saga's service, one of its destinations or an earlier
// attempt has given cause to compensate it, and Ebb has left the decision to an operator.
// Compensating any other saga is an operator's cancel.
func (s *Saga) AwaitsCompensation() bool {
	if s.PendingDecision != "" && !s.hasPendingOperatorCancel() {
		return true
	}
	mayBeOwed := func(t *Step) bool { return t.isParkedWithoutCreate() || t.Code == ReasonConditionFalse }
	followsPartialUndo := func(t *Step) bool { return t.Code == ReasonAfterPartialUndo }
	return s.rejectedStep() != nil || slices.ContainsFunc(s.Steps, mayBeOwed) || slices.ContainsFunc(s.Steps, followsPartialUndo)
}
