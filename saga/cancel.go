package saga

import "errors"

// ErrNoPendingDecision is returned by Keep for a saga without a pending decision.
var ErrNoPendingDecision = errors.New("saga has no pending compensation decision")

// pastPivot reports whether a pivot step of the saga has succeeded, so that only an operator can
// compensate it. A pivot that succeeds while its saga is being compensated is undone like any other
// step.
func (a *Aggregate) pastPivot(s *Saga) bool {
	if !s.isForward() {
		return false
	}
	for _, t := range s.Steps {
		if t.Dir == Do && t.Seq != 0 && t.Rules.Pivot { // succeeded, or being resent
			return true
		}
	}
	return false
}

// deferToOperator defers compensation to an operator's decision. It ignores a cancel that has
// already been deferred.
func (s *Saga) deferToOperator(cancel int64, reason string) {
	if cancel != 0 && cancel <= s.PendingCancelVersion {
		return
	}
	s.PendingDecision = reason
	s.PendingCancelVersion = max(s.PendingCancelVersion, cancel)
}

// Keep records the decision not to compensate a saga that is past its pivot. If a cancel was
// pending, it emits SagaKept, followed by another SagaCompleted if the saga is completed.
func (a *Aggregate) Keep(env Env, id ID) error {
	s := a.Find(id)
	switch {
	case s == nil:
		return ErrNoStep
	case s.PendingDecision == "":
		return ErrNoPendingDecision
	}
	s.PendingDecision = ""
	if s.PendingCancelVersion != 0 {
		a.emitSaga(SagaKept, s)
		if s.State == Completed {
			a.emitSaga(SagaCompleted, s)
		}
	}
	a.advance(env)
	return nil
}
