package bulk

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/sheet"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// doubtfulCall is a step that an answer sheet asks about.
type doubtfulCall struct {
	sagastore.SelectedStep
	// sentUntil is saga.Step.SentUntil. visibleAt adds how long the destination may take to show a call.
	sentUntil, visibleAt time.Time
	// mayBeInFlight reports whether visibleAt is still to come.
	mayBeInFlight bool
}

// question returns the ID of the call's row. An answer is true only of the attempts that the operator has looked for, so the
// ID changes with each further one. The epoch counts the attempts that Ebb has recorded, and sentUntil covers those that a
// failover may have lost.
//
// With the epoch alone, a failover that loses the resend which a sheet has caused would let the
// same sheet charge again.
func (c doubtfulCall) question() string {
	return sheet.QuestionID(c.Saga, c.Dest, c.Dir, c.Epoch, c.sentUntil.UnixMicro())
}

// findDoubtfulCalls returns the parked steps in doubt that match a predicate, with each aggregate's earlier events first.
// A step with an open conflict is left out, because its destination has already given an answer. So is a resend that
// raises another question; see saga.Step.AsksIfStillNeeded.
func findDoubtfulCalls(ctx context.Context, cfg inspect.StatusConfig, p inspect.Predicate) ([]doubtfulCall, error) {
	versions, err := cfg.Store.Definitions.Versions(ctx)
	if err != nil {
		return nil, err
	}
	query := `SELECT t.saga_id, t.destination, t.direction, t.epoch, coalesce(t.sent_until, t.updated_at),
	t.spec_version, statement_timestamp()
FROM ` + sagaSteps + ` WHERE t.state = 'PARKED' AND t.doubt <> '' AND t.conflict <> 'open'
	AND (t.reason_code, t.doubt) <> ('` + string(saga.ReasonLaterCalls) + `', 'success')` + p.Steps() + `
ORDER BY o.aggregate_version, e.created_at, e.id`
	rows, _ := cfg.Pool.Query(ctx, query, p.Args()) // CollectRows returns the error
	calls, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (doubtfulCall, error) {
		var c doubtfulCall
		var direction string
		var version int
		var now time.Time
		err := row.Scan((*[16]byte)(&c.Saga), &c.Dest, &direction, &c.Epoch, &c.sentUntil, &version, &now)
		if err != nil {
			return c, err
		}
		c.Dir, err = saga.ParseDirection(direction)
		if err != nil {
			return c, err
		}
		c.visibleAt = c.sentUntil
		if i := slices.IndexFunc(versions, func(v *sagastore.Version) bool { return v.Name == c.Dest && v.Version == version }); i >= 0 {
			c.visibleAt = c.sentUntil.Add(versions[i].Rules.ConsistencyDelayFor(c.Dir))
		}
		c.mayBeInFlight = c.visibleAt.After(now)
		return c, nil
	})
	if err != nil {
		return nil, fmt.Errorf("find the calls in doubt: %w", err)
	}
	return calls, nil
}

// Questions returns the rows of an answer sheet for the calls in doubt that match a filter. The filter must name a
// destination, and its direction is do by default. Questions returns ErrInvalid if there are more than sheet.MaxRows,
// and otherwise the errors of Preview.
func Questions(ctx context.Context, cfg inspect.StatusConfig, f inspect.Filter) ([]sheet.Question, error) {
	if f.Direction == "" {
		f.Direction = saga.Do.String()
	}
	if f.Destination == "" {
		return nil, fmt.Errorf("%w: an answer sheet requires a destination", ErrInvalid)
	}
	if err := f.Validate(); err != nil {
		return nil, err
	}
	if err := f.CheckNames(ctx, cfg.Store); err != nil {
		return nil, err
	}
	predicate, err := f.Compile(ctx, cfg, inspect.Resolve)
	if err != nil {
		return nil, err
	}
	calls, err := findDoubtfulCalls(ctx, cfg, predicate)
	if err != nil {
		return nil, err
	}
	if len(calls) > sheet.MaxRows {
		excess := fmt.Sprintf("%s calls are in doubt, but a sheet holds %s", wording.Number(len(calls)), wording.Number(sheet.MaxRows))
		return nil, &wording.FieldError{
			Field:   "since",
			Problem: excess + ". Divide them with Created since and Created before",
			Err:     fmt.Errorf("%w: %s; divide them by time, with since and until", ErrInvalid, excess),
		}
	}

	versions, err := cfg.Store.Definitions.Versions(ctx)
	if err != nil {
		return nil, err
	}
	names := sagastore.Lineage(sagastore.Latest(versions), f.Destination)
	reviser := endpoint.NewReviser(endpoint.StoreOf(cfg.Store))
	questions := make([]sheet.Question, len(calls))
	for i, call := range calls {
		questions[i], err = describeCall(ctx, cfg, reviser, call, names)
		if err != nil {
			return nil, err
		}
	}
	return questions, nil
}

// callFactsSQL selects, for step ($1, $2, $3), the ID of its event, the amount of its aggregate, the earliest time at which it
// can have been sent, and the number of the aggregate's other calls to the destination, whose names are $4.
const callFactsSQL = `SELECT coalesce(nullif(e.published_id, ''), e.id::text), coalesce(c.amount::text, ''), coalesce(c.currency, ''),
	coalesce(t.first_sent_at, least(e.occurred_at, e.created_at)),
	(SELECT count(*) FROM ebb.sagas o JOIN ebb.steps other ON other.saga_id = o.id
		WHERE o.aggregate_type = e.aggregate_type AND o.aggregate_id = e.aggregate_id AND o.id <> e.id
			AND other.destination = ANY ($4) AND other.direction = $3
			AND (other.first_sent_at IS NOT NULL OR other.state IN ('SUCCEEDED', 'REJECTED')))
FROM ebb.events e JOIN ebb.steps t ON t.saga_id = e.id AND t.destination = $2 AND t.direction = $3
LEFT JOIN LATERAL (
	SELECT created.amount, created.currency FROM ebb.sagas o JOIN ebb.events created USING (id)
	WHERE o.aggregate_type = e.aggregate_type AND o.aggregate_id = e.aggregate_id AND o.aggregate_version <= e.aggregate_version
		AND created.is_create
	ORDER BY o.aggregate_version DESC LIMIT 1
) AS c ON true
WHERE e.id = $1`

// describeCall returns the row of a call. names lists the current and former names of its destination.
func describeCall(
	ctx context.Context, cfg inspect.StatusConfig, reviser *endpoint.Reviser, call doubtfulCall, names []string,
) (sheet.Question, error) {
	step, err := cfg.Store.Steps.OpenStep(ctx, call.Saga, call.Dest, call.Dir)
	if err != nil {
		return sheet.Question{}, err
	}
	q := sheet.Question{ID: call.question(), Source: step.Aggregate.Type, AggregateID: step.Aggregate.ID, Key: step.Key}
	row := cfg.Pool.QueryRow(ctx, callFactsSQL, [16]byte(call.Saga), call.Dest, call.Dir.String(), names)
	if err := row.Scan(&q.EventID, &q.Amount, &q.Currency, &q.SentFrom, &q.OtherCalls); err != nil {
		return q, fmt.Errorf("describe the call of saga %s: %w", call.Saga, err)
	}

	// A sheet shows whole seconds, which must not make the period shorter.
	q.SentFrom = q.SentFrom.Truncate(time.Second).UTC()
	q.SentUntil = call.visibleAt.Truncate(time.Second).Add(time.Second).UTC()

	secret, err := cfg.Store.Keys.KeySecret(ctx)
	if err != nil {
		return q, err
	}
	hasEarlierRequest := step.Key != secret.Key(call.Saga, call.Dest, call.Dir, 1)
	if hasEarlierRequest {
		q.OtherCalls++
	}
	q.Needs, err = reviser.NeededFields(ctx, step)
	return q, err
}
