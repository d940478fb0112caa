package saga

// Names under which a finished saga is reported if an operator has given up on one of its steps. The state machine
// treats them as Completed and Compensated.
const (
	PartiallyCompleted   = "PARTIALLY_COMPLETED"   // a required call is missing
	PartiallyCompensated = "PARTIALLY_COMPENSATED" // an effect remains
)

// Report returns the state's name for services and operators.
func (s State) Report(lacksCall, effectRemains bool) string {
	switch {
	case s == Completed && lacksCall:
		return PartiallyCompleted
	case s == Compensated && effectRemains:
		return PartiallyCompensated
	}
	return s.String()
}

// ReportedState returns the name of the saga's state for services and operators.
func (s *Saga) ReportedState() string {
	return s.State.Report(s.LacksCall(), len(s.RemainingEffects()) > 0)
}

// RemainingEffects returns the destinations of the steps whose effect remains.
func (s *Saga) RemainingEffects() []string {
	var names []string
	for _, t := range s.Steps {
		if t.EffectRemains {
			names = append(names, t.Dest)
		}
	}
	return names
}

// clearRemainingEffect records that a skipped do step had no effect. If it was given up, it still is.
func (t *Step) clearRemainingEffect() {
	wasGivenUp := t.GivenUp
	t.finish(Skipped, "an operator confirmed that it had no effect")
	t.GivenUp = wasGivenUp
}

// republish publishes the outcome of a finished saga again, after its given-up calls or remaining
// effects have changed.
func (a *Aggregate) republish(env Env, s *Saga) {
	switch s.State {
	case Completed:
		a.emitSaga(env, SagaCompleted, s)
	case Compensated:
		a.emitSaga(env, SagaCompensated, s)
	}
}
