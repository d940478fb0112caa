package conditions

import (
	"slices"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Refusal says why a choice is not allowed, and what to do instead.
type Refusal struct {
	Conditions saga.ConditionChoice `json:"conditions"`
	Reason     string               `json:"reason"`
	WayOut     suggest.Choice       `json:"wayOut"`
}

// Objection says why the order does not allow a choice, or returns "". The order is the subject that precedes it.
func (o Order) Objection(choice saga.ConditionChoice) string {
	switch {
	case choice == saga.NewConditions:
		return explain.DescribeMismatch(o.Mismatch)
	case len(o.Joined) > 0:
		return "already has a call to " + wording.List(o.Joined) + ", so the old conditions could do its work twice"
	}
	return ""
}

// Refusals returns the choices that the orders of a [Forecast] do not allow. One order is enough, because the choice is made
// for the whole deployment.
func (d Deployment) Refusals(orders []Order) []Refusal {
	var refusals []Refusal
	for _, choice := range []saga.ConditionChoice{saga.OldConditions, saga.NewConditions} {
		refused := slices.DeleteFunc(slices.Clone(orders), func(o Order) bool { return o.Objection(choice) == "" })
		if len(refused) == 0 {
			continue
		}
		first := refused[0]
		reason := first.Key().String() + " " + first.Objection(choice)
		if len(refused) > 1 {
			reason += "; the same goes for " + wording.Quantity(len(refused)-1, "more "+explain.Noun([]string{first.Aggregate}))
		}
		refusals = append(refusals, Refusal{choice, reason, d.wayOut(choice, first)})
	}
	return refusals
}

// wayOut returns what to do instead of a choice that an order does not allow.
func (d Deployment) wayOut(choice saga.ConditionChoice, o Order) suggest.Choice {
	const question = "Should the waiting calls finish as they began?"
	name := o.Key().String()
	byHand := "skip or record the waiting calls of " + name + " and of any others that the plan refuses, and then choose again"
	useOld := suggest.UseConditions(d.Destination, d.Version, "old").If("they should")
	switch {
	case choice == saga.OldConditions:
		useNew := suggest.UseConditions(d.Destination, d.Version, "new").If("they should not")
		return suggest.Ask(question, useNew, suggest.Answer{If: "they should", Note: byHand})
	case len(o.Dropped) > 0:
		return suggest.Ask(question, useOld, suggest.Answer{If: "they should not", Note: byHand})
	}
	isMoved := "their work belongs at " + wording.List(o.Lacking) + ", and no other call has done it"
	replay := suggest.ReplayAggregate(o.Lacking[0], name).If(isMoved)
	return suggest.Ask(question, useOld, replay.WithNote("replay to each destination that the plan names, and then choose the new conditions"))
}
