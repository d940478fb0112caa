package postgres

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/producer/sample/order"
	"github.com/ebbline/ebb/schemas"
)

// Encoder encodes order event payloads and is implemented by *schemas.Codec. It is called inside a
// transaction, so it must not block.
type Encoder interface {
	Encode(ctx context.Context, event schemas.Event) ([]byte, error)
}

// Config configures a Store.
type Config struct {
	// Pool connects to a database set up by Migrate. It is required. The Store does not close it.
	Pool *pgxpool.Pool
	// Encoder encodes event payloads. Required.
	Encoder Encoder
	// CheckWrite, if set, is called before each change that publishes an event. Its error rejects the
	// change.
	CheckWrite func(ctx context.Context) error
	// OnFinished, if set, is called with the order's age after an outcome confirms, rejects or cancels
	// it.
	OnFinished func(status order.Status, elapsed time.Duration)
	// Logger logs the result of Maintain. If nil, logging is disabled.
	Logger *slog.Logger
}

// Store persists orders and their events. It is safe for concurrent use.
type Store struct {
	cfg Config
}

// New returns a Store. It does not connect.
func New(cfg Config) *Store {
	if cfg.CheckWrite == nil {
		cfg.CheckWrite = func(context.Context) error { return nil }
	}
	if cfg.OnFinished == nil {
		cfg.OnFinished = func(order.Status, time.Duration) {}
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	return &Store{cfg}
}

// step names the failpoints before and after a transaction's commit.
type step struct{ before, after string }

var (
	createStep  = step{"producer.create.before-commit", "producer.create.after-commit"}
	statusStep  = step{"producer.status.before-commit", "producer.status.after-commit"}
	cancelStep  = step{"producer.cancel.before-commit", "producer.cancel.after-commit"}
	deleteStep  = step{"producer.delete.before-commit", "producer.delete.after-commit"}
	outcomeStep = step{"producer.outcome.before-commit", "producer.outcome.after-commit"}
)

// endContext returns a detached context for commit and rollback, so that a client disconnect
// neither interrupts a commit nor causes the pool to discard the connection.
func endContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), 15*time.Second)
}

// inTx runs work in a READ COMMITTED transaction and commits if work succeeds. To save round trips,
// it batches BEGIN with the initial queries queued by ask, and COMMIT with the final writes queued
// by work.
func (s *Store) inTx(ctx context.Context, at step, prepare func(*pgx.Batch), work func(tx pgx.Tx, last *pgx.Batch) error) error {
	conn, err := s.cfg.Pool.Acquire(ctx)
	if err != nil {
		return classify(fmt.Errorf("begin transaction: %w", err))
	}
	defer conn.Release()
	first := &pgx.Batch{}
	last := &pgx.Batch{}
	first.BeginTx(pgx.TxOptions{})
	prepare(first)
	results := conn.SendBatch(ctx, first)
	tx := results.Tx()
	err = results.Close()
	if err == nil {
		err = work(tx, last)
	}
	err = classify(err)
	if err == nil {
		err = failpoint.Hit(at.before)
	}
	end, cancel := endContext(ctx)
	defer cancel()
	if err != nil {
		_ = tx.Rollback(end)
		return err
	}
	if err := commit(end, tx, last); err != nil {
		_ = tx.Rollback(end)
		return err
	}
	return failpoint.Hit(at.after)
}

// commit sends the queued writes and COMMIT in one batch. If the server rejects a statement before
// COMMIT, the transaction was not committed.
func commit(ctx context.Context, tx pgx.Tx, last *pgx.Batch) error {
	before := last.Len()
	last.Queue("COMMIT")
	results := tx.SendBatch(ctx, last)
	defer results.Close()
	for range before {
		if _, err := results.Exec(); err != nil {
			if _, ok := errors.AsType[*pgconn.PgError](err); ok {
				return classify(err)
			}
			return classifyCommit(err)
		}
	}
	if _, err := results.Exec(); err != nil {
		return classifyCommit(err)
	}
	return nil
}

// change defines the transaction for a client request.
type change struct {
	// prepare queues the initial queries. Their results are read before the then callback runs.
	prepare func(*pgx.Batch)
	// prepareWithKey, if set, combines ask and queueKey in a single statement.
	prepareWithKey func(b *pgx.Batch, taken *bool)
	// apply returns the resulting order and reports whether it changed. Writes whose results are not
	// needed are queued in last.
	apply func(ctx context.Context, tx pgx.Tx, last *pgx.Batch) (order.Order, bool, error)
}

// call executes a change once per Idempotency-Key.
func (s *Store) call(ctx context.Context, at step, r order.Request, do change) (order.Result, error) {
	if err := s.cfg.CheckWrite(ctx); err != nil {
		return order.Result{}, err
	}
	var result order.Result
	prepare := do.prepare
	taken := false
	if r.Key != "" {
		prepare = func(b *pgx.Batch) { queueKey(b, r, &taken) }
		if do.prepareWithKey != nil {
			prepare = func(b *pgx.Batch) { do.prepareWithKey(b, &taken) }
		}
	}
	err := s.inTx(ctx, at, prepare, func(tx pgx.Tx, last *pgx.Batch) error {
		if r.Key != "" {
			asked := taken && do.prepareWithKey != nil
			first, err := storedResponse(ctx, tx, r, taken)
			if err != nil {
				return err
			}
			if first != nil {
				result = *first
				return nil
			}
			if !asked {
				question := &pgx.Batch{}
				do.prepare(question)
				if err := tx.SendBatch(ctx, question).Close(); err != nil {
					return err
				}
			}
		}
		o, changed, err := do.apply(ctx, tx, last)
		if err != nil {
			return err
		}
		result = order.Result{Order: o, Changed: changed}
		if r.Respond != nil {
			result.Response = r.Respond(o)
		}
		queueResponse(last, r, result)
		return nil
	})
	if err != nil {
		return order.Result{}, err
	}
	return result, nil
}

// publish queues the outbox insert for an order event. If id is zero, a new one is generated.
func (s *Store) publish(ctx context.Context, last *pgx.Batch, o order.Order, r order.Request, id uuid.UUID, event schemas.Event) error {
	message := schemas.OrderEvents().MessageOf(event)
	payload, err := s.cfg.Encoder.Encode(ctx, event)
	if err != nil {
		return fmt.Errorf("encode %s: %w", message.EventType, err)
	}
	sql, args, err := outboxTable.Insert(outbox.Event{
		ID: id, AggregateType: message.AggregateType, AggregateID: o.Number(), Type: message.EventType, Payload: payload,
		Version: o.Version, SchemaVersion: schemas.Version, TraceParent: r.TraceParent,
	})
	if err != nil {
		return err
	}
	last.Queue(sql, args...)
	return nil
}

// Create inserts a new order and its OrderCreated event.
//
// It may return *order.InvalidError, order.ErrKeyReused or *order.UnavailableError.
func (s *Store) Create(ctx context.Context, n order.New, r order.Request) (order.Result, error) {
	if err := n.Validate(); err != nil {
		return order.Result{}, err
	}
	var o order.Order
	prepare := func(b *pgx.Batch) { queueOrder(b, n, &o) }
	prepareWithKey := func(b *pgx.Batch, taken *bool) { queueKeyedOrder(b, n, r, &o, taken) }
	return s.call(ctx, createStep, r,
		change{prepare, prepareWithKey, func(ctx context.Context, _ pgx.Tx, last *pgx.Batch) (order.Order, bool, error) {
			id, err := uuid.Parse(o.CreatedEvent)
			if err != nil {
				return o, false, fmt.Errorf("parse stored event ID: %w", err)
			}
			return o, true, s.publish(ctx, last, o, r, id, schemas.OrderCreated{
				OrderID: o.ID, CustomerID: o.CustomerID, TotalAmount: o.Amount.Rat(), Currency: o.Currency,
				ShippingType: string(o.ShippingType), CreatedAt: o.CreatedAt, Lines: eventLines(o.Lines), Metadata: o.Metadata,
			})
		}})
}

// UpdateStatus sets an order's status to SHIPPED or DELIVERED and writes an OrderStatusUpdated
// event. It is a no-op if the order already has that status.
//
// It returns an *order.InvalidError for any other status. It may also return *order.NotFoundError,
// *order.TransitionError, order.ErrKeyReused or *order.UnavailableError.
func (s *Store) UpdateStatus(ctx context.Context, id int64, to order.Status, r order.Request) (order.Result, error) {
	trigger, err := order.CommandFor(to)
	if err != nil {
		return order.Result{}, err
	}
	return s.call(ctx, statusStep, r, s.command(id, trigger, r, func(before, after order.Order) schemas.Event {
		return schemas.OrderStatusUpdated{OrderID: id, OldStatus: string(before.Status), NewStatus: string(after.Status), At: after.UpdatedAt}
	}))
}

// Cancel sets an order's status to CANCELING and writes an OrderCanceled event. It is a no-op if
// the order is already CANCELING or CANCELED.
//
// It returns an *order.InvalidError for an invalid reason, and otherwise the same errors as
// UpdateStatus.
func (s *Store) Cancel(ctx context.Context, id int64, reason string, r order.Request) (order.Result, error) {
	if err := order.CheckReason(reason); err != nil {
		return order.Result{}, err
	}
	if r.By != "" { // the reason is all that Ebb shows of a cancel event
		reason += " (by " + r.By + ")"
	}
	return s.call(ctx, cancelStep, r, s.command(id, order.Cancel, r, func(_, after order.Order) schemas.Event {
		return schemas.OrderCanceled{OrderID: id, Version: after.Version, Reason: reason, By: r.By, At: after.UpdatedAt}
	}))
}

// command locks the order, applies the command, and stores the result with its event.
func (s *Store) command(id int64, t order.Trigger, r order.Request, event func(before, after order.Order) schemas.Event) change {
	var before order.Order
	prepare := func(b *pgx.Batch) { queueLock(b, id, &before) }
	return change{prepare, nil, func(ctx context.Context, tx pgx.Tx, last *pgx.Batch) (order.Order, bool, error) {
		after, changed, err := before.Command(t)
		if err != nil {
			return after, false, err
		}
		if !changed {
			return after, false, nil
		}
		if t == order.Cancel && time.Since(before.CreatedAt) > order.CancelPeriod {
			return before, false, &order.TransitionError{OrderID: id, Status: before.Status, Trigger: t, TooOld: true}
		}
		after.UpdatedAt, err = storeStatus(ctx, tx, after)
		if err != nil {
			return after, false, err
		}
		return after, true, s.publish(ctx, last, after, r, uuid.Nil, event(before, after))
	}}
}

// SoftDelete marks an order in a final status as deleted. Its row, events and saga are retained.
//
// It may return *order.NotFoundError, *order.OpenError or *order.UnavailableError.
func (s *Store) SoftDelete(ctx context.Context, id int64) error {
	var o order.Order
	prepare := func(b *pgx.Batch) { queueLock(b, id, &o) }
	return s.inTx(ctx, deleteStep, prepare, func(_ pgx.Tx, last *pgx.Batch) error {
		if err := o.Deletable(); err != nil {
			return err
		}
		last.Queue(`UPDATE orders.orders SET deleted_at = clock_timestamp(), updated_at = clock_timestamp() WHERE id = $1`, id)
		return nil
	})
}

// Get returns the order with the given ID, or an *order.NotFoundError.
func (s *Store) Get(ctx context.Context, id int64) (order.Order, error) {
	rows, _ := s.cfg.Pool.Query(ctx, oneOrderSQL, id) // oneOrder returns the error
	o, err := oneOrder(rows, id)
	return o, classify(err)
}

// List returns a page of orders, latest first, and the Filter.Before value for the next page, or 0
// on the last page. Deleted orders are omitted.
func (s *Store) List(ctx context.Context, f order.Filter) ([]order.Order, int64, error) {
	limit := f.Limit
	switch {
	case limit == 0:
		limit = order.DefaultLimit
	case limit < 0 || limit > order.MaxLimit:
		return nil, 0, &order.InvalidError{
			Problems: []order.Problem{{Field: "limit", Detail: fmt.Sprintf("must be between 1 and %d", order.MaxLimit)}},
		}
	}
	found, err := s.listOrders(ctx, f, limit+1)
	if err != nil {
		return nil, 0, classify(err)
	}
	if len(found) <= limit {
		return found, 0, nil
	}
	return found[:limit], found[limit-1].ID, nil
}
