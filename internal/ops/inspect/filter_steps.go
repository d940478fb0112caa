package inspect

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// sagaConditions returns the conditions on a saga o. hasStep is the result of stepsByIndex or stepsBySaga.
func (f Filter) sagaConditions(hasStep string) string {
	where := f.stateConditions()
	switch {
	case f.Step == StepRejected: // many may match, and a subquery would read them all
		return where + f.rejectionConditions()
	case f.Step == StepSkipped: // these steps have no index, because ordinary conditions skip many
		skipped := SkippedByConditionSQL + f.stepConditions() + f.failureConditions()
		return where + " AND EXISTS (SELECT FROM ebb.steps t WHERE t.saga_id = o.id AND " + skipped + ")"
	case f.Step == "" && !f.selectsFailure():
		return where + when(f.stepConditions() != "", "EXISTS (SELECT FROM ebb.steps t WHERE t.saga_id = o.id"+f.stepConditions()+")")
	case f.Step == "" && f.Code == explain.CodeAfterPivot && f.stepConditions() == "" && f.Error == "":
		return where + " AND o.attention <> '' AND o.pending_decision <> ''"
	}
	return where + when(true, hasStep)
}

// stepsByIndex returns the condition that a saga o has a matching step. It reads all such steps first, which
// suits a query that needs every match.
func (p Predicate) stepsByIndex() string {
	var queries []string
	for _, state := range p.stepStates() {
		queries = append(queries, "SELECT t.saga_id FROM ebb.steps t WHERE "+state+p.stepConditions()+p.failureConditions())
	}
	if p.Step == "" {
		queries = append(queries, "SELECT o.id FROM ebb.sagas o WHERE true"+p.failedCondition()+p.rejectionConditions())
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
	active := []string{
		"t.state = 'CALLING'", "t.state = 'EXPECTED'", sagastore.RegularQueueSQL + " AND " + awaitsEbb, sagastore.AllDueAfterDelaySQL,
	}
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
	// With both conditions on the cause, the planner would expect few matches and sort them all.
	return when(f.Destination == "", "o.cause <> ''") + when(f.Destination != "", "o.cause = @destination") +
		when(!f.allowsRejection(), "false") + when(f.selectsFailure(), rejection+f.failureConditions()+")")
}

func (f Filter) allowsRejection() bool {
	return f.Direction != saga.Undo.String() && (f.Code == "" || f.Code == saga.ReasonRejected)
}

// maxFailed is the number of steps with an error above which a list soon finds a page of them by itself.
const maxFailed = 2000

// failedCandidates narrows the search for the sagas whose rejection matches Code and Error. Without it, a list of a rare
// error would read every past rejection. The zero value rules out no saga.
type failedCandidates struct {
	// isLimited reports whether only the sagas in ids can match. Not all of those have to.
	isLimited bool
	ids       []string
}

// findFailed returns the candidates for the filter. They are not limited if it names no error, or a common one.
func (p Predicate) findFailed(ctx context.Context, pool *pgxpool.Pool) (failedCandidates, error) {
	if !p.allowsRejection() {
		return failedCandidates{isLimited: true}, nil // no saga can match
	}
	if p.Error == "" || p.Error == explain.NoError {
		return failedCandidates{}, nil
	}
	withError := Filter{Destination: p.Destination, Error: p.Error} // the index steps_failed has only these columns
	sql := fmt.Sprintf("SELECT t.saga_id::text FROM ebb.steps t WHERE (t.failure_code <> '' OR t.failure_status <> 0)%s%s LIMIT %d",
		withError.stepConditions(), withError.failureConditions(), maxFailed+1)
	ids, err := queryFiltered(ctx, pool, p, sql, pgx.NamedArgs{}, pgx.RowTo[string])
	if err != nil {
		return failedCandidates{}, fmt.Errorf("find failed steps: %w", err)
	}
	if len(ids) > maxFailed {
		return failedCandidates{}, nil
	}
	return failedCandidates{isLimited: true, ids: ids}, nil
}

// failedCondition limits a query on ebb.sagas to the result of findFailed.
func (p Predicate) failedCondition() string {
	return when(p.failed.isLimited, "id = ANY (@failed::text[]::uuid[])")
}

// SameError returns the filter for the unfinished steps that share the error of the deciding step of an explained
// saga. It reports false if there is no such error.
func SameError(v sagastore.SagaView) (Filter, bool) {
	t := explain.DecidingStep(v)
	if t == nil || t.Error == "" || t.State.Terminal() || t.Pending() {
		return Filter{}, false
	}
	f := Filter{Source: v.Aggregate.Type, Destination: t.Dest, Direction: t.Dir.String(), Step: StepParked, Error: t.Error}
	if t.Status != wording.NeedsAction {
		f.Step = StepActive
	}
	return f, true
}
