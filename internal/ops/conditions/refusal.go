package conditions

import (
	"slices"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Refusal says why the new conditions cannot be chosen, and what to do instead.
type Refusal struct {
	Reason string         `json:"reason"`
	WayOut suggest.Choice `json:"wayOut"`
}

// RefuseNew returns the refusal of the new conditions for the orders of a [Forecast], or nil if they all allow them. One
// order is enough, because the choice is made for the whole deployment.
func (d Deployment) RefuseNew(orders []Order) *Refusal {
	refused := slices.DeleteFunc(slices.Clone(orders), func(o Order) bool { return o.Mismatch.IsZero() })
	if len(refused) == 0 {
		return nil
	}
	first := refused[0]
	name := first.Key().String()
	reason := name + " " + explain.DescribeMismatch(first.Mismatch)
	others := ""
	if len(refused) > 1 {
		reason += "; the same goes for " + wording.Quantity(len(refused)-1, "more "+explain.Noun([]string{first.Aggregate}))
		others = "do the same for each one that the plan lists, and "
	}

	useOld := d.Question().Answers[0]
	repair := suggest.Answer{If: "they must not", Note: "skip or record the waiting calls of " + name + " yourself; " + others + "then choose again"}
	if len(first.Dropped) == 0 {
		lacking := wording.List(first.Lacking)
		repair = suggest.ReplayAggregate(first.Lacking[0], name).If("their work should go to " + lacking + ", and no other call has done it")
		repair.Note = others + "then choose the new conditions"
		if len(first.Lacking) > 1 {
			repair.Note = "replay it to each of those destinations; " + repair.Note
		}
	}
	return &Refusal{reason, suggest.Ask("Should the waiting calls finish as they began?", useOld, repair)}
}
