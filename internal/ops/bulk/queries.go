package bulk

import (
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// selections builds each action's query, which returns the columns of ebb.operation_items from
// number to epoch. Items are released by ascending number, so an aggregate's earlier events come
// first.
var selections = map[Action]func(inspect.Predicate) string{
	Retry: retryQuery, Resolve: resolveQuery, Cancel: cancelQuery, Compensate: compensateQuery,
	Replay: replayQuery, Resend: resendQuery, Redo: redoQuery,
}

// query returns the query for the plan's items.
func (p *planner) query() string {
	if p.resolution.Action == explain.NotNeeded {
		return givenUpQuery(p.predicate)
	}
	if p.resolution.Action == explain.StopUndo {
		return stepsQuery(isRejectedUndo + p.predicate.Steps())
	}
	if p.resolution.Action == explain.SendNow {
		const canSendNow = "(t.asleep OR t.state = 'PARKED' AND t.reason_code = 'invalid_delay')"
		return stepsQuery(canSendNow + p.predicate.Steps())
	}
	if v := p.latest[p.predicate.Destination]; p.resolution.Action == explain.Skip && v != nil && v.Removed {
		return stepsQuery("(" + needsResolution + " OR " + isUnsent + ")" + p.predicate.Steps())
	}
	return selections[p.action](p.predicate)
}

// queryArgs returns the arguments of the queries in selections.
func queryArgs(s Selection, p inspect.Predicate) pgx.NamedArgs {
	args := p.Args()
	args["accepts"] = s.Resolution.Action == explain.AcceptConflict
	args["start"] = timeBound(p.Since, pgtype.NegativeInfinity)
	args["end"] = timeBound(p.Until, pgtype.Infinity)
	return args
}

func timeBound(t time.Time, unbounded pgtype.InfinityModifier) pgtype.Timestamptz {
	if t.IsZero() {
		return pgtype.Timestamptz{InfinityModifier: unbounded, Valid: true}
	}
	return pgtype.Timestamptz{Time: t, Valid: true}
}

// sagaSteps joins the tables that a predicate refers to.
const sagaSteps = "ebb.steps t JOIN ebb.sagas o ON o.id = t.saga_id JOIN ebb.events e ON e.id = o.id"

// retryQuery also selects a step whose unmatched response is being looked up, which can take hours.
func retryQuery(p inspect.Predicate) string {
	const isStopped = `(t.state = 'PARKED' OR t.state = 'RESOLVING' AND t.reason_code = '` + string(saga.ReasonUnmatched) + `')`
	return stepsQuery(isStopped + p.Steps())
}

// givenUpQuery selects the calls that their sagas lack.
func givenUpQuery(p inspect.Predicate) string {
	return stepsQuery(inspect.LackingStepSQL + p.Steps())
}

// Conditions on a step t of a saga o.
const (
	// needsResolution omits a dismissed conflict, which can be accepted only on its own.
	needsResolution = `o.attention <> '' AND (t.state = 'PARKED' OR t.conflict = 'open') AND NOT (@accepts AND t.conflict = 'dismissed')`
	// isUnsent holds for a call that cannot have taken effect. A skip selects those only at a removed destination that
	// its filter names, because nothing may be left to make them.
	isUnsent = `o.state IN ('RUNNING', 'COMPLETED') AND t.direction = 'do' AND t.state IN ('EXPECTED', 'WAITING', 'READY') AND t.doubt = ''`
)

func resolveQuery(p inspect.Predicate) string { return stepsQuery(needsResolution + p.Steps()) }

// stepsQuery returns a query for the steps that match condition. The least recently tried come
// first, so that steps that stop one operation do not stop the next. Versions are compared only
// within an aggregate, because a source may number all its events.
func stepsQuery(condition string) string {
	return `SELECT row_number() OVER (ORDER BY event_rank, updated_at, saga_id, destination, direction) AS number,
	saga_id, destination, direction, epoch
FROM (
	SELECT dense_rank() OVER (PARTITION BY o.aggregate_type, o.aggregate_id ORDER BY o.aggregate_version) AS event_rank,
		t.updated_at, t.saga_id, t.destination, t.direction, t.epoch
	FROM ` + sagaSteps + ` WHERE ` + condition + `
) AS matching`
}

func compensateQuery(p inspect.Predicate) string {
	p.Step = inspect.StepHeld
	return `SELECT row_number() OVER (ORDER BY o.created_at, o.id) AS number, o.id AS saga_id, '', 'undo', 0
FROM ` + sagaSteps + ` WHERE true` + p.Steps()
}

// cancelQuery selects the create sagas of the aggregates that have a matching saga. The create event
// must itself match the time range and the customer: a later update does not make an aggregate
// recent, and one that was created again may belong to another customer. An item's epoch is the
// number of times that its aggregate has been created.
func cancelQuery(p inspect.Predicate) string {
	return `SELECT row_number() OVER (ORDER BY created.created_at, s.id) AS number, s.id AS saga_id, '', 'undo',
	(SELECT count(*) FROM ebb.sagas c WHERE c.aggregate_type = s.aggregate_type AND c.aggregate_id = s.aggregate_id AND c.kind = 'create')
FROM ebb.events created JOIN ebb.sagas s USING (id)
WHERE s.kind = 'create' AND s.state IN ('RUNNING', 'COMPLETED') AND created.created_at >= @start AND created.created_at < @end
	AND s.id NOT IN (SELECT unnest(@exceptedSagas::text[])::uuid)` + p.CustomerCondition("created") + `
	AND EXISTS (SELECT FROM ebb.sagas o JOIN ebb.events e USING (id)
		WHERE o.aggregate_type = s.aggregate_type AND o.aggregate_id = s.aggregate_id AND o.aggregate_version >= s.aggregate_version
			AND (o.id = s.id OR o.kind <> 'create') AND NOT ` + sagastore.RepeatSQL + p.Sagas() + `)`
}

func replayQuery(p inspect.Predicate) string {
	return `SELECT row_number() OVER (ORDER BY e.aggregate_version, e.created_at, e.id) AS number, e.id AS saga_id, @destination, 'do',
	coalesce((SELECT epoch FROM ebb.steps WHERE saga_id = e.id AND destination = @destination AND direction = 'do'), 0) ` +
		subscribedEvents(p) + " AND NOT " + hasReceived
}

// subscribedEvents selects the events that the destination subscribes to, except repeats, extra creates and undone ones.
// An event that no destination has received has no saga.
func subscribedEvents(p inspect.Predicate) string {
	p.Destination = "" // it is the receiver, which has no step yet
	return `FROM ebb.events e LEFT JOIN ebb.sagas o ON o.id = e.id
JOIN (SELECT * FROM ebb.destinations WHERE name = @destination ORDER BY version DESC LIMIT 1) AS d ON e.aggregate_type = d.aggregate
	AND e.type = ANY (d.event_types)
WHERE (o.state IN ('RUNNING', 'COMPLETED') AND ` + sagastore.ReplayableKindSQL + `
	OR o.id IS NULL AND NOT ` + sagastore.UndoneWithoutSagaSQL + `)` + p.Events()
}

// hasReceived is the condition that the destination has a step for one of subscribedEvents, other than an unsent notice.
const hasReceived = `EXISTS (SELECT FROM ebb.steps t
	WHERE t.saga_id = e.id AND t.destination = ANY (d.former_names || d.name) AND t.direction = 'do'
		AND NOT (t.destination = d.name AND ` + inspect.UnsentNoticeSQL + `))`

// receivedQuery counts the subscribed events that the destination has received. Its first column is the name under which
// a condition has skipped their calls, which may be a former one. It is empty for all other events.
func receivedQuery(p inspect.Predicate) string {
	const skippedAt = `(SELECT min(t.destination) FROM ebb.steps t
	WHERE t.saga_id = e.id AND t.destination = ANY (d.former_names || d.name) AND ` + inspect.SkippedByConditionSQL + `)`
	return "SELECT coalesce(" + skippedAt + ", ''), count(*) " + subscribedEvents(p) + " AND " + hasReceived + " GROUP BY 1 ORDER BY 1"
}

// resendQuery omits a step that both succeeded and was undone within the period, which has no net
// effect.
func resendQuery(p inspect.Predicate) string {
	// The time range applies to the calls instead.
	p.Since = time.Time{}
	p.Until = time.Time{}
	return `WITH done AS MATERIALIZED (
	SELECT c.saga_id, c.direction FROM ebb.calls c JOIN ebb.steps t USING (saga_id, destination, direction)
		JOIN ebb.sagas o ON o.id = c.saga_id JOIN ebb.events e ON e.id = o.id
	WHERE c.destination = @destination AND c.outcome = 'SUCCEEDED' AND c.settled AND c.epoch >= t.since_epoch
		AND c.recorded_at >= @start AND c.recorded_at < @end` + p.Steps() + `
), affected AS MATERIALIZED (
	SELECT s.aggregate_type, s.aggregate_id, min(s.aggregate_version) AS first FROM done JOIN ebb.sagas s ON s.id = done.saga_id
	WHERE done.direction = 'do' GROUP BY s.aggregate_type, s.aggregate_id
), lost AS (
	SELECT s.aggregate_version, s.id, 'do' AS direction FROM affected a JOIN ebb.sagas s ON s.aggregate_type = a.aggregate_type
		AND s.aggregate_id = a.aggregate_id AND s.aggregate_version >= a.first WHERE s.state IN ('RUNNING', 'COMPLETED')
	UNION ALL
	SELECT s.aggregate_version, s.id, 'undo' FROM done JOIN ebb.sagas s ON s.id = done.saga_id
	WHERE done.direction = 'undo' AND s.state = 'COMPENSATED'
		AND NOT EXISTS (SELECT FROM done d WHERE d.saga_id = s.id AND d.direction = 'do')
)
SELECT row_number() OVER (ORDER BY l.aggregate_version, l.id, l.direction) AS number, t.saga_id, t.destination, t.direction, t.epoch
FROM lost l JOIN ebb.steps t ON t.saga_id = l.id AND t.destination = @destination
	AND t.direction = l.direction WHERE t.state = 'SUCCEEDED'`
}

// redoQuery includes the unfinished sagas, so that the plan lists their calls as skipped. A delay can keep a saga open for weeks.
func redoQuery(p inspect.Predicate) string {
	return `SELECT row_number() OVER (ORDER BY e.created_at, o.id, t.destination) AS number, t.saga_id, t.destination, t.direction, t.epoch
FROM ` + sagaSteps + ` WHERE t.direction = 'do' AND t.state = 'SUCCEEDED' AND o.state IN ('RUNNING', 'COMPLETED')` + p.Steps()
}
