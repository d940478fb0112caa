package inspect

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// ListFilter selects aggregates. Empty fields match all.
type ListFilter struct {
	Filter
	// Key selects one aggregate. Unlike with Filter.ID, it need not exist.
	Key sagastore.Key
	// After is the Cursor of the last aggregate on the previous page.
	After string
	Limit int
}

// Summary describes an aggregate.
type Summary struct {
	Aggregate, ID string
	Status        wording.Status
	// State tells whether there is anything left to cancel. It is that of the first open saga, or else of a create that
	// stands, or else of the latest create or saga. Show Status instead.
	State  string
	Erased bool // the data of some events was erased
	// RemainingEffects lists the destinations at which an effect remains.
	RemainingEffects []string
	Facts
	// CreatedAt is the time of the first stored event, and UpdatedAt is when a saga last changed.
	CreatedAt, UpdatedAt time.Time
	Cursor               string
	// Headline says what happened to the aggregate, and Steps are those of its DecidingSaga. ExplainList
	// sets both.
	Headline wording.Headline
	Steps    []sagastore.StepView
}

// Errors returned by Filter.Compile.
var (
	ErrInvalidFilter = errors.New("invalid filter")
	ErrConfidential  = errors.New("the customer is a redacted field, so only an admin may filter by it")
)

// stateSQL is the state of the aggregate of a saga s; see Summary.State.
const stateSQL = `(SELECT o.state FROM ebb.sagas o WHERE ` + sameAggregate + `
	ORDER BY CASE WHEN o.state IN ('RUNNING', 'FAILING', 'COMPENSATING') THEN o.aggregate_version END,
		o.kind = 'create' DESC, o.kind = 'create' AND o.state = 'COMPLETED' DESC, o.aggregate_version DESC LIMIT 1)`

// listSQL describes the aggregates of a page of sagas s. Its arguments are the status of s, the query
// for the page, and the sort direction.
var listSQL = `SELECT s.aggregate_type, s.aggregate_id, %s, ` + stateSQL + `,
	(SELECT f.created_at FROM ` + createdEventSQL("s") + `),
	(SELECT max(o.updated_at) FROM ebb.sagas o WHERE ` + sameAggregate + `), s.at, s.id,
	EXISTS (SELECT FROM ebb.erased_payloads o WHERE ` + sameAggregate + `),
	ARRAY(` + remainingEffectsSQL + ` ORDER BY 1),
	coalesce(f.amount::text, ''), coalesce(f.currency, ''), coalesce(f.customer, ''),
	coalesce(f.id, s.id), coalesce(f.encrypted, false), CASE WHEN f.encrypted OR s.aggregate_type = ANY (@masking) THEN f.body END
FROM (%s) AS s LEFT JOIN LATERAL (
	SELECT c.amount, c.currency, c.customer, c.encrypted, c.id, c.body FROM ebb.sagas o JOIN ebb.events c USING (id)
	WHERE ` + sameAggregate + ` AND o.kind = 'create' ORDER BY o.aggregate_version DESC LIMIT 1
) AS f ON true
ORDER BY s.at %[3]s, s.id %[3]s`

const sameAggregate = "o.aggregate_type = s.aggregate_type AND o.aggregate_id = s.aggregate_id"

// List returns the matching aggregates that have a saga; see Filter.OldestFirst for their order. It
// may return ErrInvalidFilter, ErrConfidential, sagastore.ErrNoSource, sagastore.ErrNoDestination or a
// *keyring.KeyError.
func List(ctx context.Context, cfg StatusConfig, f ListFilter) ([]Summary, error) {
	masks, err := loadEventMasks(ctx, cfg.Store)
	if err != nil {
		return nil, err
	}
	args, err := f.pageArgs()
	if err != nil {
		return nil, err
	}
	p, err := f.Compile(ctx, cfg, Resolve)
	if err != nil {
		return nil, err
	}
	if f.Key != (sagastore.Key{}) {
		p.Target = Target{Key: f.Key}
	}
	args["masking"] = masks.maskingSources()
	sql := p.listQuery(f.After != "")
	list, err := queryFiltered(ctx, cfg.Pool, p, sql, args, func(row pgx.CollectableRow) (s Summary, err error) {
		var event string
		var at time.Time
		var create storedEvent
		err = row.Scan(&s.Aggregate, &s.ID, &s.Status, &s.State, &s.CreatedAt, &s.UpdatedAt, &at, &event, &s.Erased,
			&s.RemainingEffects, &s.Amount, &s.Currency, &s.Customer, (*[16]byte)(&create.id), &create.encrypted, &create.body)
		if err != nil {
			return s, err
		}
		state, err := saga.ParseState(s.State)
		s.State = state.Report(s.Status == wording.PartlyCompleted, s.Status == wording.PartlyUndone)
		create.source = s.Aggregate
		s.Customer = masks.customer(create, s.Customer)
		s.CustomerMasked = s.Customer == render.Mask
		s.Cursor = at.UTC().Format(time.RFC3339Nano) + "_" + event
		return s, err
	})
	if err != nil {
		return nil, fmt.Errorf("list aggregates: %w", err)
	}
	return list, nil
}

// ListedStatus returns the status that List shows for an aggregate, or "" if it has no saga. Unlike List's query, its
// own is planned only once for each connection.
func ListedStatus(ctx context.Context, cfg StatusConfig, key sagastore.Key) (wording.Status, error) {
	sql := "SELECT coalesce(" + statusSQL("listed") + ", '') FROM (SELECT $1::text, $2::text) AS listed (aggregate_type, aggregate_id)"
	var status wording.Status
	if err := cfg.Pool.QueryRow(ctx, sql, key.Type, key.ID).Scan(&status); err != nil {
		return "", fmt.Errorf("read status of %s: %w", key, err)
	}
	return status, nil
}

// listQuery returns listSQL for the first page, or for the one after a cursor.
func (p Predicate) listQuery(paged bool) string {
	set := p.candidates()
	direction := "DESC"
	follows := "<"
	if p.OldestFirst() {
		direction = "ASC"
		follows = ">"
	}
	indexed := when(set.excludes(p.Status), "false") + when(paged, "(s.at, s.id) "+follows+" (@time, @event::uuid)") +
		// During an outage, this skips the latest aggregates without computing their statuses.
		when(set == allSagas && p.Status == wording.Completed, "s.state IN ('COMPLETED', 'COMPENSATED')")
	page := p.firstSagas(direction, indexed) + " LIMIT @limit"
	return fmt.Sprintf(listSQL, statusSQL("s"), page, direction)
}

// firstSagas returns a sorted query for one saga s of each matching aggregate. indexed holds further conditions on s.
func (p Predicate) firstSagas(direction, indexed string) string {
	set := p.candidates()
	hasStatus := "true"
	if p.Status != "" {
		hasStatus = statusSQL("s") + " = '" + string(p.Status) + "'"
	}
	p.Status = "" // the set and hasStatus apply it
	tested := set.isFirst()
	if set == allSagas { // s is the aggregate's first event, so the index of times applies the period
		indexed += p.inPeriod("s.at")
		p.Since = time.Time{}
		p.Until = time.Time{}
	}
	if set == allSagas || p.hasOwnIndex() { // the planner may start from the filter
		indexed += p.listConditions()
	} else {
		indexed += p.sourceCondition("s")
		tested = "true" + p.listConditions() + " AND " + tested
	}
	// OFFSET tests one saga after the other, so that a limit ends the scan. CASE computes the status last.
	return "SELECT s.* FROM (" + set.union(orderBy("created_at", "id", direction)) + ") AS s, " +
		"LATERAL (SELECT WHERE CASE WHEN " + tested + " THEN " + hasStatus + " END OFFSET 0) AS matching " +
		"WHERE true" + indexed + orderBy(sortKey("s.at", p.hasOwnIndex()), "s.id", direction)
}

func orderBy(at, id, direction string) string {
	return " ORDER BY " + at + " " + direction + ", " + id + " " + direction
}

// listConditions returns the conditions on the aggregate of a saga s.
func (p Predicate) listConditions() string {
	matches := p.sagaConditions(p.stepsBySaga())
	return p.sourceCondition("s") + p.aggregateConditions("s") + p.createdInPeriod("s") +
		when(p.State != "", stateSQL+" IN "+p.states()) +
		when(p.State == saga.Compensated.String(), "NOT EXISTS ("+remainingEffectsSQL+")") +
		when(p.State == saga.Completed.String(), "NOT EXISTS (SELECT FROM ebb.sagas o WHERE "+sameAggregate+" AND o.lacks_call)") +
		when(matches != "", "EXISTS (SELECT FROM ebb.sagas o WHERE "+sameAggregate+matches+")")
}

// pageArgs returns the arguments of listSQL that select the page.
func (f ListFilter) pageArgs() (pgx.NamedArgs, error) {
	args := pgx.NamedArgs{"limit": f.Limit}
	if f.After != "" {
		text, id, _ := strings.Cut(f.After, "_")
		at, timeErr := time.Parse(time.RFC3339Nano, text)
		event, idErr := uuid.Parse(id)
		if timeErr != nil || idErr != nil {
			return nil, fmt.Errorf("%w: malformed cursor", ErrInvalidFilter)
		}
		args["time"] = at
		args["event"] = event.String()
	}
	return args, nil
}
