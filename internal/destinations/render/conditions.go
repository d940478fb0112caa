package render

import (
	"fmt"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/saga"
)

// TestConditions reports whether [Do] would choose a route, without rendering its request. The verdict is unknown if Do would
// park the step instead.
func TestConditions(s *config.Spec, in Input) saga.Verdict {
	if s.Routes[0].When == nil {
		return saga.VerdictCall
	}
	t := &turn{lock: &requestWork}
	defer t.end()
	r := Scope{Destination: s.Name, Input: in}.renderer(t)
	if r.eventNode() == nil {
		return saga.VerdictUnknown
	}
	route, err := r.matchRoute(s)
	switch {
	case err != nil:
		return saga.VerdictUnknown
	case route >= 0:
		return saga.VerdictCall
	case !s.Single && s.Otherwise == saga.OutcomeParked:
		return saga.VerdictUnknown
	}
	return saga.VerdictNoCall
}

// matchRoute returns the index of the first route whose condition is true, or -1.
func (r *renderer) matchRoute(s *config.Spec) (int, error) {
	for i, route := range s.Routes {
		if route.When == nil {
			return i, nil
		}
		matches, err := r.Test(route.When)
		if err != nil {
			r.untested = route.When
			return -1, within(conditionKey(s, i), err)
		}
		if matches {
			return i, nil
		}
	}
	return -1, nil
}

// conditionKey returns the key that holds a route's condition.
func conditionKey(s *config.Spec, route int) string {
	if s.Single {
		return "when"
	}
	return fmt.Sprintf("routes[%d].when", route)
}
