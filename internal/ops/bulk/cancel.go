package bulk

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

const (
	releaseCancelsSQL = `UPDATE ebb.operation_items SET state = 'RELEASED', batch = $2
WHERE operation = $1 AND number IN (SELECT number FROM ebb.operation_items WHERE operation = $1
	AND state = 'PENDING' AND lane = $4 ORDER BY number LIMIT $3)`

	unsentSQL = `SELECT number, saga_id, aggregate_type, aggregate_id, fingerprint, history, dead_letter, epoch
FROM ebb.operation_items WHERE operation = $1 AND state = 'RELEASED' AND response = '' ORDER BY number`

	sentSQL = `UPDATE ebb.operation_items SET response = 'ACCEPTED', state = CASE WHEN $3 = '' THEN state ELSE 'SKIPPED' END,
	reason = $3, changed = $4
WHERE operation = $1 AND number = $2 AND state = 'RELEASED' AND response = ''`
)

// releaseCancels only marks items as released, so that a stop can tell which aggregates may have
// been canceled. sendCancels sends the cancels.
func (r *Runner) releaseCancels(ctx context.Context, o operation) error {
	return pgx.BeginFunc(ctx, r.cfg.Pool, func(tx pgx.Tx) error {
		done, err := tx.Exec(ctx, releaseCancelsSQL, o.id, o.batch, o.releaseLimit(), o.lane)
		if err != nil {
			return err
		}
		return o.recordRelease(ctx, tx, int(done.RowsAffected()))
	})
}

// unsentCancel is a released item that has not been canceled yet.
type unsentCancel struct {
	Number int
	Saga   [16]byte
	sagastore.Key
	basis
	Creates int64 // the aggregate's create sagas at the time of the preview
}

// sendCancels cancels the aggregates of released items.
func (r *Runner) sendCancels(ctx context.Context, o operation) error {
	rows, _ := r.cfg.Pool.Query(ctx, unsentSQL, o.id) // CollectRows returns the error
	list, err := pgx.CollectRows(rows, pgx.RowToStructByPos[unsentCancel])
	if err != nil {
		return err
	}
	for _, i := range list {
		skip, err := r.cancel(ctx, i, o.by)
		if err != nil {
			return fmt.Errorf("cancel %s: %w", i.Key, err)
		}
		if err := failpoint.Hit("bulk.cancel.sent"); err != nil {
			return err
		}
		if _, err := r.cfg.Pool.Exec(ctx, sentSQL, o.id, i.Number, skip.reason, skip.changed); err != nil {
			return err
		}
	}
	return nil
}

// skippedCancel says why an item was not canceled. It is zero if the item was.
type skippedCancel struct {
	reason  string
	changed bool // it no longer matches the preview
}

func (r *Runner) cancel(ctx context.Context, i unsentCancel, by sagastore.Action) (skippedCancel, error) {
	by.BeforeCommit = i.check
	err := i.cancel(ctx, inspect.StatusConfig{Env: r.cfg.Env, Store: r.cfg.Store}, by)
	switch {
	case errors.Is(err, saga.ErrAlreadyCompensated): // possibly by this item, before a crash
		return skippedCancel{}, nil
	case errors.Is(err, ErrChanged):
		return skippedCancel{reason: ErrChanged.Error(), changed: true}, nil
	case IsRejected(err), IsNotFound(err):
		return skippedCancel{reason: err.Error()}, nil
	}
	return skippedCancel{}, err
}

// cancel cancels the item's aggregate, or returns ErrChanged. by.BeforeCommit must call check.
func (i unsentCancel) cancel(ctx context.Context, cfg inspect.StatusConfig, by sagastore.Action) error {
	if err := i.checkNotRecreated(ctx, cfg.Pool); err != nil {
		return err
	}
	if err := i.checkDeadLetters(ctx, cfg); err != nil {
		return err
	}
	return cfg.Store.Operator.CancelSaga(ctx, i.Saga, by)
}

// checkDeadLetters returns ErrChanged if the aggregate has an undelivered event that the preview did not list.
func (i unsentCancel) checkDeadLetters(ctx context.Context, cfg inspect.StatusConfig) error {
	if i.hasOnlyFingerprint() {
		return nil
	}
	events, err := inspect.UndeliveredEvents(ctx, cfg, []sagastore.Key{i.Key})
	if err != nil {
		return err
	}
	event, exists := events[i.Key]
	if exists && event.DeadLetter != i.DeadLetter {
		return fmt.Errorf("cancel %s: %w", i.Key, ErrChanged)
	}
	return nil
}

// checkNotRecreated returns ErrChanged if the aggregate has been created again since the preview.
// Canceling the previewed saga would leave the new one in effect.
func (i unsentCancel) checkNotRecreated(ctx context.Context, pool *pgxpool.Pool) error {
	var creates int64
	err := pool.QueryRow(ctx, "SELECT count(*) FROM ebb.sagas WHERE aggregate_type = $1 AND aggregate_id = $2 AND kind = 'create'",
		i.Type, i.ID).Scan(&creates)
	if err != nil {
		return fmt.Errorf("count create sagas of %s: %w", i.Key, err)
	}
	if creates > i.Creates {
		return fmt.Errorf("cancel %s: %w", i.Key, ErrChanged)
	}
	return nil
}

// check returns ErrChanged unless the aggregate has the previewed history, and the cancel has the previewed impact. A
// cancel may cause no work instead, so that it can be repeated after a crash.
func (i unsentCancel) check(_ context.Context, _ pgx.Tx, results []sagastore.Released) error {
	impact := results[0].Impact
	hasOtherWork := len(impact.Work) > 0 && impact.Fingerprint != i.Fingerprint
	if hasOtherWork || i.hasOtherHistory(impact) {
		return fmt.Errorf("cancel %s: %w", i.Key, ErrChanged)
	}
	return nil
}

// CancelAggregate executes a saved Cancel plan for one aggregate at once, without an operation. Executing the
// same plan again changes nothing. It may return ErrNoPlan, ErrInvalid, ErrChanged, or an error of
// sagastore.Operator.CancelSaga.
func CancelAggregate(ctx context.Context, cfg inspect.StatusConfig, key sagastore.Key, plan string, by sagastore.Action) error {
	_, items, err := loadFor[planItem](ctx, cfg.Pool, plan, Cancel, "")
	if err != nil {
		return err
	}
	if slices.ContainsFunc(items, func(i planItem) bool { return i.AggregateType != key.Type || i.AggregateID != key.ID }) {
		return fmt.Errorf("%w: the plan includes aggregates other than %s", ErrInvalid, key)
	}
	for n, item := range items {
		i := unsentCancel{Saga: item.Saga, Key: key, basis: item.basis, Creates: item.Epoch}
		by.BeforeCommit = i.check
		cancel := func(by sagastore.Action) error { return i.cancel(ctx, cfg, by) }
		if n == 0 {
			if err := executeOnce(ctx, cfg.Pool, plan, by, cancel); err != nil {
				return err
			}
			continue
		}
		err := cancel(by)
		if err != nil && !errors.Is(err, saga.ErrAlreadyCompensated) { // a second attempt is canceled with the first
			return err
		}
	}
	return nil
}

// checkCancel reports a named aggregate or source that cannot be canceled at all. The selection
// would otherwise just be empty.
func (p *planner) checkCancel(ctx context.Context, s Selection, named inspect.Target) error {
	if s.Source != "" && s.ID == "" {
		if reason := sagastore.CancelRejection(p.sources.Get(s.Source)); reason != "" {
			return fmt.Errorf("%w: %s", ErrBlocked, reason)
		}
	}
	if s.ID == "" {
		return nil
	}
	var created bool
	err := p.cfg.Pool.QueryRow(ctx,
		"SELECT EXISTS (SELECT FROM ebb.sagas WHERE aggregate_type = $1 AND aggregate_id = $2 AND kind = 'create')",
		named.Key.Type, named.Key.ID).Scan(&created)
	if err != nil {
		return err
	}
	if created {
		return nil
	}
	reason, err := inspect.CancelRejection(ctx, p.cfg, named.Key)
	p.addStep(named.Key, PlannedStep{Effect: Skip, Reason: reason})
	return err
}

// simulateCancels returns what canceling the aggregates would undo. It skips those that their
// source does not let operators cancel.
func (p *planner) simulateCancels(ctx context.Context, steps []sagastore.SelectedStep) ([]sagastore.Released, error) {
	var sagas []saga.ID
	for _, t := range steps {
		key := p.aggregates[t.Saga]
		reason := sagastore.CancelRejection(p.sources.Get(key.Type))
		if reason == "" {
			sagas = append(sagas, t.Saga)
			continue
		}
		p.skipped[t] = true
		if _, isListed := p.included[key]; !isListed { // it may have a second create
			p.addStep(key, PlannedStep{Saga: t.Saga, Effect: Skip, Reason: reason})
		}
	}
	impacts, err := p.cfg.Store.Operator.PreviewCancel(ctx, sagas)
	if err != nil {
		return nil, err
	}
	results := make([]sagastore.Released, len(steps))
	for i, t := range steps {
		results[i] = sagastore.Released{SelectedStep: t, Impact: impacts[t.Saga]}
	}
	return results, nil
}
