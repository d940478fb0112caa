package bulk

import (
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// withConsequences adds the consequences of a transition to its planned steps. A consequence replaces the entry that
// only says that its call is made or skipped.
func withConsequences(steps []PlannedStep, consequences []saga.Consequence) []PlannedStep {
	for _, c := range consequences {
		step := describeConsequence(c)
		i := slices.IndexFunc(steps, func(s PlannedStep) bool {
			sameStep := s.call() == step.call() && s.Direction == step.Direction
			return sameStep && (s.Effect == Call || s.Effect == step.Effect)
		})
		if i >= 0 {
			steps[i] = step
		} else {
			steps = append(steps, step)
		}
	}
	return steps
}

func describeConsequence(c saga.Consequence) PlannedStep {
	missing := "the create that it builds on has been undone"
	if c.Dependency != "" {
		missing = "it depends on " + c.Dependency + ", which is given up"
	}
	step := newPlannedStep(c.Saga, c.Dest, saga.Do, Call)
	switch c.Kind {
	case saga.CallGivenUp:
		step.Effect = Record
		step.Reason = "the call is given up, so its event ends as partly completed"
	case saga.CallSentAnyway:
		step.Reason = "it is sent anyway, although " + missing
		if c.Dependency == "" {
			step.Reason += "; if it is a refund, first check that no undo has paid it already"
		}
	case saga.CallParks:
		step.Effect = Manual
		step.Reason = "it will need action, because " + missing
	case saga.AttemptParks:
		step.Effect = Manual
		step.Reason = "the later attempt is not sent, and will need action, because it could take effect a second time"
	case saga.CallMayBeOwed:
		step.Effect = Manual
		step.Reason = "the call is not sent, but it may still be owed and will need action"
	case saga.CallReleased:
		step.Reason = "it stops waiting, and is sent in its turn"
	case saga.CallDropped:
		step.Effect = Record
		step.Reason = "the call is never made, because its event is undone"
	}
	return step
}
