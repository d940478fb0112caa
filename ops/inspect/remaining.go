package inspect

import (
	"slices"
	"strings"

	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// remainingSteps selects the steps t that have left an effect. It matches the index
// steps_remaining.
const remainingSteps = "ebb.steps t WHERE t.reason_code = '" + string(saga.ReasonEffectRemains) + "'"

// remainingEffectsSQL selects the destinations at which the aggregate of a saga s has left an
// effect.
const remainingEffectsSQL = "SELECT DISTINCT t.destination FROM ebb.sagas o, " + remainingSteps +
	" AND t.saga_id = o.id AND " + sameAggregate

// DescribeRemainingEffects says where the sagas have left an effect, as in "an effect remains at
// billing". It returns "" if they have left none.
func DescribeRemainingEffects(sagas ...sagastore.SagaView) string {
	var certain, possible []string
	for _, v := range sagas {
		for _, t := range v.Steps {
			switch {
			case !t.EffectRemains:
			case t.Direction == saga.Undo.String():
				certain = append(certain, t.Destination)
			default:
				possible = append(possible, t.Destination)
			}
		}
	}
	var parts []string
	if len(certain) > 0 {
		parts = append(parts, "an effect remains at "+joinDistinct(certain)+", because an operator skipped the undo")
	}
	if len(possible) > 0 {
		parts = append(parts, "an effect may remain at "+joinDistinct(possible)+", because an operator skipped a call that was in doubt")
	}
	return strings.Join(parts, "; ")
}

func joinDistinct(names []string) string {
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}
