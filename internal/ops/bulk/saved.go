package bulk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// planTTL is how long a plan can be executed after its preview.
const planTTL = time.Hour

// Header identifies a plan and states its size.
type Header struct {
	// ID identifies the plan for execution. It is empty if there is nothing to do.
	ID     string `json:"plan,omitempty"`
	Action Action `json:"action"`
	// Selection describes the filters.
	Selection string `json:"selection,omitempty"`
	// Summary is the action with its size, such as "Cancel 351 bookings".
	Summary string `json:"summary"`
	// Items is the number of steps, sagas or dead letters that the plan affects.
	Items int `json:"items"`

	target string
	rate   int
}

// planItem is a step or saga of a saved plan, with the column names of ebb.operation_items.
type planItem struct {
	Number      int       `json:"number"`
	Saga        uuid.UUID `json:"saga_id"`
	Destination string    `json:"destination"`
	Direction   string    `json:"direction"`
	Epoch       int64     `json:"epoch"`
	basis
	// Lane groups the items that are paced together.
	Lane string `json:"lane,omitempty"`
	// Answer is the stored form of the item's own resolve.Request, if the plan is for an answer sheet.
	Answer []byte `json:"answer,omitempty"`
	// Version is the destination's latest version at preview time. It is stored only in the plan.
	Version int `json:"version,omitempty"`

	AggregateType string `json:"aggregate_type"`
	AggregateID   string `json:"aggregate_id"`
}

// save stores the plan with a non-nil slice of items, and sets its ID. It deletes the expired plans, but leaves
// those that have a report to retention.
func (h *Header) save(ctx context.Context, pool *pgxpool.Pool, items any) error {
	encoded, err := json.Marshal(items)
	if err == nil {
		err = pool.QueryRow(ctx, `WITH expired AS (
	DELETE FROM ebb.plans WHERE created_at < statement_timestamp() - $7::interval AND reported_at IS NULL
)
INSERT INTO ebb.plans (action, target, selection, summary, rate, items) VALUES ($1, $2, $3, $4, $5, $6::text::json) RETURNING id::text`,
			h.Action, h.target, h.Selection, h.Summary, h.rate, string(encoded), planTTL).Scan(&h.ID)
	}
	if err != nil {
		return fmt.Errorf("save plan: %w", err)
	}
	return nil
}

// load returns a saved plan and its items as a JSON array.
func load(ctx context.Context, pool *pgxpool.Pool, id string) (h Header, items []byte, err error) {
	var key pgtype.UUID
	if err := key.Scan(id); err != nil {
		return h, nil, fmt.Errorf("%w: plan must be an ID returned by a preview", ErrInvalid)
	}
	err = pool.QueryRow(ctx, `SELECT id::text, action, target, selection, summary, rate, json_array_length(items), items::text
FROM ebb.plans WHERE id = $1 AND created_at >= statement_timestamp() - $2::interval`, key, planTTL).
		Scan(&h.ID, &h.Action, &h.target, &h.Selection, &h.Summary, &h.rate, &h.Items, &items)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return h, nil, ErrNoPlan
	case err != nil:
		return h, nil, fmt.Errorf("load plan: %w", err)
	}
	return h, items, nil
}

// loadFor is like load for a plan that must have the given action and target.
func loadFor[T any](ctx context.Context, pool *pgxpool.Pool, id string, action Action, target string) (h Header, items []T, err error) {
	h, encoded, err := load(ctx, pool, id)
	switch {
	case err != nil:
		return h, nil, err
	case h.Action != action:
		return h, nil, fmt.Errorf("%w: the plan's action is %s, not %s", ErrInvalid, h.Action.Verb(), action.Verb())
	case h.target != target && (action == Resolve || action == Decide): // such a target means nothing to a person
		return h, nil, fmt.Errorf("%w: the plan is for another command, or has other arguments or options", ErrInvalid)
	case h.target != target:
		return h, nil, fmt.Errorf("%w: the plan is for %s, not %s", ErrInvalid, h.target, target)
	}
	err = json.Unmarshal(encoded, &items)
	return h, items, err
}

// Saved returns the header of a saved plan. It returns ErrNoPlan if there is none, or ErrInvalid if
// the plan has a different action or target (see Selection.Target and DeadLetterResolver.Target).
func Saved(ctx context.Context, pool *pgxpool.Pool, id string, action Action, target string) (Header, error) {
	h, _, err := loadFor[json.RawMessage](ctx, pool, id, action, target)
	return h, err
}

// TargetOf returns the target of a saved plan (see Selection.Target), or ErrNoPlan.
func TargetOf(ctx context.Context, pool *pgxpool.Pool, id string) (string, error) {
	h, _, err := load(ctx, pool, id)
	return h.target, err
}

// Preview plans an action and saves the plan for Start or ReleaseHold, unless there is nothing to
// do. rate is the maximum number of items per second, or 0 for no limit. Only Replay needs
// backfill. Preview may return ErrInvalid, ErrBlocked, sagastore.ErrNoDestination,
// sagastore.ErrNoSource, sagastore.ErrUnknownVersion or an error from inspect.Resolve.
func Preview(ctx context.Context, cfg inspect.StatusConfig, s Selection, rate int, backfill Backfill) (Plan, error) {
	if err := s.Validate(); err != nil {
		return Plan{}, err
	}
	if rate < 0 || rate > math.MaxInt32 {
		return Plan{}, fmt.Errorf("%w: rate %d is out of range", ErrInvalid, rate)
	}
	if err := s.CheckNames(ctx, cfg.Store); err != nil { // before the backfill, which can take long
		return Plan{}, err
	}
	if err := s.backfill(ctx, cfg.Store.Inbox, backfill); err != nil {
		return Plan{}, err
	}
	plan, err := NewPlan(ctx, cfg, s, rate)
	if err != nil {
		return plan, err
	}
	if plan.Items == 0 && (s.Action != Compensate || s.HasFilters()) {
		return plan, nil
	}
	if plan.Items == 0 { // an empty hold still has to be lifted
		backlogs, err := cfg.Store.Views.Backlogs(ctx, s.Destination)
		if err != nil {
			return plan, err
		}
		if !backlogs[s.Destination].OnHold {
			return plan, nil
		}
	}
	err = plan.save(ctx, cfg.Pool, plan.items)
	return plan, err
}

const startSQL = `WITH started AS (
	INSERT INTO ebb.operations (plan, action, selection, rate, who, reason, target) VALUES ($1::text::uuid, $2, $3, $4, $5, $6, $8)
	ON CONFLICT (plan) DO NOTHING RETURNING id
) INSERT INTO ebb.operation_items
	(operation, number, saga_id, destination, direction, epoch, aggregate_type, aggregate_id, fingerprint, answer, lane, history, dead_letter)
SELECT started.id, number, saga_id, destination, direction, epoch, aggregate_type, aggregate_id, fingerprint, decode(answer, 'base64'),
	coalesce(lane, ''), coalesce(history, ''), coalesce("deadLetter", 0)
FROM started, json_to_recordset($7::text::json) AS i (number int, saga_id uuid, destination text, direction text, epoch bigint,
	aggregate_type text, aggregate_id text, fingerprint text, answer text, lane text, history text, "deadLetter" bigint)`

// checkVersions returns ErrStale if the plan has not been started and one of its destinations has
// changed since the preview.
func checkVersions(ctx context.Context, pool *pgxpool.Pool, plan string) error {
	var changed string
	err := pool.QueryRow(ctx, `SELECT coalesce(string_agg(DISTINCT d.name, ', '), '')
FROM ebb.plans p, json_to_recordset(p.items) AS i (destination text, version int), ebb.destinations d
WHERE p.id = $1::text::uuid AND d.name = i.destination AND d.version > i.version
	AND NOT EXISTS (SELECT FROM ebb.operations WHERE plan = p.id)`, plan).Scan(&changed)
	if err != nil {
		return fmt.Errorf("check plan %s: %w", plan, err)
	}
	if changed != "" {
		return fmt.Errorf("%s: %w", changed, ErrStale)
	}
	return nil
}

// Start creates an operation from a saved plan and returns its ID. Starting the same plan again
// returns the same operation. Start may return ErrNoPlan, ErrStale, ErrInvalid or
// sagastore.ErrNoReason.
func Start(ctx context.Context, pool *pgxpool.Pool, plan string, by sagastore.Action) (id int64, err error) {
	if by.Who == "" || by.Reason == "" {
		return 0, sagastore.ErrNoReason
	}
	h, items, err := load(ctx, pool, plan)
	if err != nil {
		return 0, err
	}
	if selections[h.Action] == nil || h.Action == Compensate {
		return 0, fmt.Errorf("%w: a %s plan does not start an operation", ErrInvalid, h.Action)
	}
	if err := checkVersions(ctx, pool, h.ID); err != nil {
		return 0, err
	}
	_, err = pool.Exec(ctx, startSQL, h.ID, h.Action, h.Selection, h.rate, by.Who, by.Reason, string(items), h.target)
	if err == nil {
		err = pool.QueryRow(ctx, "SELECT id FROM ebb.operations WHERE plan = $1::text::uuid", h.ID).Scan(&id)
	}
	if err != nil {
		return 0, fmt.Errorf("start plan %s: %w", h.ID, err)
	}
	return id, nil
}

// ReleaseHold executes a saved Compensate plan. Sagas that failed or changed after the preview stay
// on hold. See Start for the possible errors.
func ReleaseHold(
	ctx context.Context, pool *pgxpool.Pool, compensations *sagastore.Compensations, destination, plan string, by sagastore.Action,
) (sagastore.HoldRelease, error) {
	_, items, err := loadFor[planItem](ctx, pool, plan, Compensate, destination)
	if err != nil {
		return sagastore.HoldRelease{}, err
	}
	sagas := make([]sagastore.HeldSaga, len(items))
	for i, item := range items {
		sagas[i] = sagastore.HeldSaga{ID: saga.ID(item.Saga), Fingerprint: item.Fingerprint}
	}
	return compensations.ReleaseHold(ctx, destination, sagas, by)
}
