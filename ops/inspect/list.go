package inspect

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/saga"
)

// ListFilter selects aggregates. Empty fields match all.
type ListFilter struct {
	Source, ID, Customer string
	State                string // a saga.State
	Attention            bool   // only aggregates that require operator action
	// After is the Cursor of the last aggregate on the previous page.
	After string
	Limit int
}

// Summary describes an aggregate.
type Summary struct {
	Aggregate, ID string
	// State is that of the first open saga, or else of the latest create saga, or else of the latest
	// saga.
	State     string
	Attention string // why operator action is required, or ""
	Erased    bool   // the data of some events was erased
	Facts
	// CreatedAt is the time of the first stored event.
	CreatedAt time.Time
	Cursor    string
}

// Errors returned by List.
var (
	ErrInvalidFilter = errors.New("invalid filter")
	ErrConfidential  = errors.New("events are confidential, so only an admin may filter by customer")
)

// An aggregate is represented by its first saga. The conditions let the planner start from the
// index that suits the filter, and otherwise walk the events by time.
const listSQL = `SELECT s.aggregate_type, s.aggregate_id, deciding.state, e.created_at, e.id,
	coalesce((SELECT min(o.attention) FROM ebb.sagas o WHERE ` + sameAggregate + ` AND o.attention <> ''), ''),
	EXISTS (SELECT FROM ebb.erased_payloads o WHERE ` + sameAggregate + `),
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
// ErrInvalidFilter, ErrConfidential, sagastore.ErrNoSource or a *keyring.KeyError.
func List(ctx context.Context, cfg StatusConfig, f ListFilter) ([]Summary, error) {
	redacts, err := Redacts(ctx, cfg.Store)
	if err != nil {
		return nil, err
	}
	args, err := f.args(ctx, cfg, redacts)
	if err != nil {
		return nil, err
	}
	var where strings.Builder
	for _, c := range []struct {
		applies bool
		sql     string
	}{
		{f.Source != "", "s.aggregate_type = @source"},
		{f.ID != "", "s.aggregate_id = @id"},
		{f.State != "", "deciding.state = @state AND EXISTS (SELECT FROM ebb.sagas o WHERE " + sameAggregate + " AND o.state = @state)"},
		{f.Attention, "EXISTS (SELECT FROM ebb.sagas o WHERE " + sameAggregate + " AND o.attention <> '')"},
		{f.Customer != "", "EXISTS (SELECT FROM ebb.events o WHERE " + sameAggregate + " AND o.customer = ANY (@customer))"},
		{f.After != "", "(e.created_at, e.id) < (@time, @event::uuid)"},
	} {
		if c.applies {
			where.WriteString(" AND " + c.sql)
		}
	}
	order := "e.created_at"
	if state, _ := saga.ParseState(f.State); f.State != "" && state.Open() || f.Attention || f.Customer != "" {
		order += " + interval '0'" // few rows match, and they may be old, so the planner must not walk the time index
	}
	// The best plan depends on the values, so the statement is not prepared. CollectRows returns the
	// error.
	rows, _ := cfg.Pool.Query(ctx, fmt.Sprintf(listSQL, where.String(), order), pgx.QueryExecModeExec, args)
	list, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (s Summary, err error) {
		var event string
		var encrypted bool
		err = row.Scan(&s.Aggregate, &s.ID, &s.State, &s.CreatedAt, &event, &s.Attention, &s.Erased,
			&s.Amount, &s.Currency, &s.Customer, &encrypted)
		if s.Customer != "" && (encrypted || redacts) {
			s.Customer, s.CustomerMasked = render.Mask, true
		}
		s.Cursor = s.CreatedAt.UTC().Format(time.RFC3339Nano) + "_" + event
		return s, err
	})
	if err != nil {
		return nil, fmt.Errorf("list aggregates: %w", err)
	}
	return list, nil
}

// args validates the filter and returns the arguments of listSQL.
func (f ListFilter) args(ctx context.Context, cfg StatusConfig, redacts bool) (pgx.NamedArgs, error) {
	args := pgx.NamedArgs{"source": f.Source, "id": f.ID, "state": f.State, "limit": f.Limit}
	if _, err := saga.ParseState(f.State); err != nil && f.State != "" {
		return nil, fmt.Errorf("%w: unknown state %q", ErrInvalidFilter, f.State)
	}
	if f.After != "" {
		text, id, _ := strings.Cut(f.After, "_")
		at, timeErr := time.Parse(time.RFC3339Nano, text)
		event, idErr := uuid.Parse(id)
		if timeErr != nil || idErr != nil {
			return nil, fmt.Errorf("%w: malformed cursor", ErrInvalidFilter)
		}
		args["time"], args["event"] = at, event.String()
	}
	if err := CheckSource(ctx, cfg.Store, f.Source); err != nil || f.Customer == "" {
		return args, err
	}
	forms, err := cfg.Store.StoredForms(ctx, f.Customer)
	if err != nil {
		return nil, err
	}
	if !cfg.Admin && (redacts || len(forms) > 1) { // a match would confirm a guess
		return nil, ErrConfidential
	}
	args["customer"] = forms
	return args, nil
}
