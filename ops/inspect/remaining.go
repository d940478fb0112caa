package inspect

import "github.com/ebbline/ebb/saga"

// remainingSteps selects the steps t that have left an effect. It matches the index
// steps_remaining.
const remainingSteps = "ebb.steps t WHERE t.reason_code = '" + string(saga.ReasonEffectRemains) + "'"

// remainingEffectsSQL selects the destinations at which the aggregate of a saga s has left an
// effect.
const remainingEffectsSQL = "SELECT DISTINCT t.destination FROM ebb.sagas o, " + remainingSteps +
	" AND t.saga_id = o.id AND " + sameAggregate
