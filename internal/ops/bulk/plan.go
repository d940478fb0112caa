package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Effect describes what an operation would do to a step.
type Effect string

// Effect values.
const (
	AlreadyDone Effect = "already done"
	Call        Effect = "call"
	Undo        Effect = "undo"
	UndoLater   Effect = "undo later" // after another step, which waits for an operator or its destination
	UndoAndDo   Effect = "undo, then call"
	Repeat      Effect = "call, without undo" // the earlier call stays in effect
	InDoubt     Effect = "in doubt"           // looked up, or resent under the same key
	UndoInDoubt Effect = "in doubt, may undo" // like InDoubt, for an undo or for a call that is undone if it took effect
	MayStay     Effect = "in doubt, may stay" // like InDoubt, for a call without an undo whose saga is compensated
	Reclassify  Effect = "reclassify"         // the latest rules apply to the stored response
	Manual      Effect = "manual"             // the aggregate is affected, but this part is not undone automatically
	Record      Effect = "record"             // an operator's resolution is stored
	Skip        Effect = "skip"
)

// Effects that take the place of Skip in a Resolve plan, where "skip" would mean giving up on the step.
const (
	Unchanged    Effect = "unchanged"      // the resolution does not apply to the step
	StaysInDoubt Effect = "stays in doubt" // an answer sheet has no usable answer for the call
)

// PlannedSteps counts a destination's steps that share the same effect.
type PlannedSteps struct {
	Destination string `json:"destination,omitempty"` // empty for a whole aggregate
	Effect      Effect `json:"effect"`
	// Reason explains why the steps are skipped or wait, how they are reclassified or resolved, or that they repeat a create.
	Reason string `json:"reason,omitempty"`
	Steps  int    `json:"steps"`
}

// Total is the total value of the aggregates in one currency.
type Total = inspect.Total

// Plan describes what an operation would do.
type Plan struct {
	Header
	Steps []PlannedSteps `json:"steps"`
	// Aggregates lists those that the plan affects or skips.
	Aggregates []PlannedAggregate `json:"aggregates,omitempty"`
	// Totals sums the affected aggregates by currency. It covers TotalSources, which are those that declare an amount.
	Totals       []Total  `json:"totals"`
	TotalSources []string `json:"-"`
	// Seconds is the minimum duration under the operation's and the destinations' rate limits, or 0
	// if there are no limits.
	Seconds int64 `json:"seconds,omitempty"`
	// Notes are sentences about the selection's answer sheet.
	Notes []string `json:"notes,omitempty"`
	// Rows lists the rows of that sheet, and the calls that it leaves without one. The most important come first.
	Rows []PlannedRow `json:"rows,omitempty"`
	// LaterEvents lists the events that have followed the creates which a cancel undoes. For a cancel, and for an action
	// that sends calls, it also lists the undelivered events.
	LaterEvents []LaterEvent `json:"laterEvents,omitempty"`
	// AsksForDecision reports that a cancel meets a pivot, so that an operator must then keep or undo the completed steps.
	AsksForDecision bool `json:"-"`
	// LeftOut is the effect of the steps that match but are not acted on: Skip, Unchanged or StaysInDoubt.
	LeftOut Effect `json:"-"`

	items []planItem
	named inspect.Target // zero unless the selection names one aggregate or saga
}

// Aggregate returns the aggregate that the selection names, if any.
func (p Plan) Aggregate() sagastore.Key { return p.named.Key }

// Blocked returns ErrBlocked with the reason if the plan is for one aggregate or saga and its state
// forbids the action. That differs from having nothing to do.
func (p Plan) Blocked() error {
	for _, step := range p.Steps {
		if p.named.Key.Type != "" && p.Items == 0 && step.Effect == p.LeftOut {
			return fmt.Errorf("%w: %s", ErrBlocked, strings.TrimPrefix(step.Destination+": "+step.Reason, ": "))
		}
	}
	return nil
}

// Require returns the result of Blocked, or else ErrEmptyPlan if the plan has no items.
func (p Plan) Require() error {
	if p.Items > 0 {
		return nil
	}
	return cmp.Or(p.Blocked(), ErrEmptyPlan)
}

// errDryRun rolls back the planning transaction.
var errDryRun = errors.New("dry run")

// dryRunAction is the audit entry of a transition that is rolled back.
var dryRunAction = sagastore.Action{Who: "plan", Reason: "plan"}

// NewPlan returns the plan for the given selection and rate, which it computes by applying the
// transitions and rolling them back. Unlike Preview, it does not save the plan.
func NewPlan(ctx context.Context, cfg inspect.StatusConfig, s Selection, rate int) (Plan, error) {
	if err := s.checkFilters(); err != nil {
		return Plan{}, err
	}
	predicate, err := s.compile(ctx, cfg)
	if err != nil {
		return Plan{}, err
	}
	named := predicate.Target
	p := newPlanner(cfg, s)
	p.predicate = predicate
	p.plan.rate = rate
	p.plan.named = named
	if err := p.loadScope(ctx, cmp.Or(named.Key.Type, s.Source)); err != nil {
		return Plan{}, err
	}
	if s.Action == Cancel {
		if err := p.checkCancel(ctx, s, named); err != nil {
			return Plan{}, err
		}
	}
	if err := p.build(ctx, queryArgs(s, predicate)); err != nil {
		return Plan{}, fmt.Errorf("plan: %w", err)
	}
	if s.Sheet != nil {
		if err := p.listRows(ctx); err != nil {
			return Plan{}, err
		}
	}
	if s.ID != "" {
		s.ID = named.Key.String() // it may have been a UUID
	}
	p.plan.Selection = s.describe(explain.Nouns(p.types))
	return p.plan, nil
}

// loadScope loads the sources and the aggregate types that the selection can match. aggregate is
// the only such type, or "" for all.
func (p *planner) loadScope(ctx context.Context, aggregate string) (err error) {
	p.sources, err = p.cfg.Store.Definitions.Sources(ctx)
	if err != nil {
		return err
	}
	p.types = []string{aggregate}
	if aggregate == "" {
		p.types, err = inspect.AggregateTypes(ctx, p.cfg.Store.Definitions)
	}
	return err
}

func (p *planner) build(ctx context.Context, args pgx.NamedArgs) error {
	versions, err := p.cfg.Store.Definitions.Versions(ctx) // first, so that a change during the preview makes the plan stale
	if err != nil {
		return err
	}
	p.latest = sagastore.Latest(versions)
	steps, err := p.selectSteps(ctx, args)
	if err != nil {
		return err
	}
	if err := p.countExcluded(ctx, args); err != nil {
		return err
	}
	p.aggregates, err = p.cfg.Store.Views.AggregatesOf(ctx, sagaIDs(steps))
	if err != nil {
		return err
	}
	steps, err = p.leaveOutUnapproved(ctx, steps)
	if err != nil {
		return err
	}
	steps, err = p.leaveOutUndecidedCancels(ctx, steps)
	if err != nil {
		return err
	}
	p.refuseSharedObjects()
	for _, chunk := range p.chunks(steps) {
		results, err := p.simulate(ctx, chunk)
		if err != nil {
			return err
		}
		if err := p.add(ctx, results); err != nil {
			return err
		}
		if err := p.addLaterEvents(ctx, results); err != nil {
			return err
		}
		if err := p.addUndeliveredEvents(ctx, results); err != nil {
			return err
		}
	}
	// A step shown as skipped must not run, even if it becomes possible later.
	return p.setItems(ctx, slices.DeleteFunc(steps, func(t sagastore.SelectedStep) bool { return p.skipped[t] }))
}

// selectSteps returns the steps that the plan considers, in the order in which it would release them.
func (p *planner) selectSteps(ctx context.Context, args pgx.NamedArgs) ([]sagastore.SelectedStep, error) {
	if p.sheet != nil {
		return p.selectFromSheet(ctx)
	}
	rows, _ := p.cfg.Pool.Query(ctx, p.query()+" ORDER BY number", args) // collectSteps returns the error
	steps, _, err := collectSteps(rows)
	return steps, err
}

// countExcluded reports what matches the filters but is not selected by the action's query.
func (p *planner) countExcluded(ctx context.Context, args pgx.NamedArgs) error {
	if p.action == Replay {
		return p.countReceived(ctx, args)
	}
	if p.action == Resend || p.action == Redo {
		return p.countRenamed(ctx, maps.Clone(args))
	}
	return nil
}

// countReceived reports the events that a replay leaves out because the destination has a step for them. A step that
// its condition has skipped must not read as done: if the condition was wrong, the order still lacks the call.
func (p *planner) countReceived(ctx context.Context, args pgx.NamedArgs) error {
	var skippedAt string
	var events int
	rows, _ := p.cfg.Pool.Query(ctx, receivedQuery(p.predicate), args) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&skippedAt, &events}, func() error {
		if skippedAt == "" {
			p.count(PlannedSteps{Destination: p.plan.target, Effect: AlreadyDone}, events)
			return nil
		}
		reason := "its condition skipped the call, and a replay does not test it again; see " + suggest.ListSkipped(skippedAt).Code()
		p.count(PlannedSteps{Destination: skippedAt, Effect: Skip, Reason: reason}, events)
		return nil
	})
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
		if err := p.cfg.Pool.QueryRow(ctx, "SELECT count(*) FROM ("+p.query()+") AS calls", args).Scan(&n); err != nil {
			return err
		}
		p.count(PlannedSteps{Destination: name, Effect: Skip, Reason: "the call was made before the rename to " + p.plan.target}, n)
	}
	return nil
}

// chunks splits steps without separating those of one aggregate: each chunk is simulated and rolled
// back on its own, and a step may be possible only after an earlier one.
func (p *planner) chunks(steps []sagastore.SelectedStep) (out [][]sagastore.SelectedStep) {
	index := map[sagastore.Key]int{}
	for _, t := range steps {
		at, known := index[p.aggregates[t.Saga]]
		if !known {
			at = len(index) / chunkSize
			index[p.aggregates[t.Saga]] = at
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
	var types []string
	aggregates := map[sagastore.Key]bool{}
	p.plan.Items = len(steps)
	p.plan.items = make([]planItem, len(steps))
	lanes := p.lanes(steps)
	for i, t := range steps {
		key := p.aggregates[t.Saga]
		p.plan.items[i] = planItem{
			Number: i + 1, Saga: uuid.UUID(t.Saga), Destination: t.Dest, Direction: t.Dir.String(), Epoch: t.Epoch,
			AggregateType: key.Type, AggregateID: key.ID, basis: p.bases[t], Answer: p.encryptAnswer(t), Lane: lanes[i],
		}
		if v := p.latest[t.Dest]; v != nil {
			p.plan.items[i].Version = v.Version
		}
		aggregate := p.include(key)
		// A cancel also has an item for a second create that waits, in case that one has started by
		// then. It has made no call, so it adds nothing to the aggregate's amount.
		isWaitingCreate := p.action == Cancel && aggregates[key]
		if !isWaitingCreate {
			aggregate.Sagas = append(aggregate.Sagas, t.Saga)
		}
		aggregates[key] = true
		types = append(types, key.Type)
	}
	if len(types) > 0 {
		p.types = types
	}
	p.plan.Summary = map[Action]string{
		Retry:      "Retry " + wording.Quantity(len(steps), "step"),
		Replay:     "Replay " + wording.Quantity(len(steps), "event") + " to " + p.plan.target,
		Resend:     "Resend " + wording.Quantity(len(steps), "call") + " to " + p.plan.target,
		Redo:       "Undo and redo " + wording.Quantity(len(steps), "call") + " to " + p.plan.target,
		Resolve:    p.resolution.Title(wording.Quantity(len(steps), "step")),
		Cancel:     "Cancel " + explain.Count(len(aggregates), p.types),
		Compensate: "Release the hold and undo " + explain.Count(len(aggregates), p.types),
	}[p.action]
	if at, ok := p.counts[PlannedSteps{Destination: p.plan.target, Effect: Repeat}]; ok {
		p.plan.Summary += fmt.Sprintf(" (%d cannot be undone and will take effect twice)", p.plan.Steps[at].Steps)
	}
	if at, ok := p.counts[PlannedSteps{Destination: p.plan.target, Effect: Manual, Reason: reasonUnsafeResend}]; ok {
		p.plan.Summary += fmt.Sprintf(" (%d will wait for your answer, as the status then shows)", p.plan.Steps[at].Steps)
	}
	if p.sheet != nil {
		p.plan.Summary = p.summarizeAnswers(steps)
	}
	if p.repeatedCreates > 0 {
		p.plan.Summary += fmt.Sprintf(" (%d would make a create's call a second time)", p.repeatedCreates)
	}
	err = p.setTotals(ctx)
	if err != nil {
		return err
	}
	p.plan.Seconds, err = p.seconds(ctx, len(steps), p.plan.rate)
	return err
}

func (p *planner) setTotals(ctx context.Context) error {
	set, err := p.cfg.Store.Definitions.Sources(ctx)
	if err != nil {
		return err
	}
	var sagas []saga.ID
	types := map[string]bool{}
	for _, a := range p.plan.Aggregates {
		if len(a.Sagas) > 0 && inspect.HasTotal(set, a.Aggregate) {
			sagas = append(sagas, a.Sagas...)
			types[a.Aggregate] = true
		}
	}
	p.plan.TotalSources = slices.Sorted(maps.Keys(types))
	p.plan.Totals, err = inspect.Totals(ctx, p.cfg.Pool, sagas)
	return err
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
	cfg        inspect.StatusConfig
	sources    sources.Set
	types      []string // the aggregate types that the selection can match, and later those that it did
	action     Action
	plan       Plan
	latest     map[string]*sagastore.Version
	counts     map[PlannedSteps]int  // index in plan.Steps
	included   map[sagastore.Key]int // index in plan.Aggregates
	aggregates map[saga.ID]sagastore.Key
	skipped    map[sagastore.SelectedStep]bool

	predicate  inspect.Predicate
	resolution resolve.Request
	sheet      *Sheet
	calls      []doubtfulCall                    // that sheet asks about
	answers    map[sagastore.SelectedStep]answer // from sheet
	bases      map[sagastore.SelectedStep]basis
	awaited    map[sagastore.SelectedStep][]string      // destinations
	effects    map[sagastore.SelectedStep][]PlannedStep // on the step itself, and then on others
	// repeatedCreates counts the planned calls whose event is an extra create.
	repeatedCreates int
}

func newPlanner(cfg inspect.StatusConfig, s Selection) *planner {
	return &planner{
		cfg: cfg, action: s.Action,
		counts: map[PlannedSteps]int{}, included: map[sagastore.Key]int{}, skipped: map[sagastore.SelectedStep]bool{},
		resolution: s.Resolution, sheet: s.Sheet, bases: map[sagastore.SelectedStep]basis{},
		awaited: map[sagastore.SelectedStep][]string{}, effects: map[sagastore.SelectedStep][]PlannedStep{},
		plan: Plan{Header: Header{Action: s.Action, target: s.Target()}, LeftOut: s.leftOutEffect()},
	}
}

func (p *planner) count(entry PlannedSteps, steps int) {
	if steps == 0 {
		return
	}
	at, known := p.counts[entry]
	if !known {
		at = len(p.plan.Steps)
		p.counts[entry] = at
		p.plan.Steps = append(p.plan.Steps, entry)
	}
	p.plan.Steps[at].Steps += steps
}

// seconds returns the minimum duration of the planned calls.
func (p *planner) seconds(ctx context.Context, items, rate int) (int64, error) {
	var minimum time.Duration
	if rate > 0 {
		minimum = time.Duration(items) * time.Second / time.Duration(rate)
	}
	versions, err := p.cfg.Store.Definitions.Versions(ctx)
	if err != nil {
		return 0, err
	}
	latest := sagastore.Latest(versions)
	calls := map[string]int{}
	for _, entry := range p.plan.Steps {
		switch entry.Effect {
		case Call, Undo, UndoLater, InDoubt, UndoInDoubt, MayStay:
			calls[entry.Destination] += entry.Steps
		case UndoAndDo:
			calls[entry.Destination] += 2 * entry.Steps
		case AlreadyDone, Reclassify, Manual, Record, Skip, Unchanged, StaysInDoubt, StaysInEffect:
		}
	}
	for name, n := range calls {
		if file, err := config.ParseStored(name, latest[name].Source); err == nil {
			minimum = max(minimum, time.Duration(n)*file.Limits.RateInterval)
		}
	}
	return int64(minimum.Round(time.Second) / time.Second), nil
}
