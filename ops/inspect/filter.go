package inspect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// Filter selects sagas for ListSagas, and the aggregates of those sagas for List. Empty fields match
// all. The JSON names are the console's query parameters.
type Filter struct {
	Source    string `json:"source,omitempty"`
	State     string `json:"state,omitempty"`     // one of FilterStates
	Attention bool   `json:"attention,omitempty"` // only sagas that require operator action
	// EffectRemains selects only sagas with a step whose effect remains; see saga.Step.EffectRemains.
	EffectRemains bool `json:"effect_remains,omitempty"`
	// Destination, Step and Cause must match the same step. Step is one of FilterSteps.
	Destination string `json:"destination,omitempty"`
	Step        string `json:"step,omitempty"`
	// Cause is a case-insensitive substring of the reason that a saga is retrying, requires operator
	// action or was compensated.
	Cause string `json:"cause,omitempty"`
	// From (inclusive) and Until (exclusive) limit the time of the saga's event.
	From, Until time.Time `json:"-"`
	// RejectedSince selects the sagas that a destination rejected at that time or later.
	RejectedSince time.Time `json:"-"`
}

// The values of Filter.State and Filter.Step.
var (
	FilterStates = []string{"OPEN", "RUNNING", "FAILING", "COMPENSATING", "FINISHED", "COMPLETED", "COMPENSATED", saga.PartiallyCompensated}
	FilterSteps  = []string{"waiting", "parked", "rejected"}
)

// filterTimeout bounds the filters that may scan many sagas before they find a match.
const filterTimeout = 5 * time.Second

// states returns the saga states that State stands for, as an SQL list. They are inlined so that the
// planner can use the partial indexes. State must have been validated.
func (f Filter) states() string {
	switch f.State {
	case "OPEN":
		return "('RUNNING', 'FAILING', 'COMPENSATING')"
	case "FINISHED":
		return "('COMPLETED', 'COMPENSATED')"
	case saga.PartiallyCompensated:
		return "('COMPENSATED')"
	}
	return "('" + f.State + "')"
}

// sagaConditions returns the conditions on a saga o, each with a leading AND.
func (f Filter) sagaConditions() string {
	where := when(f.State != "", "o.state IN "+f.states()) + when(f.Attention, "o.attention <> ''") +
		when(f.requiresRemainingEffect(), "o.id = ANY (ARRAY(SELECT t.saga_id FROM "+remainingSteps+"))") +
		when(f.State == saga.Compensated.String(), "NOT EXISTS (SELECT FROM "+remainingSteps+" AND t.saga_id = o.id)") +
		when(!f.RejectedSince.IsZero(), "o.cause <> '' AND o.failing_since >= @rejected")
	if f.Step == "" && f.Cause == "" {
		return where + when(f.Destination != "", "EXISTS (SELECT FROM ebb.steps t WHERE t.saga_id = o.id AND t.destination = @destination)")
	}
	if f.Step == "rejected" { // many may match, and a subquery would read them all
		// With both conditions on the cause, the planner would expect few matches and sort them all.
		return where + when(f.Destination == "", "o.cause <> ''") + when(f.Destination != "", "o.cause = @destination") +
			f.causeIn("o.reason")
	}
	// With IN, the planner overestimates the matches and scans all sagas.
	return where + " AND o.id = ANY (ARRAY(" + strings.Join(f.stepQueries(), " UNION ALL ") + "))"
}

func (f Filter) requiresRemainingEffect() bool {
	return f.EffectRemains || f.State == saga.PartiallyCompensated
}

// stepQueries returns the queries for the sagas that match Step and Cause, one per partial index.
func (f Filter) stepQueries() (out []string) {
	cause := f.causeIn("reason")
	steps := func(state string) string {
		return "SELECT saga_id FROM ebb.steps WHERE " + state + when(f.Destination != "", "destination = @destination") + cause
	}
	if f.Step == "" || f.Step == "waiting" {
		out = append(out, steps("state = 'CALLING'"), steps("state = 'EXPECTED'"), steps("state IN ('READY', 'RESOLVING') AND "+awaitsEbb))
	}
	if f.Step == "" || f.Step == "parked" {
		out = append(out, steps("state = 'PARKED'"))
	}
	switch {
	case f.Step == "" && f.Destination == "":
		out = append(out, "SELECT id FROM ebb.sagas WHERE state <> 'COMPLETED'"+cause,
			"SELECT id FROM ebb.sagas WHERE attention <> ''"+f.causeIn("attention"))
	case f.Step == "":
		out = append(out, "SELECT id FROM ebb.sagas WHERE cause <> '' AND cause = @destination"+cause)
	}
	return out
}

// sourceCondition returns the condition on the source of an event e.
func (f Filter) sourceCondition() string { return when(f.Source != "", "e.aggregate_type = @source") }

// timeConditions returns the conditions on the time of the event with the given alias.
func (f Filter) timeConditions(event string) string {
	return when(!f.From.IsZero(), event+".created_at >= @from") + when(!f.Until.IsZero(), event+".created_at < @until")
}

// causeIn returns the condition that a column contains Cause.
func (f Filter) causeIn(column string) string {
	return when(f.Cause != "", "strpos(lower("+column+"), lower(@cause)) > 0")
}

func when(applies bool, condition string) string {
	if !applies {
		return ""
	}
	return " AND " + condition
}

// sparse reports whether few sagas match. They may be old, so the planner must not walk the time
// index.
func (f Filter) sparse() bool {
	state, err := saga.ParseState(f.State)
	return err == nil && state.Open() || f.State == "OPEN" || f.Attention || f.Cause != "" || f.Step == "waiting" || f.Step == "parked" ||
		!f.RejectedSince.IsZero() || f.requiresRemainingEffect()
}

// sortKey returns the expression that sorts events e by time.
func sortKey(sparse bool) string {
	if sparse {
		return "e.created_at + interval '0'"
	}
	return "e.created_at"
}

func (f Filter) validate(ctx context.Context, store *sagastore.Store) error {
	switch {
	case f.State != "" && !slices.Contains(FilterStates, f.State):
		return fmt.Errorf("%w: unknown state %q; use one of %s", ErrInvalidFilter, f.State, strings.Join(FilterStates, ", "))
	case f.Step != "" && !slices.Contains(FilterSteps, f.Step):
		return fmt.Errorf("%w: unknown step status %q; use one of %s", ErrInvalidFilter, f.Step, strings.Join(FilterSteps, ", "))
	case !f.Until.IsZero() && !f.From.Before(f.Until):
		return fmt.Errorf("%w: the start time %s is not before the end time %s", ErrInvalidFilter, formatTime(&f.From), formatTime(&f.Until))
	}
	if err := CheckSource(ctx, store, f.Source); err != nil || f.Destination == "" {
		return err
	}
	_, err := store.VersionOf(ctx, f.Destination, 1)
	if errors.Is(err, sagastore.ErrUnknownVersion) {
		return fmt.Errorf("%w: %q", sagastore.ErrNoDestination, f.Destination)
	}
	return err
}

// queryFiltered runs a query that contains the conditions of f, which must have been validated.
func queryFiltered[T any](ctx context.Context, db Database, f Filter, sql string, args pgx.NamedArgs, scan pgx.RowToFunc[T]) ([]T, error) {
	maps.Copy(args, pgx.NamedArgs{
		"source": f.Source, "destination": f.Destination, "cause": f.Cause, "from": f.From, "until": f.Until, "rejected": f.RejectedSince,
	})
	if f.Destination+f.Step+f.Cause != "" {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, filterTimeout,
			fmt.Errorf("%w: the query timed out after %s; narrow the time range", ErrInvalidFilter, filterTimeout))
		defer cancel()
	}
	// The best plan depends on the values, so the statement is not prepared. CollectRows returns the
	// error.
	rows, _ := db.Query(ctx, sql, pgx.QueryExecModeExec, args)
	list, err := pgx.CollectRows(rows, scan)
	if cause := context.Cause(ctx); err != nil && errors.Is(cause, ErrInvalidFilter) {
		return nil, cause
	}
	return list, err
}

// ListSagas returns up to limit matching sagas with their wait reasons, latest event first. after is
// the last saga of the previous page, or zero. It may return ErrInvalidFilter, or sagastore's
// ErrNoSource, ErrNoDestination or ErrNoSaga.
func ListSagas(ctx context.Context, cfg StatusConfig, f Filter, after saga.ID, limit int) ([]sagastore.SagaView, error) {
	if err := f.validate(ctx, cfg.Store); err != nil {
		return nil, err
	}
	paged := after != saga.ID{}
	if paged {
		if _, err := cfg.Store.SagaOf(ctx, after); err != nil {
			return nil, err
		}
	}
	sql := "SELECT e.id FROM ebb.events e JOIN ebb.sagas o USING (id) WHERE true" +
		f.sourceCondition() + f.timeConditions("e") + f.sagaConditions() +
		when(paged, "(e.created_at, e.id) < ((SELECT created_at FROM ebb.events WHERE id = @after::uuid), @after::uuid)") +
		" ORDER BY " + sortKey(f.sparse()) + " DESC, e.id DESC LIMIT @limit"
	ids, err := queryFiltered(ctx, cfg.Pool, f, sql, pgx.NamedArgs{"after": after.String(), "limit": limit},
		func(row pgx.CollectableRow) (id saga.ID, err error) {
			err = row.Scan((*[16]byte)(&id))
			return id, err
		})
	if err != nil {
		return nil, fmt.Errorf("list sagas: %w", err)
	}
	return explained(ctx, cfg, ids)
}

// explained returns sagas with their wait reasons.
func explained(ctx context.Context, cfg StatusConfig, ids []saga.ID) ([]sagastore.SagaView, error) {
	sagas, err := cfg.Store.SagasByID(ctx, ids)
	if err != nil {
		return nil, err
	}
	return sagas, Explain(ctx, cfg.Pool, cfg.Store, sagas)
}
