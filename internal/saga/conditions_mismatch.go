package saga

import "slices"

// New conditions are written for the destinations that an event has today. An order that has other
// ones must not follow them. It would be paid at no provider if it lacks the one that was added, and
// at two if it still has the one that was removed.
//
// The choice of the new conditions is refused while such an order waits. But an event from before
// the deployment may be read only after the choice. Its step parks with ReasonOtherDestinations, and
// follows the old conditions if an operator retries it.

// Mismatch is how an aggregate's destinations differ from those that its events would have today.
// It ignores notices.
type Mismatch struct {
	// Lacking lists the destinations at which an event has no step.
	Lacking []string `json:"lacking,omitempty"`
	// Dropped lists those that no longer receive an event, but have made its call or still may.
	Dropped []string `json:"dropped,omitempty"`
}

// IsZero reports whether the aggregate has the destinations of today.
func (m Mismatch) IsZero() bool { return len(m.Lacking) == 0 && len(m.Dropped) == 0 }

// Mismatch compares the loaded sagas that are running or completed with Policy.Subscribers.
func (a *Aggregate) Mismatch() Mismatch {
	var m Mismatch
	for _, s := range forward(a.Sagas) {
		current := a.Policy.Subscribers[s.EventType]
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

// keepingOldConditions returns h as if every choice had been for the old conditions.
func (h ConditionHistory) keepingOldConditions() ConditionHistory {
	h.Versions = slices.Clone(h.Versions)
	for i, v := range h.Versions {
		if v.Choice == NewConditions {
			h.Versions[i].Choice = OldConditions
		}
	}
	return h
}

// mustNotFollowNewConditions reports whether a choice of new conditions would reverse the verdict of
// a step, although its aggregate has other destinations than those conditions were written for.
func (a *Aggregate) mustNotFollowNewConditions(h ConditionHistory) bool {
	chosen, _ := chosenVerdict(h.Versions)
	old, _ := chosenVerdict(h.keepingOldConditions().Versions)
	return chosen != old && !h.hasOnlyNotices() && !a.Mismatch().IsZero()
}

// CallsAmong returns those of the named destinations at which the aggregate has a required call that
// has been made, or still may be.
func (a *Aggregate) CallsAmong(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return !slices.ContainsFunc(forward(a.Sagas), func(s *Saga) bool {
			t := s.Step(name, Do)
			return t != nil && t.isRequired() && s.hasMadeOrWillMake(t)
		})
	})
}
