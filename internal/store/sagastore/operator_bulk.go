package sagastore

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

// SelectedStep identifies a step at the time a bulk operation selected it.
type SelectedStep struct {
	Saga  saga.ID
	Dest  string
	Dir   saga.Direction
	Epoch int64
}

// sagaIDsOf returns the saga of each step.
func sagaIDsOf(steps []SelectedStep) []saga.ID {
	ids := make([]saga.ID, len(steps))
	for i, t := range steps {
		ids[i] = t.Saga
	}
	return ids
}

// Released is a step's state after a transition, or the error that prevented the transition.
type Released struct {
	SelectedStep
	State   saga.StepState
	InDoubt bool
	// AwaitsConfirmation is that of the step.
	AwaitsConfirmation bool
	// Question is why the step or the undo of its redo is parked, if saga.ReasonCode.NeedsApproval is true.
	Question string
	// DropsPending reports that the transition stops following a request which the destination has accepted.
	DropsPending bool
	// ExtraCreate reports that the step's event is a saga.ExtraCreate.
	ExtraCreate bool
	// Reclassified is the new outcome of the step's stored response, if that replaced a retry. MissingValue
	// describes what a destination file cannot read from that response, if anything.
	Reclassified saga.Outcome
	MissingValue string
	Impact       saga.Impact
	// Undo is the undo request that the transition has rendered for the step's destination, or nil.
	Undo *CorrectedUndo
	Err  error
}

// BeforeCommitFunc is called with the results before a transaction that releases steps commits.
// Returning an error rolls back the transaction.
type BeforeCommitFunc func(context.Context, pgx.Tx, []Released) error

// ErrStaleSelection is the result for a step that has been attempted since it was selected.
var ErrStaleSelection = errors.New("step has been attempted since it was selected")

// ErrVersionUnchanged is RedoAll's result for a step whose destination has no newer version that
// subscribes to the event. A Go handler needs no newer one, because the fix may be in its code.
//
// Ebb cannot tell whether that code has changed, because a build ID changes with every release.
var ErrVersionUnchanged = errors.New("destination file has not changed, so the request would be the same; resend a call that is missing")

// ResendAll is like RetryAll but resends succeeded steps that their destinations may have lost.
// Errors from saga.Aggregate.Resend are reported in the results.
func (o *Operator) ResendAll(ctx context.Context, steps []SelectedStep, limit int, by Action, beforeCommit BeforeCommitFunc) error {
	return o.releaseAll(ctx, "resend", steps, limit, by, beforeCommit, func(u *unitOfWork, a *saga.Aggregate, p SelectedStep) error {
		return a.Resend(u.env, p.Saga, p.Dest, p.Dir)
	})
}

// RedoAll is like RetryAll but undoes steps and reruns them with the latest destination version.
// Errors from saga.Aggregate.Redo are reported in the results.
func (o *Operator) RedoAll(ctx context.Context, steps []SelectedStep, limit int, by Action, beforeCommit BeforeCommitFunc) error {
	return o.releaseAll(ctx, "redo", steps, limit, by, beforeCommit, func(u *unitOfWork, a *saga.Aggregate, p SelectedStep) error {
		t := step(a, p.Saga, p.Dest, saga.Do)
		if t == nil {
			return saga.ErrNoStep
		}
		v := u.store.catalog.latest(t.Dest, a.Find(p.Saga).EventType)
		if v == nil || v.Version <= t.SpecVersion && !v.Rules.Handler {
			return ErrVersionUnchanged
		}
		return a.Redo(u.env, p.Saga, fileOf(v).Planned)
	})
}

func (o *Operator) releaseAll(ctx context.Context, action string, steps []SelectedStep, limit int, by Action, beforeCommit BeforeCommitFunc,
	transition func(*unitOfWork, *saga.Aggregate, SelectedStep) error,
) error {
	if by.Who == "" || by.Reason == "" {
		return ErrNoReason
	}
	owners, err := o.views.AggregatesOf(ctx, sagaIDsOf(steps))
	if err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	return o.transactAndNotify(ctx, "operate", fullScopes(owners), func(u *unitOfWork) error {
		u.byOperator = true
		var results []Released
		var done actions
		for _, p := range steps {
			if len(done.targets) == limit {
				break
			}
			results = append(results, Released{SelectedStep: p})
			result := &results[len(results)-1]
			l := u.aggs[owners[p.Saga]]
			if l == nil {
				result.Err = ErrNoSaga
				continue
			}
			before := snapshot(l.agg, p.Saga)
			u.renderedUndo = nil
			if t := step(l.agg, p.Saga, p.Dest, p.Dir); l.err != nil {
				result.Err = l.err
			} else if t != nil && t.Epoch != p.Epoch {
				result.Err = ErrStaleSelection
			} else if erased, err := isErased(ctx, u.tx, p.Saga); err != nil {
				return err
			} else if erased {
				result.Err = ErrErased
			} else {
				result.Impact, result.Err = l.agg.ApplyWithImpact(u.env, func() error { return transition(u, l.agg, p) })
			}
			if result.Err == nil {
				t := step(l.agg, p.Saga, p.Dest, p.Dir)
				result.State = t.State
				result.InDoubt = t.InDoubt()
				result.AwaitsConfirmation = t.AwaitsConfirmation()
				result.Question = questionAt(l.agg.Find(p.Saga), p.Dest)
				result.ExtraCreate = l.agg.Find(p.Saga).Kind == saga.ExtraCreate
				result.Undo = u.renderedUndo
				done.add(action+" "+p.Dest+" "+p.Dir.String(), p.Saga, before, snapshot(l.agg, p.Saga))
			}
		}
		if err := done.save(ctx, u.tx, by); err != nil {
			return err
		}
		return beforeCommit(ctx, u.tx, results)
	})
}

// questionAt returns Released.Question for a destination of s.
func questionAt(s *saga.Saga, dest string) string {
	for _, t := range s.Steps {
		if t.Dest == dest && t.Code.NeedsApproval() {
			return t.Reason
		}
	}
	return ""
}

// PreviewCancel is a dry run of canceling the aggregates of create sagas, in order. It returns the
// impact for each saga that can be canceled.
func (o *Operator) PreviewCancel(ctx context.Context, sagas []saga.ID) (map[saga.ID]saga.Impact, error) {
	u, owners, err := o.loadSnapshot(ctx, sagas)
	if err != nil {
		return nil, fmt.Errorf("plan cancellations: %w", err)
	}
	impacts := map[saga.ID]saga.Impact{}
	for _, id := range sagas {
		l := u.aggs[owners[id]]
		if l == nil || l.err != nil {
			continue
		}
		impact, err := l.agg.ApplyWithImpact(u.env, func() error {
			return l.agg.CancelByOperator(u.env, id, "planned")
		})
		if err == nil {
			impacts[id] = impact
		}
	}
	return impacts, nil
}

// actions accumulates rows for ebb.operator_actions.
type actions struct {
	names, targets []string
	before, after  [][]byte
}

func (a *actions) add(name string, target saga.ID, before, after []byte) {
	a.names = append(a.names, name)
	a.targets = append(a.targets, target.String())
	a.before = append(a.before, before)
	a.after = append(a.after, after)
}

func (a *actions) save(ctx context.Context, tx pgx.Tx, by Action) error {
	_, err := tx.Exec(ctx, `INSERT INTO ebb.operator_actions (who, action, target, reason, before, after)
SELECT $1, t.action, t.target, $2, t.before, t.after
	FROM unnest($3::text[], $4::text[], $5::jsonb[], $6::jsonb[]) AS t (action, target, before, after)`,
		sanitize(by.Who), sanitize(by.Reason), a.names, a.targets, a.before, a.after)
	return err
}
