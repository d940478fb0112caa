package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/producer/order"
	"github.com/ebbline/ebb/schemas"
)

// LostEvent is an order event that is in Kafka but missing from this database.
type LostEvent struct {
	ID      string // a UUID
	Version int64
	Message any // as decoded by schemas.Codec; non-order events are ignored
}

// RebuildResult summarizes the changes made by Rebuild.
type RebuildResult struct {
	Written, Updated int
	// Conflicts lists lost orders that were not restored because their ID now belongs to a different
	// order.
	Conflicts []int64
}

// Rebuild restores orders from their events, which must be in order. It writes no events, because
// they are already in Kafka. It is idempotent.
func (s *Store) Rebuild(ctx context.Context, lost []LostEvent) (RebuildResult, error) {
	out := RebuildResult{Conflicts: []int64{}}
	for _, e := range lost {
		var err error
		switch m := e.Message.(type) {
		case *schemas.OrderCreated:
			err = s.restoreOrder(ctx, e, m, &out)
		case *schemas.OrderStatusUpdated:
			err = s.restoreStatus(ctx, m.OrderID, e.Version, order.Status(m.NewStatus), m.At, &out)
		case *schemas.OrderCanceled:
			err = s.restoreStatus(ctx, m.OrderID, e.Version, order.StatusCanceling, m.At, &out)
		}
		if err != nil {
			return out, classify(err)
		}
	}
	return out, nil
}

func (s *Store) restoreOrder(ctx context.Context, e LostEvent, o *schemas.OrderCreated, out *RebuildResult) error {
	scale, ok := schemas.CurrencyScale(o.Currency)
	if !ok {
		return fmt.Errorf("order %d: unknown currency code of length %d", o.OrderID, len(o.Currency))
	}
	amount, err := schemas.FormatDecimal(o.TotalAmount, scale)
	if err != nil {
		return fmt.Errorf("order %d: %w", o.OrderID, err)
	}
	tag, err := s.pool.Exec(ctx, `INSERT INTO orders.orders (id, customer_id, total_amount, amount_scale, currency, shipping_type, version,
			created_event, created_at, updated_at)
		OVERRIDING SYSTEM VALUE VALUES ($1, $2, $3::text::numeric, $4, $5, $6, $7, $8::text::uuid, $9, $9) ON CONFLICT DO NOTHING`,
		o.OrderID, o.CustomerID, amount, scale, o.Currency, o.ShippingType, max(e.Version, 1), e.ID, o.CreatedAt)
	if err != nil {
		return fmt.Errorf("restore order %d: %w", o.OrderID, err)
	}
	if tag.RowsAffected() == 1 {
		out.Written++
		return nil
	}
	var same bool
	err = s.pool.QueryRow(ctx, "SELECT EXISTS (SELECT FROM orders.orders WHERE id = $1 AND created_event = $2::text::uuid)",
		o.OrderID, e.ID).Scan(&same)
	if err == nil && !same {
		out.Conflicts = append(out.Conflicts, o.OrderID)
	}
	return err
}

// restoreStatus replays a status change from an event. The state machine already validated the
// transition when the event was written.
func (s *Store) restoreStatus(ctx context.Context, id, version int64, to order.Status, at time.Time, out *RebuildResult) error {
	tag, err := s.pool.Exec(ctx, `UPDATE orders.orders SET status = $3, version = $2, updated_at = greatest(updated_at, $4)
		WHERE id = $1 AND version < $2`, id, version, string(to), at)
	if err != nil {
		return fmt.Errorf("restore status of order %d: %w", id, err)
	}
	out.Updated += int(tag.RowsAffected())
	return nil
}

// SkipIDs advances the order ID sequence by gap beyond both id and all existing IDs, and returns
// the next ID.
func (s *Store) SkipIDs(ctx context.Context, id, gap int64) (next int64, err error) {
	err = pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, `SELECT setval(pg_get_serial_sequence('orders.orders', 'id'), greatest($1::bigint,
			(SELECT coalesce(max(id), 0) FROM orders.orders), (SELECT last_value FROM orders.orders_id_seq)) + $2)`, id, gap).Scan(&next)
	})
	if err != nil {
		return 0, fmt.Errorf("advance order ID sequence: %w", classify(err))
	}
	return next + 1, nil
}
