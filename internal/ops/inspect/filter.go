package inspect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/parse/pasted"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// Filter selects sagas. Lists and bulk operations share it, so that a list previews an action. Empty fields match all.
//
// The tags make each field a flag of the CLI and a query parameter of the console and the API.
// To add a filter, add a field, its line in Terms and its SQL condition, and list the parameter in
// internal/console/openapi.yaml.
//
// The SQL is handwritten, because the index that a query can use depends on how filters are
// combined.
type Filter struct {
	// ID refers to an aggregate or a saga; see Resolve.
	ID string `json:"id,omitempty" arg:"" optional:"" help:"Aggregate (SOURCE/ID or ID) or saga ID." nonempty:""`

	Source string `json:"source,omitempty" help:"Select the sagas of this source." placeholder:"NAME" nonempty:""`

	IDs       *IDList `json:"-" help:"Select the aggregates, sagas or idempotency keys listed in this file, one per line." name:"ids" placeholder:"FILE"`
	ExceptIDs *IDList `json:"-" help:"Omit the aggregates, sagas or idempotency keys listed in this file, one per line." name:"except-ids" placeholder:"FILE"`

	Customer string `json:"customer,omitempty" help:"Select the aggregates of this customer." placeholder:"ID" nonempty:""`

	Status wording.Status `json:"status,omitempty" help:"Select the aggregates with this status, as lists and the console show it: needs-action, waiting, in-progress, partly-undone, partly-completed, change-undone, undone or completed." placeholder:"STATUS" nonempty:""`

	State string `json:"state,omitempty" help:"Select sagas by their state in JSON: ${states}. For Needs action or Waiting, use --status." placeholder:"STATE" nonempty:""`

	EffectRemains bool `json:"effectRemains,omitempty" help:"Select sagas in which an operator skipped an undo, or a call that was in doubt."`

	// Destination, Direction, Step, Code and Error must match the same step.
	Destination string          `json:"destination,omitempty" help:"Select sagas with a step at this destination." placeholder:"NAME" nonempty:""`
	Direction   string          `json:"direction,omitempty" help:"Select sagas with a step in this direction: do or undo." placeholder:"DIRECTION" nonempty:""`
	Step        string          `json:"step,omitempty" help:"Select sagas with a step in this state: ${steps}. A step that is blocked or on hold needs action. A skipped step matches only if its condition was false." placeholder:"STATE" nonempty:""`
	Code        saga.ReasonCode `json:"code,omitempty" help:"Select sagas with a step that is retrying, blocked or rejected for this reason, such as rejected or key_expired." placeholder:"CODE" nonempty:""`
	// With Code, Error must be the whole error, so that the two select exactly one problem. See also NoError.
	Error string `json:"error,omitempty" help:"Select sagas with such a step by the API's own error, its HTTP status, or both, such as '409 balance_insufficient'. A failure without a response has a name such as timeout. With --code, give the whole error." placeholder:"ERROR" nonempty:""`

	// Since and Until apply to [Summary.CreatedAt], so that an aggregate belongs to only one of two adjacent periods.
	// Only a replay and send-now differ; see [Predicate.ByEventTime].
	Since         time.Time `json:"since,omitempty" help:"Select the aggregates created at or after this time, such as ${times}. A replay and send-now go by the time of each event." placeholder:"TIME" nonempty:""`
	Until         time.Time `json:"until,omitempty" help:"Select the aggregates created before this time. A replay and send-now go by the time of each event." placeholder:"TIME" nonempty:""`
	RejectedSince time.Time `json:"rejectedSince,omitempty" help:"Select sagas that a rejection failed at or after this time." placeholder:"TIME" nonempty:""`
	RejectedUntil time.Time `json:"rejectedUntil,omitempty" help:"Select sagas that a rejection failed before this time." placeholder:"TIME" nonempty:""`
}

// Terms returns a term for each field of f, whether or not it is set, in the order in which Describe mentions them.
func (f Filter) Terms() []Term {
	f = f.Normalize()
	return []Term{
		{Name: "effectRemains", Value: f.EffectRemains, Phrase: "with a remaining effect", Label: "Only if an effect remains"},
		{Name: "id", Value: f.ID, Phrase: "of", Label: "ID"},
		{Name: "source", Value: f.Source, Phrase: "in source"},
		{Name: "status", Value: string(f.Status), Phrase: "with status", Choices: texts(wording.Statuses), words: statusWords},
		{Name: "state", Value: f.State, Phrase: "in state", Choices: FilterStates, words: wording.ForCode},
		{Name: "step", Value: f.Step, Phrase: "with a step", Choices: FilterSteps, words: wording.ForCode},
		{Name: "destination", Value: f.Destination, Phrase: "at"},
		{Name: "ids", Value: f.IDs.String(), Phrase: "in", Label: "Selected"},
		{Name: "exceptIds", Value: f.ExceptIDs.String(), Phrase: "not in"},
		{Name: "direction", Value: f.Direction, Phrase: "in direction", Choices: []string{saga.Do.String(), saga.Undo.String()}},
		{Name: "code", Value: string(f.Code), Phrase: "with code", Label: "Reason", Choices: texts(FilterCodes)},
		{Name: "error", Value: f.Error, Phrase: "with error"},
		{Name: "since", Value: f.Since, Phrase: "since"},
		{Name: "until", Value: f.Until, Phrase: "until"},
		{Name: "rejectedSince", Value: f.RejectedSince, Phrase: "rejected since", Label: "Rejected since"},
		{Name: "rejectedUntil", Value: f.RejectedUntil, Phrase: "rejected before", Label: "Rejected before"},
		// The customer is last, because MaskSelection drops what follows it.
		{Name: "customer", Value: f.Customer, Phrase: strings.TrimSpace(customerLabel)},
	}
}

// Values of Filter.Step.
const (
	StepActive   = "ACTIVE" // due, in flight or waiting for another attempt
	StepParked   = "PARKED"
	StepHeld     = "HELD" // parked by a compensation hold
	StepRejected = "REJECTED"
	StepSkipped  = "SKIPPED" // by its condition, and not by an operator or as a repeat
)

// The values of Filter.State and Filter.Step.
var (
	FilterStates = []string{
		"OPEN", "RUNNING", "FAILING", "COMPENSATING", "FINISHED",
		"COMPLETED", saga.PartiallyCompleted, "COMPENSATED", saga.PartiallyCompensated,
	}
	FilterSteps = []string{StepActive, StepParked, StepHeld, StepRejected, StepSkipped}
)

// Normalize returns f without the spaces around its values, and with Status, State and Step in their printed spelling.
// It keeps ID and Customer, which may really have spaces; Compile looks them up both ways.
func (f Filter) Normalize() Filter {
	f.Source = pasted.Trim(f.Source)
	f.Destination = pasted.Trim(f.Destination)
	f.Direction = pasted.Trim(f.Direction)
	f.Code = pasted.Trim(f.Code)
	f.Error = pasted.Trim(f.Error)
	f.Status = normalizeStatus(string(pasted.Trim(f.Status)))
	f.State = strings.ToUpper(pasted.Trim(f.State))
	f.Step = strings.ToUpper(pasted.Trim(f.Step))
	return f
}

// Validate returns ErrInvalidFilter if no installation could apply the filter.
func (f Filter) Validate() error {
	for _, t := range f.Terms() {
		if err := t.validate(); err != nil {
			return err
		}
	}
	if err := checkTimeRange(f.RejectedSince, f.RejectedUntil); err != nil {
		return err
	}
	return checkTimeRange(f.Since, f.Until)
}

func checkTimeRange(since, until time.Time) error {
	if !until.IsZero() && !since.Before(until) {
		err := fmt.Errorf("%w: the start time %s is not before the end time %s", ErrInvalidFilter, formatTime(&since), formatTime(&until))
		return &wording.FieldError{Field: "until", Err: err}
	}
	return nil
}

// CheckNames returns sagastore.ErrNoSource or sagastore.ErrNoDestination if the filter names one that
// has never existed, so that a typo is not reported as an empty result.
func (f Filter) CheckNames(ctx context.Context, store *sagastore.Store) error {
	if err := CheckSource(ctx, store, f.Source); err != nil {
		return err
	}
	if f.Destination == "" {
		return nil
	}
	return CheckDestination(ctx, store, f.Destination)
}

// A Lookup finds what a reference identifies. It is Resolve or ResolveAggregate.
type Lookup func(ctx context.Context, cfg StatusConfig, ref string) (Target, error)

// Predicate is a valid Filter in the form of SQL conditions. Each condition starts with AND.
type Predicate struct {
	Filter
	// Target is what ID refers to, or zero.
	Target Target
	// ByEventTime applies Since and Until to each event, and not to the creation of its aggregate. A replay sets it,
	// because it must not miss a later event of an older aggregate. So does send-now.
	ByEventTime bool

	words            explain.Vocabulary // set if Code or Error is
	failed           failedCandidates
	customer         customerMatch
	listed, excepted targets // of IDs and ExceptIDs
	manyAsleep       bool    // more than maxSorted sagas are asleep; only ListSagas sets it
}

// Compile validates the filter and looks up what it refers to. It may return ErrConfidential, or an
// error of Validate, CheckNames or lookup.
func (f Filter) Compile(ctx context.Context, cfg StatusConfig, lookup Lookup) (Predicate, error) {
	f = f.Normalize()
	if err := f.Validate(); err != nil {
		return Predicate{}, err
	}
	if err := f.CheckNames(ctx, cfg.Store); err != nil {
		return Predicate{}, err
	}
	target, err := f.target(ctx, cfg, lookup)
	if err != nil {
		return Predicate{}, err
	}
	customer, err := f.matchCustomer(ctx, cfg)
	if err != nil {
		return Predicate{}, err
	}
	listed, err := f.lookUpList(ctx, cfg, lookup, f.IDs)
	if err != nil {
		return Predicate{}, err
	}
	excepted, err := f.lookUpList(ctx, cfg, lookup, f.ExceptIDs)
	if err != nil {
		return Predicate{}, err
	}
	p := Predicate{Filter: f, Target: target, customer: customer, listed: listed, excepted: excepted}
	if !f.selectsFailure() {
		return p, nil
	}
	p.words, err = loadVocabulary(ctx, cfg.Store.Definitions)
	if err != nil {
		return Predicate{}, err
	}
	p.failed, err = p.findFailed(ctx, cfg.Pool)
	return p, err
}

func (f Filter) target(ctx context.Context, cfg StatusConfig, lookup Lookup) (Target, error) {
	if f.ID == "" {
		return Target{}, nil
	}
	ref, err := aggregateSpelling(ctx, cfg, f.ID)
	if err != nil {
		return Target{}, err
	}
	t, err := lookup(ctx, cfg, ref)
	if _, ambiguous := errors.AsType[*AmbiguousError](err); ambiguous && f.Source != "" {
		t, err = lookup(ctx, cfg, sagastore.Key{Type: f.Source, ID: ref}.String())
	}
	if err != nil {
		return Target{}, err
	}
	if f.Source != "" && t.Key.Type != f.Source {
		err := fmt.Errorf("%w: %s does not belong to source %s", ErrInvalidFilter, t.Key, f.Source)
		return Target{}, &wording.FieldError{Field: "id", Err: err}
	}
	return t, nil
}

// Args returns the arguments that the conditions refer to. They include the value of each term, by its name.
func (p Predicate) Args() pgx.NamedArgs {
	args := pgx.NamedArgs{
		"target_type": p.Target.Key.Type, "target_id": p.Target.Key.ID, "saga": p.Target.Saga.String(),
		"customer_forms": p.customer.forms, "hidden": p.customer.hidden,
		"redacts_since": redactsSinceArg(p.words), "failed": p.failed.ids,
	}
	for _, t := range p.Terms() {
		args[t.Name] = t.Value
	}
	p.listed.addArgs(args, "listed")
	p.excepted.addArgs(args, "excepted")
	return args
}

// Sagas returns the conditions on a saga o and its event e.
func (p Predicate) Sagas() string {
	return p.aggregateConditions("o") + p.eventConditions() + p.sagaConditions(p.stepsByIndex())
}

// Events is like Sagas, but o may be null for an event without a saga. It requires ByEventTime, and cannot use the
// index of sagas by aggregate.
func (p Predicate) Events() string {
	return p.aggregateConditions("e") + p.eventConditions() + p.sagaConditions(p.stepsByIndex())
}

// Steps returns the conditions of Sagas, and requires a step t of the saga to be the one that
// matches. It supports only StepParked and StepHeld, since actions apply to no other steps.
func (p Predicate) Steps() string {
	return p.aggregateConditions("o") + p.eventConditions() + p.stateConditions() + p.stepConditions() + p.failureConditions() +
		when(p.Step == StepParked, parkedStep) + when(p.Step == StepHeld, heldStep)
}

// Conditions on a step t.
const (
	parkedStep = "t.state = 'PARKED'"
	heldStep   = parkedStep + " AND t.reason_code = '" + string(saga.ReasonHeld) + "'"
)

// SkippedByConditionSQL is the condition that a step t made no call because its condition was false.
//
// No index covers it, because ordinary conditions skip many calls.
const SkippedByConditionSQL = "t.state = 'SKIPPED' AND t.reason_code = '" + string(saga.ReasonSkippedByCondition) + "'"

// eventConditions returns the conditions on an event e and the period of its saga o.
func (p Predicate) eventConditions() string {
	return p.sourceCondition("e") + p.periodConditions() + when(p.Target.Saga != saga.ID{}, "e.id = @saga::uuid")
}

// sourceCondition returns the condition on the source of the saga or event with the given alias.
func (p Predicate) sourceCondition(alias string) string {
	return when(p.Source != "", alias+".aggregate_type = @source")
}

// aggregateConditions returns the conditions on the aggregate of the saga or event with the given
// alias.
func (p Predicate) aggregateConditions(alias string) string {
	key := "(" + alias + ".aggregate_type, " + alias + ".aggregate_id)"
	return when(p.Target.Key != sagastore.Key{}, key+" = (@target_type, @target_id)") + p.statusConditions(alias) +
		when(p.IDs != nil, p.listed.condition(alias, "listed")) + when(p.ExceptIDs != nil, "NOT "+p.excepted.condition(alias, "excepted")) +
		when(p.Customer != "", key+" IN (SELECT aggregate_type, aggregate_id FROM ebb.events c WHERE true"+p.CustomerCondition("c")+")")
}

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
	case saga.PartiallyCompleted:
		return "('COMPLETED')"
	case saga.PartiallyCompensated:
		return "('COMPENSATED')"
	}
	return "('" + f.State + "')"
}

// stateConditions returns the conditions on a saga o that do not depend on its steps.
func (f Filter) stateConditions() string {
	return when(f.State != "", "o.state IN "+f.states()) +
		when(f.State == saga.PartiallyCompleted, "o.lacks_call") +
		when(f.State == saga.Completed.String(), "NOT o.lacks_call") +
		when(f.requiresRemainingEffect(), "o.id = ANY (ARRAY(SELECT t.saga_id FROM "+remainingSteps+"))") +
		when(f.State == saga.Compensated.String(), "NOT EXISTS (SELECT FROM "+remainingSteps+" AND t.saga_id = o.id)") +
		when(!f.RejectedSince.IsZero(), "o.cause <> '' AND o.failing_since >= @rejectedSince") +
		when(!f.RejectedUntil.IsZero(), "o.cause <> '' AND o.failing_since < @rejectedUntil")
}

// stepConditions returns the conditions on the destination and direction of a step t.
func (f Filter) stepConditions() string {
	return when(f.Destination != "", "t.destination = @destination") + when(f.Direction != "", "t.direction = @direction")
}

func (f Filter) selectsFailure() bool { return f.Code != "" || f.Error != "" }

// failureConditions returns the conditions on the code and the error of a step t.
func (f Filter) failureConditions() string {
	if f.Code == "" {
		return when(f.Error != "", "@error::text IN ("+errorSQL+", "+failureNameSQL+", t.failure_status::text)")
	}
	return when(true, codeSQL+" = @code") + when(f.Error != "", errorSQL+" = @error::text")
}

func when(applies bool, condition string) string {
	if !applies {
		return ""
	}
	return " AND " + condition
}

func (f Filter) requiresRemainingEffect() bool {
	return f.EffectRemains || f.State == saga.PartiallyCompensated
}

func (f Filter) requiresOpenSaga() bool {
	state, err := saga.ParseState(f.State)
	return err == nil && state.Open() || f.State == "OPEN"
}

// hasOwnIndex reports whether an index finds the few sagas that may match, whatever their states.
func (f Filter) hasOwnIndex() bool {
	return f.ID != "" || f.IDs != nil || f.Customer != "" || !f.RejectedSince.IsZero()
}

// sparse reports whether few sagas match. They may be old, so the planner must not walk the time
// index.
func (p Predicate) sparse() bool {
	return p.hasOwnIndex() || !p.isLarge(p.candidates()) || p.Step != StepRejected && p.selectsFailure()
}

// sortKey returns the expression that sorts by a time column.
func sortKey(column string, sparse bool) string {
	if sparse {
		return column + " + interval '0'"
	}
	return column
}

// queryFiltered runs a query that contains the conditions of p.
func queryFiltered[T any](
	ctx context.Context, pool *pgxpool.Pool, p Predicate, sql string, args pgx.NamedArgs, scan pgx.RowToFunc[T],
) ([]T, error) {
	maps.Copy(args, p.Args())
	if p.Destination+p.Direction+p.Step != "" || p.selectsFailure() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, filterTimeout,
			fmt.Errorf("%w: the query timed out after %s; narrow the time range", ErrInvalidFilter, filterTimeout))
		defer cancel()
	}
	// The best plan depends on the values, which the planner ignores under the settings of sagastore.Prepare.
	options := pgx.TxOptions{BeginQuery: "BEGIN READ ONLY; SET LOCAL plan_cache_mode = force_custom_plan"}
	if p.candidates() == openSagas && !p.hasOwnIndex() { // or the planner may read and sort all sleeping sagas for one page
		options.BeginQuery += "; SET LOCAL enable_bitmapscan = off; SET LOCAL random_page_cost = 1"
	}
	var list []T
	err := pgx.BeginTxFunc(ctx, pool, options, func(tx pgx.Tx) (err error) {
		rows, _ := tx.Query(ctx, sql, pgx.QueryExecModeExec, args) // CollectRows returns the error
		list, err = pgx.CollectRows(rows, scan)
		return err
	})
	if cause := context.Cause(ctx); err != nil && errors.Is(cause, ErrInvalidFilter) {
		return nil, cause
	}
	return list, err
}
