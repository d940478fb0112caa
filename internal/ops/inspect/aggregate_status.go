package inspect

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// waitingStep is the condition that a step w is asleep, is being retried, awaits a result or is paused. It stays
// true during a retry, so that the status does not change with each attempt.
const waitingStep = `w.state IN ('EXPECTED', 'READY', 'CALLING', 'RESOLVING') AND (
	w.outage OR w.state = 'RESOLVING' OR w.attempt > (w.state = 'CALLING')::int OR w.response_kind IN ('polled', 'awaited')
	OR w.asleep OR w.destination = ANY (ARRAY(SELECT name FROM ebb.paused_destinations)))`

// statusSQL returns the status of the aggregate that the saga or event with the given alias belongs to. It is the
// twin of [saga.Aggregate.Status], and has the same cases in the same order.
func statusSQL(alias string) string {
	then := func(status wording.Status) string { return " THEN '" + string(status) + "'" }
	return `(SELECT CASE
	WHEN needs_action` + then(wording.NeedsAction) + `
	WHEN waiting` + then(wording.Waiting) + `
	WHEN unfinished` + then(wording.InProgress) + `
	WHEN partly_undone OR undone AND effect_without_create` + then(wording.PartlyUndone) + `
	WHEN lacks_call` + then(wording.PartlyCompleted) + `
	WHEN compensated_change AND ` + hasUndoneChangeSQL("facts") + then(wording.ChangeUndone) + `
	WHEN undone` + then(wording.Undone) + `
	WHEN NOT undone` + then(wording.Completed) + ` END
FROM (
	SELECT ` + alias + `.aggregate_type, ` + alias + `.aggregate_id, ` + statusFactsSQL + `
	FROM ebb.sagas u WHERE u.aggregate_type = ` + alias + `.aggregate_type AND u.aggregate_id = ` + alias + `.aggregate_id
) AS facts)`
}

// Conditions on a saga u that depend on its steps. OFFSET 0 forces one lookup of steps per saga.
const (
	// A sleeping create needs no lookup. Its mark is always current, because every transition loads it.
	waitingSaga = sagastore.UnfinishedSQL + ` AND (u.asleep AND u.kind = 'create'
		OR EXISTS (SELECT FROM ebb.steps w WHERE w.saga_id = u.id AND ` + waitingStep + ` OFFSET 0))`

	sagaWithRemainingEffect = `EXISTS (SELECT FROM ` + remainingSteps + ` AND t.saga_id = u.id OFFSET 0)`

	sagaWithEffectWithoutCreate = outlivingSaga + ` AND EXISTS (SELECT FROM ebb.steps t WHERE t.saga_id = u.id AND t.direction = 'do'
		AND (t.state = 'SUCCEEDED' AND t.undo_mode <> 'none' OR t.effect_remains) OFFSET 0)`
)

// LackingStepSQL is [saga.Saga.Lacks] for the step t of the saga o.
const LackingStepSQL = "o.lacks_call AND t.given_up"

// statusFactsSQL sums up the sagas u of an aggregate.
const statusFactsSQL = `bool_or(attention <> '') AS needs_action,
	bool_or(` + waitingSaga + `) AS waiting,
	bool_or(` + sagastore.UnfinishedSQL + `) AS unfinished,
	bool_or(state = 'COMPENSATED' AND ` + sagaWithRemainingEffect + `) AS partly_undone,
	bool_or(` + sagaWithEffectWithoutCreate + `) AS effect_without_create,
	bool_or(lacks_call) AS lacks_call,
	bool_or(` + sagastore.CompensatedChangeSQL + `) AS compensated_change,
	coalesce(
		bool_and(state = 'COMPENSATED') FILTER (WHERE kind = 'create'),
		bool_and(state = 'COMPENSATED') FILTER (WHERE kind = 'change'),
		bool_and(state = 'COMPENSATED')
	) AS undone`

// outlivingSaga is the condition that a saga has completed although its create was undone. It matches the index
// sagas_partial.
const outlivingSaga = "outlives_create AND state = 'COMPLETED'"

// hasUndoneChangeSQL returns the condition that the aggregate of the saga with the given alias, which must not be s,
// has an undone change.
func hasUndoneChangeSQL(alias string) string {
	return "EXISTS (SELECT FROM ebb.sagas s WHERE s.aggregate_type = " + alias + ".aggregate_type AND s.aggregate_id = " + alias +
		".aggregate_id AND " + sagastore.UndoneChangeSQL + " OFFSET 0)"
}

// A sagaSet is a set of sagas that indexes can find. Every aggregate with one of the set's statuses has a
// saga in it, so only those need their status computed.
type sagaSet struct {
	// parts are mutually exclusive conditions on a saga, each of which matches one index range.
	parts []string
	// unfinished sets are work queues, which are listed oldest first.
	unfinished bool
	// large sets grow with the history.
	large bool
}

var (
	allSagas           = &sagaSet{parts: []string{"true"}, large: true}
	completedSagas     = &sagaSet{parts: []string{"state = 'COMPLETED' AND NOT reopened"}, large: true}
	undoneSagas        = &sagaSet{parts: []string{"state = 'COMPENSATED'"}, large: true}
	compensatedChanges = &sagaSet{parts: []string{sagastore.CompensatedChangeSQL}, large: true}
	remainingSagas     = &sagaSet{parts: []string{"id = ANY (ARRAY(SELECT t.saga_id FROM " + remainingSteps + "))"}}
	partlyUndoneSagas  = &sagaSet{parts: []string{"state = 'COMPENSATED' AND " + remainingSagas.parts[0], outlivingSaga}}
	lackingSagas       = &sagaSet{parts: []string{"lacks_call"}}
	stoppedSagas       = &sagaSet{parts: []string{"attention <> ''"}, unfinished: true}
	awakeSagas         = &sagaSet{
		parts: []string{
			"state = 'RUNNING' AND " + sagastore.AwakeSQL,
			"state = 'FAILING'", "state = 'COMPENSATING'", "state = 'COMPLETED' AND reopened AND NOT asleep",
		},
		unfinished: true,
	}
	openSagas = awakeSagas.with("asleep")
	// activeSagas adds the sleeping sagas whose time has come.
	activeSagas = awakeSagas.with(sagastore.OverdueSagaSQL)
)

// with returns a set that has one more part.
func (set *sagaSet) with(part string) *sagaSet {
	wider := *set
	wider.parts = append(slices.Clone(set.parts), part)
	return &wider
}

// failedSagas returns a set that includes every saga with an active or parked step or a conflict, and the compensated ones
// that meet a condition.
func failedSagas(condition string) *sagaSet {
	finished := []string{
		"attention <> '' AND (state = 'COMPENSATED' OR state = 'COMPLETED' AND NOT reopened)",
		"attention = '' AND state = 'COMPENSATED'" + condition,
	}
	return &sagaSet{parts: slices.Concat(activeSagas.parts, finished), large: true}
}

// setOf returns the set in which to look for the aggregates with a status, or with any if it is empty.
func setOf(status wording.Status) *sagaSet {
	switch status {
	case wording.NeedsAction:
		return stoppedSagas
	case wording.Waiting:
		return openSagas
	case wording.InProgress:
		return awakeSagas
	case wording.PartlyUndone:
		return partlyUndoneSagas
	case wording.PartlyCompleted:
		return lackingSagas
	case wording.Undone:
		return undoneSagas
	case wording.ChangeUndone:
		return compensatedChanges
	}
	return allSagas
}

// candidates returns the smallest set that has a saga of every aggregate that matches.
func (p Predicate) candidates() *sagaSet {
	byStatus := setOf(p.Status)
	switch {
	case p.hasOwnIndex():
		return byStatus
	case byStatus == openSagas:
		return p.openCandidates()
	case !byStatus.large || byStatus == compensatedChanges:
		return byStatus
	case p.Step == StepParked || p.Step == StepHeld:
		return stoppedSagas
	case p.requiresRemainingEffect():
		return remainingSagas
	case p.State == saga.PartiallyCompleted:
		return lackingSagas
	case p.Step == StepActive || p.requiresOpenSaga():
		return p.openCandidates()
	case p.Step == StepRejected || p.selectsFailure():
		return failedSagas(p.failedCondition())
	case p.State == saga.Compensated.String() || p.Status == wording.Undone:
		return undoneSagas
	case p.Status == wording.Completed && p.Since.IsZero() && p.Until.IsZero(): // a period is faster to find among the events
		return completedSagas
	}
	return allSagas
}

// openCandidates is candidates for a filter that requires an open saga. It omits the sleeping sagas if it can.
func (p Predicate) openCandidates() *sagaSet {
	switch {
	case p.Step == StepParked, p.Step == StepHeld:
		return stoppedSagas
	case p.State == saga.Failing.String(), p.State == saga.Compensating.String():
		return awakeSagas
	case p.Step == StepActive:
		return activeSagas
	case p.failed.isLimited:
		return failedSagas(p.failedCondition())
	}
	return openSagas
}

// query returns a query for the set's sagas. Its column "at" is the time by which an index sorts them.
func (set *sagaSet) query() string { return set.union("") }

// union is query with a clause after each part. If that sorts them, the planner merges the index ranges,
// instead of reading and sorting the whole set.
func (set *sagaSet) union(clause string) string {
	const columns = "SELECT id, sagas.aggregate_type, sagas.aggregate_id, sagas.aggregate_version, state, "
	if set == allSagas {
		return columns + "events.created_at AS at FROM ebb.events JOIN ebb.sagas USING (id)"
	}
	if len(set.parts) == 1 { // nothing to merge, and a sorted subquery would be planned without regard to the page's limit
		clause = ""
	}
	var queries []string
	for _, part := range set.parts {
		queries = append(queries, "("+columns+"created_at AS at FROM ebb.sagas WHERE "+part+clause+")")
	}
	return strings.Join(queries, " UNION ALL ")
}

// excludes reports whether no aggregate with a saga in the set can have the status.
func (set *sagaSet) excludes(status wording.Status) bool {
	return status != "" && (set.unfinished && !setOf(status).unfinished || set == stoppedSagas && status != wording.NeedsAction)
}

// isFirst returns the condition that no earlier saga of the aggregate of s is in the set.
func (set *sagaSet) isFirst() string {
	return "NOT EXISTS (SELECT FROM ebb.sagas o WHERE " + sameAggregate +
		" AND (o.aggregate_version, o.id) < (s.aggregate_version, s.id) AND (" + strings.Join(set.parts, " OR ") + ") OFFSET 0)"
}

// statusConditions returns the conditions on the status of the aggregate that the saga or event with the
// given alias belongs to. Status must have been validated.
func (p Predicate) statusConditions(alias string) string {
	set := setOf(p.Status)
	inSet := fmt.Sprintf("(%[1]s.aggregate_type, %[1]s.aggregate_id) IN (SELECT aggregate_type, aggregate_id FROM (%s) AS candidates)",
		alias, set.query())
	return when(!p.isLarge(set), inSet) + when(p.Status != "", statusSQL(alias)+" = '"+string(p.Status)+"'")
}

// isLarge reports whether a query should avoid reading the whole set.
func (p Predicate) isLarge(set *sagaSet) bool { return set.large || set == openSagas && p.manyAsleep }

// OldestFirst reports whether List returns the oldest aggregates first, as it does for unfinished ones.
func (f Filter) OldestFirst() bool { return setOf(f.Normalize().Status).unfinished }

// remainingSteps selects the steps t that have left an effect. It matches the index
// steps_remaining.
const remainingSteps = "ebb.steps t WHERE t.effect_remains"

// remainingEffectsSQL selects the destinations at which the aggregate of a saga s has left an
// effect.
const remainingEffectsSQL = "SELECT DISTINCT t.destination FROM ebb.sagas o, " + remainingSteps +
	" AND t.saga_id = o.id AND " + sameAggregate
