package bulk

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// Effect describes what an operation would do to a step.
type Effect string

// Effect values.
const (
	AlreadyDone Effect = "already done"
	Call        Effect = "call"
	Undo        Effect = "undo"
	UndoAndDo   Effect = "undo, then call"
	Repeat      Effect = "call, without undo" // the earlier call stays in effect
	InDoubt     Effect = "in doubt"           // looked up, or resent under the same key
	Manual      Effect = "manual"             // the order is affected, but this part is not undone automatically
	Skip        Effect = "skip"
)

// PlannedSteps counts a destination's steps that share the same effect.
type PlannedSteps struct {
	Destination string `json:"destination,omitempty"` // empty for a whole order
	Effect      Effect `json:"effect"`
	// Reason explains why the steps are skipped.
	Reason string `json:"reason,omitempty"`
	Steps  int    `json:"steps"`
}

// UndoneOrder is an order with steps that would be undone.
type UndoneOrder struct {
	Order string `json:"order"`
	// Calls describes the undo calls in execution order, such as "refund 467.48 USD (TXN-1)".
	Calls []string `json:"what"`
}

// Total is the total value of the orders in one currency.
type Total struct {
	Orders int `json:"orders"`
	// Currency and Amount are empty for aggregates that have none, such as another service's
	// invoices. Amount has full precision.
	Currency string `json:"currency,omitempty"`
	Amount   string `json:"amount,omitempty"`
}

// Plan describes what an operation would do.
type Plan struct {
	Header
	Steps  []PlannedSteps `json:"steps"`
	Undone []UndoneOrder  `json:"undone,omitempty"`
	// Totals sums the affected orders by currency.
	Totals []Total `json:"totals"`
	// Seconds is the minimum duration under the operation's and the destinations' rate limits, or 0
	// if there are no limits.
	Seconds int64 `json:"seconds,omitempty"`

	items []planItem
	named bool // the selection names one order or saga
}

// Blocked returns ErrBlocked with the reason if the plan is for one order or saga and its state
// forbids the action. That differs from having nothing to do.
func (p Plan) Blocked() error {
	for _, step := range p.Steps {
		if p.named && p.Items == 0 && step.Effect == Skip {
			return fmt.Errorf("%w: %s", ErrBlocked, strings.TrimPrefix(step.Destination+": "+step.Reason, ": "))
		}
	}
	return nil
}

// errDryRun rolls back the planning transaction.
var errDryRun = errors.New("dry run")

// NewPlan returns the plan for the given selection and rate, which it computes by applying the
// transitions and rolling them back. Unlike Preview, it does not save the plan.
func NewPlan(ctx context.Context, pool *pgxpool.Pool, store *sagastore.Store, s Selection, rate int) (Plan, error) {
	if err := s.checkFilters(); err != nil {
		return Plan{}, err
	}
	named, err := s.namedSagas(ctx, pool, store)
	if err != nil {
		return Plan{}, err
	}
	p := planner{
		pool: pool, store: store, action: s.Action,
		counts: map[PlannedSteps]int{}, undone: map[string]int{}, skipped: map[sagastore.SelectedStep]bool{},
		plan: Plan{Header: Header{Action: s.Action, Selection: s.String(), target: s.Target(), rate: rate}, named: s.ID != ""},
	}
	if err := p.build(ctx, s.args(named)); err != nil {
		return Plan{}, fmt.Errorf("plan: %w", err)
	}
	return p.plan, nil
}

func (p *planner) build(ctx context.Context, args pgx.NamedArgs) error {
	versions, err := p.store.Versions(ctx) // first, so that a change during the preview makes the plan stale
	if err != nil {
		return err
	}
	p.latest = sagastore.Latest(versions)
	rows, err := p.pool.Query(ctx, selections[p.action]+" ORDER BY number", args)
	if err != nil {
		return err
	}
	steps, _, err := collectSteps(rows)
	if err != nil {
		return err
	}
	if err := p.countExcluded(ctx, args); err != nil {
		return err
	}
	if p.orders, err = p.store.AggregatesOf(ctx, sagaIDs(steps)); err != nil {
		return err
	}
	if err := p.addUnreadOrders(ctx, steps); err != nil {
		return err
	}
	for _, chunk := range p.chunks(steps) {
		if err := p.add(ctx, chunk); err != nil {
			return err
		}
	}
	// A step shown as skipped must not run, even if it becomes possible later.
	return p.setItems(ctx, slices.DeleteFunc(steps, func(t sagastore.SelectedStep) bool { return p.skipped[t] }))
}

// countExcluded reports what matches the filters but is not selected by the action's query.
func (p *planner) countExcluded(ctx context.Context, args pgx.NamedArgs) (err error) {
	if p.action == Replay {
		var n int
		err = p.pool.QueryRow(ctx, "SELECT count(*) "+fmt.Sprintf(events, "EXISTS"), args).Scan(&n)
		p.count(PlannedSteps{Destination: p.plan.target, Effect: AlreadyDone}, n)
	}
	if p.action == Again || p.action == Redo {
		err = p.countRenamed(ctx, maps.Clone(args))
	}
	return err
}

// countRenamed reports the calls made under the destination's other names. Those have no newer file
// to redo them with, and resending them would not be ordered with the calls of the current name.
func (p *planner) countRenamed(ctx context.Context, args pgx.NamedArgs) error {
	for _, name := range sagastore.Lineage(p.latest, p.plan.target) {
		if name == p.plan.target {
			continue
		}
		args["destination"] = name
		var n int
		if err := p.pool.QueryRow(ctx, "SELECT count(*) FROM ("+selections[p.action]+") AS calls", args).Scan(&n); err != nil {
			return err
		}
		p.count(PlannedSteps{Destination: name, Effect: Skip, Reason: "the call was made before the rename to " + p.plan.target}, n)
	}
	return nil
}

// chunks splits steps without separating those of one order: each chunk is simulated and rolled
// back on its own, and a step may be possible only after an earlier one.
func (p *planner) chunks(steps []sagastore.SelectedStep) (out [][]sagastore.SelectedStep) {
	index := map[sagastore.Key]int{}
	for _, t := range steps {
		at, known := index[p.orders[t.Saga]]
		if !known {
			at = len(index) / chunkSize
			index[p.orders[t.Saga]] = at
		}
		if at == len(out) {
			out = append(out, nil)
		}
		out[at] = append(out[at], t)
	}
	return out
}

// setItems sets the steps that the plan executes, and everything derived from them.
func (p *planner) setItems(ctx context.Context, steps []sagastore.SelectedStep) (err error) {
	sagas, orders := make([]pgtype.UUID, len(steps)), map[sagastore.Key]bool{}
	p.plan.Items, p.plan.items = len(steps), make([]planItem, len(steps))
	for i, t := range steps {
		p.plan.items[i] = planItem{i + 1, t.Saga.String(), t.Dest, t.Dir.String(), t.Epoch, 0}
		if v := p.latest[t.Dest]; v != nil {
			p.plan.items[i].Version = v.Version
		}
		sagas[i], orders[p.orders[t.Saga]] = pgtype.UUID{Bytes: t.Saga, Valid: true}, true
	}
	p.plan.Summary = map[Action]string{
		Retry:      "Retry " + plural(len(steps), "step"),
		Replay:     "Replay " + plural(len(steps), "event") + " to " + p.plan.target,
		Again:      "Resend " + plural(len(steps), "call") + " to " + p.plan.target,
		Redo:       "Undo and redo " + plural(len(steps), "call") + " to " + p.plan.target,
		Cancel:     "Cancel " + plural(len(orders), "order"),
		Compensate: "Release the hold and compensate " + plural(len(orders), "order"),
	}[p.action]
	if at, ok := p.counts[PlannedSteps{Destination: p.plan.target, Effect: Repeat}]; ok {
		p.plan.Summary += fmt.Sprintf(" (%d cannot be undone and will take effect twice)", p.plan.Steps[at].Steps)
	}
	if p.plan.Totals, err = orderTotals(ctx, p.pool, sagas); err != nil {
		return err
	}
	p.plan.Seconds, err = p.seconds(ctx, len(steps), p.plan.rate)
	return err
}

func plural(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

func sagaIDs(steps []sagastore.SelectedStep) []saga.ID {
	sagas := make([]saga.ID, len(steps))
	for i, t := range steps {
		sagas[i] = t.Saga
	}
	return sagas
}

// planner builds a Plan.
type planner struct {
	pool    *pgxpool.Pool
	store   *sagastore.Store
	action  Action
	plan    Plan
	latest  map[string]*sagastore.Version
	counts  map[PlannedSteps]int // index in plan.Steps
	undone  map[string]int       // index in plan.Undone, by order
	orders  map[saga.ID]sagastore.Key
	skipped map[sagastore.SelectedStep]bool
}

func (p *planner) count(entry PlannedSteps, steps int) {
	at, known := p.counts[entry]
	if !known && steps > 0 {
		at = len(p.plan.Steps)
		p.counts[entry], p.plan.Steps = at, append(p.plan.Steps, entry)
	}
	if steps > 0 {
		p.plan.Steps[at].Steps += steps
	}
}

// add simulates the steps and adds their effects to the plan.
func (p *planner) add(ctx context.Context, steps []sagastore.SelectedStep) error {
	results, err := p.simulate(ctx, steps)
	if err != nil {
		return err
	}
	var sagas []saga.ID
	for _, r := range results {
		entry := PlannedSteps{Destination: r.Dest, Effect: p.effect(r)}
		if r.Err != nil {
			entry.Reason = r.Err.Error()
		}
		p.count(entry, 1)
		sagas = append(sagas, r.Saga)
	}
	orders, err := p.store.AggregatesOf(ctx, sagas)
	if err != nil {
		return err
	}
	descriptions, err := inspect.Undos(ctx, p.pool, p.store, sagas)
	if err != nil {
		return err
	}
	for _, r := range results {
		if effect := p.effect(r); effect != Undo && effect != UndoAndDo {
			continue
		}
		order := orders[r.Saga].ID
		at, known := p.undone[order]
		if !known {
			at = len(p.plan.Undone)
			p.undone[order], p.plan.Undone = at, append(p.plan.Undone, UndoneOrder{Order: order})
		}
		p.plan.Undone[at].Calls = append(p.plan.Undone[at].Calls, descriptions[inspect.Call{Saga: r.Saga, Destination: r.Dest}])
	}
	return nil
}

// simulate returns the result of applying the action to the steps, without committing it.
func (p *planner) simulate(ctx context.Context, steps []sagastore.SelectedStep) (results []sagastore.Released, err error) {
	if p.action == Cancel {
		return p.simulateCancels(ctx, steps)
	}
	if p.action == Compensate {
		return p.store.PreviewRelease(ctx, sagaIDs(steps))
	}
	err = transitions(p.store)[p.action](ctx, steps, len(steps), sagastore.Action{Who: "plan", Reason: "plan"},
		func(_ context.Context, _ pgx.Tx, r []sagastore.Released) error {
			results = r
			return errDryRun
		})
	if errors.Is(err, errDryRun) {
		err = nil
	}
	for _, r := range results {
		p.skipped[r.SelectedStep] = r.Err != nil
	}
	return results, err
}

func (p *planner) effect(r sagastore.Released) Effect {
	switch {
	case p.skipped[r.SelectedStep]:
		return Skip
	case r.Err != nil:
		return Manual
	case r.InDoubt:
		return InDoubt
	case r.Dir == saga.Undo:
		return Undo
	case r.State == saga.Succeeded: // until it is undone
		return UndoAndDo
	case p.action == Redo: // "undo: none"
		return Repeat
	}
	return Call
}

// seconds returns the minimum duration of the planned calls.
func (p *planner) seconds(ctx context.Context, items, rate int) (int64, error) {
	var minimum time.Duration
	if rate > 0 {
		minimum = time.Duration(items) * time.Second / time.Duration(rate)
	}
	versions, err := p.store.Versions(ctx)
	if err != nil {
		return 0, err
	}
	latest, calls := sagastore.Latest(versions), map[string]int{}
	for _, entry := range p.plan.Steps {
		switch entry.Effect {
		case Call, Undo, InDoubt:
			calls[entry.Destination] += entry.Steps
		case UndoAndDo:
			calls[entry.Destination] += 2 * entry.Steps
		case AlreadyDone, Manual, Skip:
		}
	}
	for name, n := range calls {
		if file, err := config.Parse(name, latest[name].Source); err == nil {
			minimum = max(minimum, time.Duration(n)*file.Limits.RateInterval)
		}
	}
	return int64(minimum.Round(time.Second) / time.Second), nil
}

// totalsSQL totals the orders of the given sagas, counting each order once.
const totalsSQL = `SELECT count(*), coalesce(o.currency, ''), coalesce(sum(round(o.total_amount, o.amount_scale))::text, '')
FROM (SELECT aggregate_type, aggregate_id FROM ebb.events WHERE id = ANY ($1::uuid[])
	UNION SELECT 'order', id::text FROM orders.orders WHERE created_event = ANY ($1::uuid[])) AS s
LEFT JOIN orders.orders o ON s.aggregate_type = 'order' AND o.id = CASE
	WHEN s.aggregate_id ~ '^[0-9]{1,18}$' THEN s.aggregate_id::bigint END
GROUP BY o.currency ORDER BY o.currency`

func orderTotals(ctx context.Context, pool *pgxpool.Pool, sagas []pgtype.UUID) ([]Total, error) {
	rows, err := pool.Query(ctx, totalsSQL, sagas)
	if err != nil {
		return nil, fmt.Errorf("sum order totals: %w", err)
	}
	list, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Total])
	if err != nil {
		return nil, fmt.Errorf("sum order totals: %w", err)
	}
	return list, nil
}
