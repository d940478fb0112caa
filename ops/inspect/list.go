package inspect

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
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
	// State is that of the first open saga, or else of the latest create saga, or else of the latest
	// saga. It accounts for the remaining effects of all sagas; see saga.State.Report.
	State     string
	Attention string // why operator action is required, or ""
	Erased    bool   // the data of some events was erased
	// RemainingEffects lists the destinations at which an effect remains.
	RemainingEffects []string
	Facts
	// CreatedAt is the time of the first stored event.
	CreatedAt time.Time
	Cursor    string
	// Waits explains what the aggregate is waiting for. ExplainList sets it.
	Waits string
	// Headline says what happened to the aggregate. ExplainList sets it.
	Headline wording.Headline

	waiting pgtype.UUID // first saga that is open or requires operator action
}

// Errors returned by Filter.Compile.
var (
	ErrInvalidFilter = errors.New("invalid filter")
	ErrConfidential  = errors.New("events are confidential, so only an admin may filter by customer")
)

// An aggregate is represented by its first saga. The conditions let the planner start from the
// index that suits the filter, and otherwise walk the events by time.
const listSQL = `SELECT s.aggregate_type, s.aggregate_id, deciding.state, e.created_at, e.id,
	coalesce((SELECT min(o.attention) FROM ebb.sagas o WHERE ` + sameAggregate + ` AND o.attention <> ''), ''),
	(SELECT o.id FROM ebb.sagas o WHERE ` + sameAggregate + `
		AND (o.state IN ('RUNNING', 'FAILING', 'COMPENSATING') OR o.attention <> '' OR o.reopened) ORDER BY o.aggregate_version LIMIT 1),
	EXISTS (SELECT FROM ebb.erased_payloads o WHERE ` + sameAggregate + `),
	ARRAY(` + remainingEffectsSQL + ` ORDER BY 1),
	coalesce(f.amount::text, ''), coalesce(f.currency, ''), coalesce(f.customer, ''), coalesce(f.encrypted, false)
FROM ebb.events e JOIN ebb.sagas s USING (id) CROSS JOIN LATERAL (
	SELECT o.state FROM ebb.sagas o WHERE ` + sameAggregate + `
	ORDER BY CASE WHEN o.state IN ('RUNNING', 'FAILING', 'COMPENSATING') THEN o.aggregate_version END,
		o.kind = 'create' DESC, o.aggregate_version DESC LIMIT 1
) AS deciding LEFT JOIN LATERAL (
	SELECT c.amount, c.currency, c.customer, c.encrypted FROM ebb.sagas o JOIN ebb.events c USING (id)
	WHERE ` + sameAggregate + ` AND o.kind = 'create' ORDER BY o.aggregate_version DESC LIMIT 1
) AS f ON true
WHERE NOT EXISTS (SELECT FROM ebb.sagas o WHERE ` + sameAggregate + ` AND (o.aggregate_version, o.id) < (s.aggregate_version, s.id))
	%s
ORDER BY %s DESC, e.id DESC LIMIT @limit`

const sameAggregate = "o.aggregate_type = s.aggregate_type AND o.aggregate_id = s.aggregate_id"

// List returns the matching aggregates that have a saga, latest first. It may return
// ErrInvalidFilter, ErrConfidential, sagastore.ErrNoSource, sagastore.ErrNoDestination or a
// *keyring.KeyError.
func List(ctx context.Context, cfg StatusConfig, f ListFilter) ([]Summary, error) {
	redacts, err := Redacts(ctx, cfg.Store)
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
	matches := p.sagaConditions()
	sagas := "ebb.sagas o"
	if during := p.timeConditions("oe"); during != "" {
		matches += during
		sagas = "ebb.sagas o JOIN ebb.events oe ON oe.id = o.id"
	}
	where := p.sourceCondition() + when(!f.Until.IsZero(), "e.created_at < @until") + // skips later aggregates by index
		p.aggregateConditions("s") +
		when(p.State != "", "deciding.state IN "+p.states()) +
		when(p.State == saga.Compensated.String(), "NOT EXISTS ("+remainingEffectsSQL+")") +
		when(matches != "", "EXISTS (SELECT FROM "+sagas+" WHERE "+sameAggregate+matches+")") +
		when(f.After != "", "(e.created_at, e.id) < (@time, @event::uuid)")
	sql := fmt.Sprintf(listSQL, where, sortKey(p.sparse()))
	list, err := queryFiltered(ctx, cfg.Pool, p, sql, args, func(row pgx.CollectableRow) (s Summary, err error) {
		var event string
		var encrypted bool
		err = row.Scan(&s.Aggregate, &s.ID, &s.State, &s.CreatedAt, &event, &s.Attention, &s.waiting, &s.Erased,
			&s.RemainingEffects, &s.Amount, &s.Currency, &s.Customer, &encrypted)
		if err != nil {
			return s, err
		}
		state, err := saga.ParseState(s.State)
		s.State = state.Report(len(s.RemainingEffects) > 0)
		if s.Customer != "" && (encrypted || redacts) {
			s.Customer = render.Mask
			s.CustomerMasked = true
		}
		s.Cursor = s.CreatedAt.UTC().Format(time.RFC3339Nano) + "_" + event
		return s, err
	})
	if err != nil {
		return nil, fmt.Errorf("list aggregates: %w", err)
	}
	return list, nil
}

// ExplainList sets the wait reasons of aggregates that List returned.
func ExplainList(ctx context.Context, cfg StatusConfig, list []Summary) error {
	var ids []saga.ID
	index := map[sagastore.Key]int{}
	for i, s := range list {
		if s.waiting.Valid {
			ids = append(ids, s.waiting.Bytes)
			index[sagastore.Key{Type: s.Aggregate, ID: s.ID}] = i
		}
	}
	sagas, err := explained(ctx, cfg, ids)
	for _, v := range sagas {
		list[index[v.Key()]].Waits = v.Waits
	}
	return err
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
