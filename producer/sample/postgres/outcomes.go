package postgres

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/producer/sample/order"
)

// ApplyOutcomes applies saga outcomes in order, in one transaction, and returns their effects in
// the same order. Deleted orders are updated too. Reapplying an outcome is a no-op that yields
// Stale.
//
// It returns an *order.UnstorableError if an outcome's values are rejected and an
// *order.UnavailableError on a transient failure. Any other error indicates a misconfiguration.
func (s *Store) ApplyOutcomes(ctx context.Context, outcomes []order.Outcome) ([]order.Effect, error) {
	effects, err := s.applyOutcomes(ctx, outcomes)
	if err != nil {
		return effects, err
	}
	if !slices.Contains(effects, order.UnknownOrder) {
		return effects, nil
	}
	if err := s.awaitWriters(ctx); err != nil {
		return nil, err
	}
	var unknown []order.Outcome
	for i, effect := range effects {
		if effect == order.UnknownOrder {
			unknown = append(unknown, outcomes[i])
		}
	}
	again, err := s.applyOutcomes(ctx, unknown)
	if err != nil {
		return nil, err
	}
	for i, effect := range effects {
		if effect == order.UnknownOrder {
			effects[i] = again[0]
			again = again[1:]
		}
	}
	return effects, nil
}

// visibilityTimeout is the timeout for awaitWriters.
const visibilityTimeout = 15 * time.Second

// awaitWriters waits for all in-progress write transactions to finish. A commit reaches the WAL
// before it is visible to other sessions, and its events may pass through the entire pipeline in
// that window. With synchronous replication, the window lasts until a standby confirms the commit.
func (s *Store) awaitWriters(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, visibilityTimeout)
	defer cancel()
	var running []string
	err := s.cfg.Pool.QueryRow(ctx, "SELECT ARRAY("+activeWritersSQL+")").Scan(&running)
	for wait := time.Millisecond; err == nil && len(running) > 0; wait = min(2*wait, time.Second) {
		if !sleep.For(ctx, wait) {
			return &order.UnavailableError{Err: errors.New("order is not visible yet: the transaction that created it may still be running")}
		}
		err = s.cfg.Pool.QueryRow(ctx, "SELECT ARRAY("+activeWritersSQL+" AND l.transactionid::text = ANY ($1))", running).Scan(&running)
	}
	return classify(err)
}

// activeWritersSQL lists the in-progress write transactions in this database. Each holds a lock on
// its own transaction ID until its changes become visible.
const activeWritersSQL = `SELECT l.transactionid::text FROM pg_locks l JOIN pg_stat_activity a USING (pid)
WHERE l.locktype = 'transactionid' AND l.mode = 'ExclusiveLock' AND a.datname = current_database()`

func (s *Store) applyOutcomes(ctx context.Context, outcomes []order.Outcome) ([]order.Effect, error) {
	if len(outcomes) == 0 {
		return nil, nil
	}
	var effects []order.Effect
	var changed []int64
	var before map[int64]order.Order
	var now time.Time
	orders := make(map[int64]order.Order, len(outcomes))
	prepare := func(b *pgx.Batch) {
		queueLocks(b, outcomes, orders)
		b.Queue("SELECT clock_timestamp()").QueryRow(func(row pgx.Row) error { return row.Scan(&now) })
	}
	err := s.inTx(ctx, outcomeStep, prepare, func(_ pgx.Tx, last *pgx.Batch) (err error) {
		before = maps.Clone(orders)
		effects, changed, err = apply(orders, outcomes)
		if err == nil {
			queueOutcomes(last, orders, changed)
		}
		return err
	})
	if rejectedValue(err) {
		return nil, &order.UnstorableError{Err: err}
	}
	if err != nil {
		return nil, err
	}
	for _, id := range changed {
		if o := orders[id]; o.Status != before[id].Status && o.Status != order.StatusPending {
			s.cfg.OnFinished(o.Status, now.Sub(o.CreatedAt))
		}
	}
	return effects, nil
}

// apply updates orders in place and returns the distinct IDs of those that changed.
func apply(orders map[int64]order.Order, outcomes []order.Outcome) (effects []order.Effect, changed []int64, err error) {
	effects = make([]order.Effect, len(outcomes))
	for i, outcome := range outcomes {
		before, known := orders[outcome.OrderID]
		if !known {
			effects[i] = order.UnknownOrder
			continue
		}
		after, effect, err := before.Apply(outcome)
		if err != nil {
			return nil, nil, err
		}
		effects[i] = effect
		if effect == order.Applied {
			orders[outcome.OrderID] = after
			changed = append(changed, outcome.OrderID)
		}
	}
	slices.Sort(changed)
	return effects, slices.Compact(changed), nil
}

// These statements take one order each, so that PostgreSQL reuses their plans. For an array of orders, it would plan them
// each time, which takes longer than running them.
const (
	lockOrderSQL   = `SELECT ` + columns + ` FROM orders.orders WHERE id = $1 FOR UPDATE`
	saveOutcomeSQL = `UPDATE orders.orders SET status = $2, attention = nullif($3, ''), step_skipped = $4, saga_revision = $5,
	updated_at = greatest(clock_timestamp(), updated_at) WHERE id = $1`
)

// queueLocks locks the orders in ascending ID order, so that concurrent batches cannot deadlock.
func queueLocks(b *pgx.Batch, outcomes []order.Outcome, orders map[int64]order.Order) {
	ids := make([]int64, len(outcomes))
	for i, outcome := range outcomes {
		ids[i] = outcome.OrderID
	}
	slices.Sort(ids)
	for _, id := range slices.Compact(ids) {
		b.Queue(lockOrderSQL, id).Query(func(rows pgx.Rows) error {
			o, err := pgx.CollectOneRow(rows, scanOrder)
			if errors.Is(err, pgx.ErrNoRows) {
				return nil
			}
			if err != nil {
				return fmt.Errorf("lock order %d: %w", id, err)
			}
			orders[id] = o
			return nil
		})
	}
}

func queueOutcomes(b *pgx.Batch, orders map[int64]order.Order, changed []int64) {
	for _, id := range changed {
		o := orders[id]
		b.Queue(saveOutcomeSQL, id, string(o.Status), o.Attention, o.StepSkipped, o.SagaRevision)
	}
}
