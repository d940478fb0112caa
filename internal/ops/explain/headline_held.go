package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// A headline that says what is still in effect must not say less than the destinations hold. The deciding saga knows only
// its own steps, so this file adds those of the aggregate's other events and attempts.

// headlineAmong returns the headline of v. If it names an effect, it also names those that the other sagas hold.
func headlineAmong(v sagastore.SagaView, sagas []sagastore.SagaView) wording.Headline {
	h := v.Headline
	if h.Effect == "" {
		return h
	}
	var groups []string
	attempts := splitAttempts(sagas)
	for i, attempt := range attempts {
		effects := effectsOfAttempt(v, attempt)
		if effects == "" {
			continue
		}
		// The amount shown beside a headline is that of the latest create.
		noun := Noun([]string{v.Aggregate.Type})
		switch isLatest := i == len(attempts)-1; {
		case isLatest && len(groups) > 0:
			effects += " for the latest " + noun
		case isLatest:
		case len(groups) > 0:
			effects += " for another earlier " + noun
		default:
			effects += " for an earlier " + noun + " with this ID"
		}
		groups = append(groups, effects)
	}
	h.Effect = strings.Join(groups, "; ")
	return h
}

// splitAttempts splits an aggregate's sagas before each create.
func splitAttempts(sagas []sagastore.SagaView) [][]sagastore.SagaView {
	var attempts [][]sagastore.SagaView
	for _, s := range sagas {
		if s.Kind == saga.Create || len(attempts) == 0 {
			attempts = append(attempts, nil)
		}
		last := len(attempts) - 1
		attempts[last] = append(attempts[last], s)
	}
	return attempts
}

// effectsOfAttempt says what the sagas of one attempt hold, or returns "". It leaves out the money of an attempt that stands
// and contains the deciding saga, because holding that is the ordinary case.
func effectsOfAttempt(deciding sagastore.SagaView, attempt []sagastore.SagaView) string {
	isDeciding := func(s sagastore.SagaView) bool { return s.ID == deciding.ID }
	includesMoney := IsUndoing(attempt[0]) || !slices.ContainsFunc(attempt, isDeciding)
	var effects []string
	for _, s := range attempt {
		if isDeciding(s) {
			effects = append(effects, strings.Split(deciding.Headline.Effect, effectSeparator)...)
		} else {
			effects = append(effects, effectsHeldBy(s, includesMoney)...)
		}
	}
	return joinEffects(effects)
}

// effectsHeldBy returns the effects that an operator has left in a saga, and optionally the money that it holds.
func effectsHeldBy(v sagastore.SagaView, includesMoney bool) []string {
	var effects []string
	for _, t := range v.Steps {
		switch {
		case t.EffectRemains:
			effects = append(effects, t.Headline.Effect)
		case includesMoney && t.MoneyHeld != "" && !slices.Contains(v.RemainingEffects(), t.Dest):
			effects = append(effects, t.MoneyHeld)
		}
	}
	return effects
}

const effectSeparator = ", and "

// joinEffects joins sentences about effects. It counts those that several events share.
func joinEffects(effects []string) string {
	counts := map[string]int{}
	var distinct []string
	for _, effect := range effects {
		if counts[effect] == 0 {
			distinct = append(distinct, effect)
		}
		counts[effect]++
	}
	for i, effect := range distinct {
		if counts[effect] > 1 {
			distinct[i] = fmt.Sprintf("%s (%d events)", effect, counts[effect])
		}
	}
	return strings.Join(distinct, effectSeparator)
}

// moneyHeld returns the value of MoneyHeld for step t of v.
func moneyHeld(t sagastore.StepView, v sagastore.SagaView, labels wording.Labels) string {
	switch {
	case isUndo(t) || labels.Effect == "":
		return ""
	case t.Amount != "":
		return t.Amount + " is still " + labels.Effect
	case IsInEffect(t, v):
		return t.Dest + " is still in effect"
	}
	return ""
}

// withMoneyHeld adds the saga's calls that hold money to the effect of the step that it waits for. It is for a saga
// whose amount is unknown, as after a partial refund.
func (f sagaFacts) withMoneyHeld(effect string) string {
	var effects []string
	if effect != "" {
		effects = append(effects, effect)
	}
	for _, t := range f.Steps {
		if t.MoneyHeld != "" && t.Amount == "" && t.MoneyHeld != effect {
			effects = append(effects, t.MoneyHeld)
		}
	}
	return strings.Join(effects, effectSeparator)
}
