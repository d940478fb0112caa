package saga

import "errors"

// OperatorCancel is the CancelVersion and PendingCancelVersion of an operator's cancel, which has no
// event and therefore no version.
const OperatorCancel = -1

// ErrNotCreate is returned by CancelByOperator for a saga that a create event did not start.
var ErrNotCreate = errors.New("saga was not started by a create event")

// CancelByOperator compensates a create saga and the sagas that follow it, up to the next create.
// Events consumed later do not run, as after a rejected create. If the create saga is past its pivot,
// all of this waits for an operator's decision. CancelByOperator may return ErrNoStep, ErrNotCreate
// or ErrAlreadyCompensated.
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
	a.cancelOneByOperator(env, create, reason)
	a.extendOperatorCancel(env, create)
	a.advance(env)
	return nil
}

func (a *Aggregate) cancelOneByOperator(env Env, s *Saga, reason string) {
	switch {
	case !s.isForward():
	case !a.pastPivot(s):
		s.CancelVersion = OperatorCancel
		a.startFailing(env, s, Step{}, 0, reason)
	case s.PendingDecision == "":
		s.PendingDecision = reason
		s.PendingCancelVersion = OperatorCancel
	}
}

// extendOperatorCancel cancels the sagas between a create that an operator canceled and the next
// create. It is idempotent, and leaves a saga that an operator has since kept.
func (a *Aggregate) extendOperatorCancel(env Env, create *Saga) {
	if create.Kind != Create || create.CancelVersion != OperatorCancel {
		return
	}
	for _, s := range a.Sagas {
		switch {
		case !before(create, s):
		case s.Kind == Create:
			return
		case s.PendingCancelVersion != OperatorCancel:
			a.cancelOneByOperator(env, s, create.Reason)
		}
	}
}

// AwaitsCompensation reports whether the saga's service or one of its destinations has given cause
// to compensate it, and Ebb has left the decision to an operator. Compensating any other saga is an
// operator's cancel.
func (s *Saga) AwaitsCompensation() bool {
	if s.PendingDecision != "" && s.PendingCancelVersion != OperatorCancel {
		return true
	}
	return s.rejectedStep() != nil
}
