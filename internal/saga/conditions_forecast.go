package saga

import "slices"

// The choice between the old and the new conditions is final, and also decides calls whose turn has
// yet to come. An operator therefore sees a forecast of both choices first.

// CallForecast is what becomes of an unfinished call when its turn comes.
type CallForecast string

// Forecasts.
const (
	ForecastSend   CallForecast = "send"
	ForecastSkip   CallForecast = "skip"
	ForecastReject CallForecast = "reject" // no route matches, and the file takes that for a rejection
	ForecastPark   CallForecast = "park"
	// ForecastUnknown means that a condition cannot be tested yet, usually because it reads a call
	// that has not ended.
	ForecastUnknown CallForecast = "unknown"
)

// AwaitsConditions reports whether conditions may yet decide if do step t of s makes its call. That
// is so even during an attempt, which may turn out to have had no effect.
func (s *Saga) AwaitsConditions(t *Step) bool {
	return s.isForward() && t.Dir == Do && !t.State.Terminal() && !t.HasPriorSuccess()
}

// Forecast returns what [Aggregate.FollowConditions] would do with a step if its turn came now, and
// no earlier request had had an effect. It changes nothing.
func (a *Aggregate) Forecast(env Env, id ID, dest string, h ConditionHistory) CallForecast {
	isDeclinedAndUnknown := func(v TestedVersion) bool { return v.Choice == OldConditions && v.Verdict == VerdictUnknown }
	h.Versions = slices.Concat(h.Versions[:1], slices.DeleteFunc(slices.Clone(h.Versions[1:]), isDeclinedAndUnknown))
	if slices.ContainsFunc(h.Versions, func(v TestedVersion) bool { return v.Verdict == VerdictUnknown }) {
		return ForecastUnknown
	}

	next := a.Clone()
	s, t := next.findStep(id, dest, Do)
	t.clearDoubt()
	t.restart(env)
	mayClaim := next.FollowConditions(env, id, dest, h)
	if mayClaim {
		own := h.versionsOf(dest)
		i := slices.IndexFunc(own, func(v TestedVersion) bool { return v.Version == t.SpecVersion })
		if i < 0 { // it stays with a version that no longer receives the event
			return ForecastUnknown
		}
		pinned := own[i]
		switch {
		case pinned.Verdict == VerdictCall:
			return ForecastSend
		case !pinned.Rules.Conditional:
			return ForecastReject
		}
		next.handleFalseCondition(s, t, "")
	}
	if t.State == Skipped {
		return ForecastSkip
	}
	return ForecastPark
}

// Follows reports whether do step t of s comes after the step earlier, which belongs to saga e.
func (s *Saga) Follows(t *Step, e *Saga, earlier *Step) bool {
	if s == e {
		return s.runsAfter(t, earlier)
	}
	waits := func(own *Step) bool { return (own == t || s.runsAfter(t, own)) && s.followsStep(own, earlier) }
	return before(e, s) && slices.ContainsFunc(s.Steps, waits)
}
