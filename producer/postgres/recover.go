package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/producer/order"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/sources"
)

// Rebuild applies an order event that is in Kafka but missing from this database. An order's events
// must be passed in order. It writes no events and is idempotent.
//
// written reports whether it inserted the order. ok is false if the event cannot be applied: for
// OrderCreated because another order has its ID, and otherwise because the order is missing.
func (s *Store) Rebuild(ctx context.Context, id uuid.UUID, version int64, event schemas.Event) (written, ok bool, err error) {
	switch m := event.(type) {
	case *schemas.OrderCreated:
		written, ok, err = s.restoreOrder(ctx, id, version, m)
	case *schemas.OrderStatusUpdated:
		ok, err = s.restoreStatus(ctx, m.OrderID, version, order.Status(m.NewStatus), m.At)
	case *schemas.OrderCanceled:
		ok, err = s.restoreStatus(ctx, m.OrderID, version, order.StatusCanceling, m.At)
	}
	if err != nil {
		return false, false, classify(err)
	}
	return written, ok, nil
}

func (s *Store) restoreOrder(ctx context.Context, id uuid.UUID, version int64, o *schemas.OrderCreated) (written, ok bool, err error) {
	scale, known := schemas.CurrencyScale(o.Currency)
	if !known {
		return false, false, fmt.Errorf("order %d: unknown currency code of length %d", o.OrderID, len(o.Currency))
	}
	amount, err := schemas.FormatDecimal(o.TotalAmount, scale)
	if err != nil {
		return false, false, fmt.Errorf("order %d: %w", o.OrderID, err)
	}
	lines, err := restoreLines(o.Lines, scale)
	if err != nil {
		return false, false, fmt.Errorf("order %d: %w", o.OrderID, err)
	}
	err = s.pool.QueryRow(ctx, `WITH inserted AS (
			INSERT INTO orders.orders (id, customer_id, total_amount, amount_scale, currency, shipping_type, version, created_event,
				created_at, updated_at, lines, metadata)
			OVERRIDING SYSTEM VALUE VALUES ($1, $2, $3::text::numeric, $4, $5, $6, $7, $8, $9, $9, $10, $11) ON CONFLICT DO NOTHING RETURNING id
		) SELECT EXISTS (SELECT FROM inserted), EXISTS (SELECT FROM orders.orders WHERE id = $1 AND created_event = $8)`,
		o.OrderID, o.CustomerID, amount, scale, o.Currency, o.ShippingType, max(version, 1), [16]byte(id), o.CreatedAt,
		jsonOrNull(lines, len(lines)), jsonOrNull(o.Metadata, len(o.Metadata))).Scan(&written, &ok)
	if err != nil {
		return false, false, fmt.Errorf("restore order %d: %w", o.OrderID, err)
	}
	return written, written || ok, nil
}

// restoreStatus replays a status change from an event. The state machine already validated the
// transition when the event was written.
func (s *Store) restoreStatus(ctx context.Context, id, version int64, to order.Status, at time.Time) (exists bool, err error) {
	err = s.pool.QueryRow(ctx, `WITH updated AS (
			UPDATE orders.orders SET status = $3, version = $2, updated_at = greatest(updated_at, $4) WHERE id = $1 AND version < $2
		) SELECT EXISTS (SELECT FROM orders.orders WHERE id = $1)`, id, version, string(to), at).Scan(&exists)
	if err != nil {
		return false, fmt.Errorf("restore status of order %d: %w", id, err)
	}
	return exists, nil
}

// SkipIDs advances the order ID sequence by gap beyond both id and all existing IDs.
func (s *Store) SkipIDs(ctx context.Context, id, gap int64) error {
	_, err := s.pool.Exec(ctx, `SELECT setval(pg_get_serial_sequence('orders.orders', 'id'), greatest($1::bigint,
		(SELECT coalesce(max(id), 0) FROM orders.orders), (SELECT last_value FROM orders.orders_id_seq)) + $2)`, id, gap)
	if err != nil {
		return fmt.Errorf("advance order ID sequence: %w", classify(err))
	}
	return nil
}

// Source returns the order service's source file.
func (*Store) Source() *sources.Spec { return sources.Sample() }

// Group returns the consumer group in which the order service reads saga outcomes.
func (*Store) Group(ns names.Namespace) string { return ns.OrderServiceGroup() }
