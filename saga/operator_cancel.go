package saga

import "errors"

// OperatorCancel is the CancelVersion and PendingCancelVersion of an operator's cancel, which has no
// event and therefore no version.
const OperatorCancel = -1

// ErrNotCreate is returned by CancelByOperator for a saga that a create event did not start.
var ErrNotCreate = errors.New("saga was not started by a create event")

// CancelByOperator cancels a create saga and the sagas that follow it, up to the next create. Those
// past their pivot are deferred to an operator's decision. Once the create saga is being
// compensated, events consumed later do not run, as after a rejected create. CancelByOperator may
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
	for _, s := range append([]*Saga{create}, a.following(create)...) {
		switch {
		case !a.pastPivot(s):
			a.failByOperator(env, s, reason)
		case s.PendingDecision == "":
			s.PendingDecision, s.PendingCancelVersion = reason, OperatorCancel
		}
	}
	a.advance(env)
	return nil
}

// following returns the sagas after create, up to the next create.
func (a *Aggregate) following(create *Saga) (out []*Saga) {
	for _, s := range a.Sagas {
		if !before(create, s) {
			continue
		}
		if s.Kind == Create {
			break
		}
		out = append(out, s)
	}
	return out
}

func (a *Aggregate) failByOperator(env Env, s *Saga, reason string) {
	if s.isForward() {
		s.CancelVersion = OperatorCancel
		a.startFailing(env, s, Step{}, 0, reason)
	}
}

// extendOperatorCancel applies an operator's cancel of create to the sagas that started while it was
// deferred, or that a recovery ingested before it restored the cancel. A decision that an operator
// has already made stands.
func (a *Aggregate) extendOperatorCancel(env Env, create *Saga) {
	if create.Kind != Create || create.CancelVersion != OperatorCancel {
		return
	}
	for _, s := range a.following(create) {
		switch {
		case !a.pastPivot(s):
			a.failByOperator(env, s, create.Reason)
		case s.PendingDecision == "" && s.PendingCancelVersion == 0:
			s.PendingDecision, s.PendingCancelVersion = create.Reason, OperatorCancel
		}
	}
}
