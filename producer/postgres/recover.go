package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/producer/order"
	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/schemas"
)

// PublishedEvent is an order event as it was read from the order topic.
type PublishedEvent struct {
	// Event is the outbox row from which the record was made.
	outbox.Event
	OrderID int64
}

// LostEvents returns the indexes, in ascending order, of the events that the database lacks. It
// compares them with the orders, because outbox rows are pruned. Dead letters are not included.
func (s *Store) LostEvents(ctx context.Context, events []PublishedEvent) ([]int, error) {
	ids := make([]string, len(events))
	orders := make([]int64, len(events))
	versions := make([]int64, len(events))
	for i, e := range events {
		ids[i] = e.ID.String()
		orders[i] = e.OrderID
		versions[i] = e.Version
	}
	// CollectRows returns the error
	rows, _ := s.cfg.Pool.Query(ctx, `SELECT e.n - 1
		FROM unnest($1::text[], $2::bigint[], $3::bigint[]) WITH ORDINALITY AS e (id, order_id, version, n)
		LEFT JOIN orders.orders o ON o.id = e.order_id
		WHERE (o.id IS NULL OR o.version < e.version OR e.version = 1 AND o.created_event::text <> e.id)
			AND NOT EXISTS (SELECT FROM orders.dead_letters d WHERE d.event_id = e.id)
		ORDER BY e.n`, ids, orders, versions)
	lost, err := pgx.CollectRows(rows, pgx.RowTo[int])
	if err != nil {
		return nil, fmt.Errorf("compare events with orders: %w", classify(err))
	}
	return lost, nil
}

// ErrUnrestorable matches the errors for a lost event that can never be applied.
var ErrUnrestorable = errors.New("cannot restore the event")

// RestoreEvent applies a lost event to its order and reinserts its outbox row, in one transaction.
// message is the decoded payload. An order's events must be passed in order. It returns false if the
// order already has the event.
func (s *Store) RestoreEvent(ctx context.Context, e PublishedEvent, message schemas.Event) (restored bool, err error) {
	err = pgx.BeginFunc(ctx, s.cfg.Pool, func(tx pgx.Tx) error {
		restored, err = applyEvent(ctx, tx, e, message)
		if err != nil {
			return err
		}
		if !restored {
			return nil
		}
		return reinsertRow(ctx, tx, e.Event)
	})
	if rejectedValue(err) {
		return false, fmt.Errorf("%w: %w", ErrUnrestorable, err)
	}
	if err != nil {
		return false, fmt.Errorf("order %d: %w", e.OrderID, classify(err))
	}
	return restored, nil
}

func applyEvent(ctx context.Context, tx pgx.Tx, e PublishedEvent, message schemas.Event) (applied bool, err error) {
	switch m := message.(type) {
	case *schemas.OrderCreated:
		return restoreOrder(ctx, tx, e, m)
	case *schemas.OrderStatusUpdated:
		return restoreStatus(ctx, tx, e, order.Status(m.NewStatus), m.At)
	case *schemas.OrderCanceled:
		return restoreStatus(ctx, tx, e, order.StatusCanceling, m.At)
	}
	return false, fmt.Errorf("%w: %s is not an order event", ErrUnrestorable, message.EventType())
}

func restoreOrder(ctx context.Context, tx pgx.Tx, e PublishedEvent, o *schemas.OrderCreated) (inserted bool, err error) {
	scale, known := schemas.CurrencyScale(o.Currency)
	if !known {
		return false, fmt.Errorf("%w: unknown currency", ErrUnrestorable)
	}
	amount, err := schemas.FormatDecimal(o.TotalAmount, scale)
	if err != nil {
		return false, fmt.Errorf("%w: %w", ErrUnrestorable, err)
	}
	lines, err := restoreLines(o.Lines, scale)
	if err != nil {
		return false, fmt.Errorf("%w: %w", ErrUnrestorable, err)
	}
	var existed bool
	err = tx.QueryRow(ctx, `WITH inserted AS (
			INSERT INTO orders.orders (id, customer_id, total_amount, amount_scale, currency, shipping_type, version, created_event,
				created_at, updated_at, lines, metadata)
			OVERRIDING SYSTEM VALUE VALUES ($1, $2, $3::text::numeric, $4, $5, $6, $7, $8, $9, $9, $10, $11) ON CONFLICT DO NOTHING RETURNING id
		) SELECT EXISTS (SELECT FROM inserted), EXISTS (SELECT FROM orders.orders WHERE id = $1 AND created_event = $8)`,
		e.OrderID, o.CustomerID, amount, scale, o.Currency, o.ShippingType, e.Version, [16]byte(e.ID), o.CreatedAt,
		jsonOrNull(lines, len(lines)), jsonOrNull(o.Metadata, len(o.Metadata))).Scan(&inserted, &existed)
	if err != nil {
		return false, err
	}
	if !inserted && !existed {
		return false, fmt.Errorf("%w: another order has the same ID", ErrUnrestorable)
	}
	return inserted, nil
}

// restoreStatus replays a status change. The state machine validated the transition when the event
// was written.
func restoreStatus(ctx context.Context, tx pgx.Tx, e PublishedEvent, to order.Status, at time.Time) (updated bool, err error) {
	var exists bool
	err = tx.QueryRow(ctx, `WITH updated AS (
			UPDATE orders.orders SET status = $3, version = $2, updated_at = greatest(updated_at, $4) WHERE id = $1 AND version < $2 RETURNING id
		) SELECT EXISTS (SELECT FROM updated), EXISTS (SELECT FROM orders.orders WHERE id = $1)`,
		e.OrderID, e.Version, string(to), at).Scan(&updated, &exists)
	if err != nil {
		return false, err
	}
	if !exists {
		return false, fmt.Errorf("%w: the order does not exist", ErrUnrestorable)
	}
	return updated, nil
}

// reinsertRow dates the row by its UUIDv7, because the record does not carry the insert time.
func reinsertRow(ctx context.Context, tx pgx.Tx, e outbox.Event) error {
	_, err := tx.Exec(ctx, `INSERT INTO orders.outbox
		(id, aggregatetype, aggregateid, type, payload, version, schema_version, traceparent, created_at)
		VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9) ON CONFLICT DO NOTHING`,
		[16]byte(e.ID), e.AggregateType, e.AggregateID, e.Type, e.Payload, e.Version, e.SchemaVersion,
		pgtype.Text{String: e.TraceParent, Valid: e.TraceParent != ""}, time.Unix(e.ID.Time().UnixTime()))
	return err
}

// SkipIDs advances the order ID sequence to at least gap beyond both id and all existing orders.
func (s *Store) SkipIDs(ctx context.Context, id, gap int64) error {
	_, err := s.cfg.Pool.Exec(ctx, `SELECT setval('orders.orders_id_seq',
		greatest(last_value, greatest($1::bigint, (SELECT max(id) FROM orders.orders)) + $2)) FROM orders.orders_id_seq`, id, gap)
	if err != nil {
		return fmt.Errorf("advance order ID sequence: %w", classify(err))
	}
	return nil
}
