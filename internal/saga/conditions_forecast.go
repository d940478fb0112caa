package saga

import "slices"

// The choice between the old and the new conditions is final, and also decides calls whose turn has
// yet to come. An operator therefore sees a forecast of both choices first.
//
// The new conditions are written for the destinations that an event has today. An order that has
// other ones must not follow them. It would be paid at no provider if it lacks the one that was
// added, and at two if it still has the one that was removed.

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

// Forecast returns what [Aggregate.FollowConditions] would do with the step at dest.
func (h ConditionHistory) Forecast(dest string) CallForecast {
	own := h.versionsOf(dest)
	versions := h.Versions
	if h.hasOnlyNotices() {
		versions = own[len(own)-1:]
	}
	for i, v := range versions {
		isDeclined := i > 0 && v.Choice == OldConditions
		if v.Verdict == VerdictUnknown && !isDeclined {
			return ForecastUnknown
		}
	}

	verdict, unanswered := chosenVerdict(versions)
	if unanswered != nil {
		return ForecastPark
	}
	for _, v := range slices.Backward(own) {
		switch {
		case v.Verdict != verdict:
		case verdict == VerdictCall:
			return ForecastSend
		case v.Rules.Conditional:
			return ForecastSkip
		default:
			return ForecastReject
		}
	}
	if verdict == VerdictNoCall {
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

// Mismatch is how an aggregate's destinations differ from those that its events would have today.
// It ignores notices. Only the zero Mismatch allows [NewConditions].
type Mismatch struct {
	// Lacking lists the destinations at which an event has no step.
	Lacking []string `json:"lacking,omitempty"`
	// Dropped lists those that no longer receive an event, but have made its call or still may.
	Dropped []string `json:"dropped,omitempty"`
}

// IsZero reports whether the aggregate has the destinations of today.
func (m Mismatch) IsZero() bool { return len(m.Lacking) == 0 && len(m.Dropped) == 0 }

// MismatchWith compares the aggregate's running and completed sagas with today's destinations.
// subscribers returns those that receive an event type, other than for notices. All sagas must be
// loaded.
func (a *Aggregate) MismatchWith(subscribers func(eventType string) []string) Mismatch {
	var m Mismatch
	for _, s := range forward(a.Sagas) {
		current := subscribers(s.EventType)
		for _, name := range current {
			if !slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.isNamed(name) }) {
				m.Lacking = append(m.Lacking, name)
			}
		}
		for _, t := range s.Steps {
			if t.isRequired() && s.hasMadeOrWillMake(t) && !slices.ContainsFunc(current, t.isNamed) {
				m.Dropped = append(m.Dropped, t.Dest)
			}
		}
	}
	slices.Sort(m.Lacking)
	slices.Sort(m.Dropped)
	return Mismatch{Lacking: slices.Compact(m.Lacking), Dropped: slices.Compact(m.Dropped)}
}
