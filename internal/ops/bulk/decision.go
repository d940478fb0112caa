package bulk

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Decision is an operator's action on one saga. It is previewed and confirmed like an operation,
// but applied at once.
type Decision struct {
	Saga saga.ID
	resolve.Request
}

// Target returns the value that ties a plan to the decision. It is a digest, because the request
// may contain a destination's unmasked response.
func (d Decision) Target() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%#v", d.Request))
	return fmt.Sprintf("saga %s with options %x", d.Saga, sum[:8])
}

// Preview plans the decision and saves the plan for Apply. It returns the error that resolve.Apply
// would return, or ErrBlocked or ErrEmptyPlan if there is no step to retry.
func (d Decision) Preview(ctx context.Context, cfg inspect.StatusConfig) (Plan, error) {
	if err := d.Validate(); err != nil {
		return Plan{}, err
	}
	if d.skipsSaga() {
		return d.previewSkip(ctx, cfg)
	}
	newPlan := d.newPlan
	if d.Action == explain.Retry {
		newPlan = d.newRetryPlan
	}
	plan, err := newPlan(ctx, cfg)
	if err != nil {
		return Plan{}, err
	}
	plan.target = d.Target()
	err = plan.save(ctx, cfg.Pool, plan.items)
	return plan, err
}

func (d Decision) newPlan(ctx context.Context, cfg inspect.StatusConfig) (Plan, error) {
	step, err := d.step()
	if err != nil {
		return Plan{}, err
	}
	result, err := previewResolution(ctx, cfg.Store, step, d.Request)
	if err != nil {
		return Plan{}, err
	}
	v, err := cfg.Store.Views.SagaOf(ctx, d.Saga)
	if err != nil {
		return Plan{}, err
	}
	p := newPlanner(cfg, Selection{Action: Decide, Resolution: d.Request})
	p.aggregates = map[saga.ID]sagastore.Key{d.Saga: v.Key()}
	if err := p.add(ctx, []sagastore.Released{result}); err != nil {
		return Plan{}, err
	}
	if err := p.setItems(ctx, []sagastore.SelectedStep{step}); err != nil {
		return Plan{}, err
	}
	p.plan.named = inspect.Target{Key: v.Key(), Saga: d.Saga}
	p.plan.Selection = v.EventType + " saga of " + v.Aggregate.Type + " " + v.Aggregate.Key
	p.plan.Summary = d.summary(v, step)
	return p.plan, nil
}

// step returns the step that the decision is about. Its Dest is empty for a whole saga.
func (d Decision) step() (sagastore.SelectedStep, error) {
	dir, err := d.StepDirection()
	return sagastore.SelectedStep{Saga: d.Saga, Dest: d.Destination, Dir: dir}, err
}

func (d Decision) summary(v sagastore.SagaView, step sagastore.SelectedStep) string {
	of := " of " + v.Aggregate.Type + " " + v.Aggregate.Key
	switch d.Action {
	case explain.Compensate:
		return "Undo the " + v.EventType + " saga" + of
	case explain.Keep:
		return "Keep the " + v.EventType + " saga" + of
	default:
		call := " call"
		if step.Dir == saga.Undo {
			call = " undo"
		}
		return d.Title("the " + step.Dest + call + of)
	}
}

func (d Decision) newRetryPlan(ctx context.Context, cfg inspect.StatusConfig) (Plan, error) {
	s := Selection{Action: Retry, Filter: inspect.Filter{ID: d.Saga.String(), Destination: d.Destination, Direction: d.Direction}}
	if err := s.Validate(); err != nil {
		return Plan{}, err
	}
	plan, err := NewPlan(ctx, cfg, s, 0)
	if err != nil {
		return Plan{}, err
	}
	return plan, plan.Require()
}

// skipsSaga reports whether the decision skips all parked steps of its saga, as for an extra create.
func (d Decision) skipsSaga() bool { return d.Action == explain.Skip && d.Destination == "" }

func (d Decision) skipSelection() Selection {
	return Selection{Action: Resolve, Resolution: resolve.Request{Action: explain.Skip}, Filter: inspect.Filter{ID: d.Saga.String()}}
}

func (d Decision) previewSkip(ctx context.Context, cfg inspect.StatusConfig) (Plan, error) {
	plan, err := Preview(ctx, cfg, d.skipSelection(), 0, nil)
	if err != nil {
		return Plan{}, err
	}
	return plan, plan.Require()
}

// startSkip starts the operation of a plan from previewSkip. Every skip has the same target, so the items tell
// whether the plan is for this saga alone.
func (d Decision) startSkip(ctx context.Context, cfg inspect.StatusConfig, plan string, by sagastore.Action) error {
	_, items, err := loadFor[planItem](ctx, cfg.Pool, plan, Resolve, d.skipSelection().Target())
	if err != nil {
		return err
	}
	if slices.ContainsFunc(items, func(item planItem) bool { return saga.ID(item.Saga) != d.Saga }) {
		return fmt.Errorf("%w: the plan is not for saga %s alone", ErrInvalid, d.Saga)
	}
	_, err = Start(ctx, cfg.Pool, plan, by)
	return err
}

// Apply executes the plan that Preview returned for the same decision. A retry, or a skip without a
// destination, starts an operation. Applying the same plan again changes nothing.
// Apply may return ErrChanged, or an error of Start or resolve.Apply.
func (d Decision) Apply(ctx context.Context, cfg inspect.StatusConfig, plan string, by sagastore.Action) error {
	if err := d.Validate(); err != nil {
		return err
	}
	if d.skipsSaga() {
		return d.startSkip(ctx, cfg, plan, by)
	}
	if d.Action == explain.Retry {
		if _, err := Saved(ctx, cfg.Pool, plan, Retry, d.Target()); err != nil {
			return err
		}
		_, err := Start(ctx, cfg.Pool, plan, by)
		return err
	}
	_, items, err := loadFor[planItem](ctx, cfg.Pool, plan, Decide, d.Target())
	if err != nil {
		return err
	}
	by.BeforeCommit = func(_ context.Context, _ pgx.Tx, results []sagastore.Released) error {
		impact := results[0].Impact
		if impact.Fingerprint != items[0].Fingerprint || items[0].hasOtherHistory(impact) {
			return ErrChanged
		}
		return nil
	}
	return executeOnce(ctx, cfg.Pool, plan, by, func(by sagastore.Action) error {
		return resolve.Apply(ctx, cfg.Store, d.Saga, d.Request, by)
	})
}

// basisOf returns what must stay the same between an action's preview and its execution. A cancel also rests on the
// aggregate's history, and so does the undo of a saga.
func basisOf(action explain.Action, impact saga.Impact) basis {
	if action == explain.Cancel || action == explain.Compensate {
		return basis{Fingerprint: impact.Fingerprint, History: impact.History}
	}
	return basis{Fingerprint: impact.Fingerprint}
}

// resolveStep applies r to one step, and calls then before the transaction commits.
func resolveStep(
	ctx context.Context, store *sagastore.Store, step sagastore.SelectedStep, r resolve.Request, by sagastore.Action,
	then sagastore.BeforeCommitFunc,
) error {
	if step.Dest != "" {
		r.Destination = step.Dest
		r.Direction = step.Dir.String()
	}
	by.BeforeCommit = func(ctx context.Context, tx pgx.Tx, results []sagastore.Released) error {
		results[0].SelectedStep = step
		return then(ctx, tx, results)
	}
	return resolve.Apply(ctx, store, step.Saga, r, by)
}

// previewResolution applies r to one step and rolls it back.
func previewResolution(ctx context.Context, store *sagastore.Store, step sagastore.SelectedStep, r resolve.Request,
) (sagastore.Released, error) {
	var result sagastore.Released
	err := resolveStep(ctx, store, step, r, dryRunAction, func(_ context.Context, _ pgx.Tx, results []sagastore.Released) error {
		result = results[0]
		return errDryRun
	})
	if !errors.Is(err, errDryRun) {
		return result, err
	}
	if r.Action != explain.NotHappened {
		return result, nil
	}
	v, err := store.Views.SagaOf(ctx, step.Saga)
	if err != nil {
		return result, err
	}
	t := v.FindStep(step.Dest, step.Dir)
	result.DropsPending = t != nil && t.Pending()
	return result, nil
}

// simulateResolutions returns the result of resolving each of the steps.
func (p *planner) simulateResolutions(ctx context.Context, steps []sagastore.SelectedStep) ([]sagastore.Released, error) {
	results := make([]sagastore.Released, len(steps))
	for i, step := range steps {
		result, err := p.simulateResolution(ctx, step)
		if err != nil {
			return nil, err
		}
		p.skipped[step] = result.Err != nil
		results[i] = result
	}
	return results, nil
}

func (p *planner) simulateResolution(ctx context.Context, step sagastore.SelectedStep) (sagastore.Released, error) {
	answer := p.answerFor(step)
	if answer.refusal != nil {
		return sagastore.Released{SelectedStep: step, Err: answer.refusal}, nil
	}
	result, err := previewResolution(ctx, p.cfg.Store, step, answer.Request)
	if refusal := refusalOf(err); refusal != nil {
		return sagastore.Released{SelectedStep: step, Err: refusal}, nil
	}
	// A provider's report lacks the payments that are still pending, so only a check of the order itself can tell.
	if result.DropsPending && p.predicate.ID == "" {
		return sagastore.Released{SelectedStep: step, Err: errStillPending}, nil
	}
	return result, err
}

// releaseResolutions resolves the operation's next item. Each takes a transaction of its own,
// because its undo request is rendered first.
func (r *Runner) releaseResolutions(ctx context.Context, o operation) error {
	first := func(ctx context.Context, steps []sagastore.SelectedStep, _ int, by sagastore.Action, then sagastore.BeforeCommitFunc) error {
		request, err := r.loadAnswer(ctx, o, steps[0])
		if err != nil {
			return err
		}
		err = resolveStep(ctx, r.cfg.Store, steps[0], request, by, then)
		refusal := refusalOf(err)
		if refusal == nil {
			return err
		}
		return pgx.BeginFunc(ctx, r.cfg.Pool, func(tx pgx.Tx) error {
			return then(ctx, tx, []sagastore.Released{{SelectedStep: steps[0], Err: refusal}})
		})
	}
	return r.transitionSteps(ctx, o, first)
}

// refusalOf returns the reason if err means that an action does not apply to its item, and nil
// otherwise. The reason omits err's context, so that items can be grouped by it.
func refusalOf(err error) error {
	if !IsRejected(err) && !IsNotFound(err) && !isAnyOf(err, resolve.ErrUnconfirmed, resolve.ErrNotSuccess) {
		return nil
	}
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}
