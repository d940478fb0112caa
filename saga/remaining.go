package saga

// PartiallyCompensated is the name under which a compensated saga is reported if an effect remains.
// The state machine treats it as Compensated.
const PartiallyCompensated = "PARTIALLY_COMPENSATED"

// Report returns the state's name for services and operators.
func (s State) Report(effectRemains bool) string {
	if s == Compensated && effectRemains {
		return PartiallyCompensated
	}
	return s.String()
}

// ReportedState returns the name of the saga's state for services and operators.
func (s *Saga) ReportedState() string { return s.State.Report(len(s.RemainingEffects()) > 0) }

// RemainingEffects returns the destinations of the steps whose effect remains.
func (s *Saga) RemainingEffects() []string {
	var names []string
	for _, t := range s.Steps {
		if t.EffectRemains() {
			names = append(names, t.Dest)
		}
	}
	return names
}

// EffectRemains reports whether an operator skipped the step and thereby left an effect that Ebb
// will not undo. For a do step, that effect is possible but not certain. The mark is removed by a
// late success, or when an operator resolves the step after all.
func (t *Step) EffectRemains() bool { return t.Code == ReasonEffectRemains }

// EffectCertain is the CodeArg of a skipped undo that is known not to have taken effect.
const EffectCertain = "certain"

// skipLeavesEffect reports whether skipping the unfinished step t leaves an effect. A destination
// with `undo: none` never does, and neither does the undo of a Redo, whose step is meant to stay.
func (s *Saga) skipLeavesEffect(t *Step) bool {
	if t.Dir == Undo {
		return !s.isForward()
	}
	return (t.InDoubt() || t.Conflict == ConflictOpen) && !t.Rules.UndoNone
}

// republish publishes the outcome of a finished saga again, after its remaining effects have
// changed.
func (a *Aggregate) republish(env Env, s *Saga) {
	switch s.State {
	case Completed:
		a.emitSaga(env, SagaCompleted, s)
	case Compensated:
		a.emitSaga(env, SagaCompensated, s)
	}
}
