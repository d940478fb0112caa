package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// SkipIDs keeps a restored database from repeating an order ID that was issued before the given time. A new order would
// otherwise meet the cancel of a lost one. It is idempotent, and safe to call while orders are being placed.
//
// It advances the sequence to that time in Unix microseconds. The sequence grows more slowly than the clock, so that exceeds
// every earlier ID, even if one backup is restored twice. It is also below 2^53, so JavaScript clients can represent it.
func SkipIDs(ctx context.Context, conn *pgx.Conn, before time.Time) error {
	var b pgx.Batch
	// Without the lock, the slower of two callers could move the sequence back.
	b.Queue("SELECT pg_advisory_xact_lock(hashtextextended('ebb order IDs', 0))")
	b.Queue("SELECT setval('orders.orders_id_seq', $1) FROM orders.orders_id_seq WHERE last_value < $1", before.UnixMicro())
	if err := conn.SendBatch(ctx, &b).Close(); err != nil {
		return fmt.Errorf("advance order ID sequence: %w", err)
	}
	return nil
}
