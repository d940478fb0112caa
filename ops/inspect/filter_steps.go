package inspect

import (
	"slices"
	"strings"

	"github.com/ebbline/ebb/saga"
)

// sagaConditions returns the conditions on a saga o. hasStep is the result of stepsByIndex or stepsBySaga.
func (f Filter) sagaConditions(hasStep string) string {
	where := f.stateConditions()
	switch {
	case f.Step == StepRejected: // many may match, and a subquery would read them all
		return where + f.rejectionConditions()
	case f.Step == "" && !f.selectsFailure():
		return where + when(f.stepConditions() != "", "EXISTS (SELECT FROM ebb.steps t WHERE t.saga_id = o.id"+f.stepConditions()+")")
	case f.Step == "" && f.Code == CodeAfterPivot && f.stepConditions() == "" && f.Error == "":
		return where + " AND o.attention <> '' AND o.pending_decision <> ''"
	}
	return where + when(true, hasStep)
}

// stepsByIndex returns the condition that a saga o has a matching step. It reads all such steps first, which
// suits a query that needs every match.
func (f Filter) stepsByIndex() string {
	var queries []string
	for _, state := range f.stepStates() {
		queries = append(queries, "SELECT t.saga_id FROM ebb.steps t WHERE "+state+f.stepConditions()+f.failureConditions())
	}
	if f.Step == "" {
		queries = append(queries, "SELECT o.id FROM ebb.sagas o WHERE true"+f.rejectionConditions())
	}
	// With IN, the planner overestimates the matches and scans all sagas.
	return "o.id = ANY (ARRAY(" + strings.Join(queries, " UNION ALL ") + "))"
}

// stepsBySaga is equivalent to stepsByIndex, but reads only the steps of o, which suits a query that stops
// after a few matches.
func (f Filter) stepsBySaga() string {
	// OFFSET forces the primary key. The statistics of a partial index are far off when an outage begins.
	unfinished := "EXISTS (SELECT FROM (SELECT * FROM ebb.steps WHERE saga_id = o.id OFFSET 0) t WHERE (" +
		strings.Join(f.stepStates(), " OR ") + ")" + f.stepConditions() + f.failureConditions() + ")"
	if f.Step != "" {
		return unfinished
	}
	// A compensated saga has no such step unless it needs action.
	return "((o.state <> 'COMPENSATED' OR o.attention <> '') AND " + unfinished + " OR true" + f.rejectionConditions() + ")"
}

// stepStates returns the conditions on the state of an unfinished step t, one per partial index.
func (f Filter) stepStates() []string {
	active := []string{"t.state = 'CALLING'", "t.state = 'EXPECTED'", "t.state IN ('READY', 'RESOLVING') AND " + awaitsEbb}
	switch f.Step {
	case StepActive:
		return active
	case StepParked:
		return []string{parkedStep}
	case StepHeld:
		return []string{heldStep}
	}
	inConflict := "t.conflict = 'open' AND t.saga_id IN (SELECT id FROM ebb.sagas WHERE attention <> '')"
	return slices.Concat(active, []string{parkedStep, inConflict})
}

// rejectionConditions applies Destination, Direction, Code and Error to the step that failed a saga o, which is never
// an undo.
func (f Filter) rejectionConditions() string {
	const rejection = "EXISTS (SELECT FROM ebb.steps t WHERE (t.saga_id, t.destination, t.direction) = (o.id, o.cause, 'do')"
	possible := f.Direction != saga.Undo.String() && (f.Code == "" || f.Code == saga.ReasonRejected)
	// With both conditions on the cause, the planner would expect few matches and sort them all.
	return when(f.Destination == "", "o.cause <> ''") + when(f.Destination != "", "o.cause = @destination") +
		when(!possible, "false") + when(f.selectsFailure(), rejection+f.failureConditions()+")")
}
