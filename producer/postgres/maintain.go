package postgres

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/ebbline/ebb/producer/outbox"
)

// purgeBatch is the maximum number of rows per DELETE, which limits how long locks are held.
const purgeBatch = 5000

// Maintain creates upcoming outbox partitions and deletes expired idempotency keys and their
// responses. Call it at startup and then hourly. It is safe to call concurrently from multiple
// processes.
func (s *Store) Maintain(ctx context.Context) error {
	created, err := outbox.Table{}.MakePartitions(ctx, s.pool, outbox.PartitionDays)
	if err != nil {
		return classify(fmt.Errorf("maintain orders: %w", err))
	}
	purged, err := s.purgeKeys(ctx)
	if err != nil {
		return classify(fmt.Errorf("maintain orders: purge request keys: %w", err))
	}
	s.log.DebugContext(ctx, "order maintenance finished", slog.Int("partitions_made", created), slog.Int64("keys_purged", purged))
	return nil
}

func (s *Store) purgeKeys(ctx context.Context) (purged int64, err error) {
	for {
		tag, err := s.pool.Exec(ctx, `DELETE FROM orders.request_keys WHERE key IN (
			SELECT key FROM orders.request_keys WHERE created_at < statement_timestamp() - $1::interval
			ORDER BY created_at LIMIT $2 FOR UPDATE SKIP LOCKED)`, s.keyRetention, purgeBatch)
		if err != nil {
			return purged, err
		}
		purged += tag.RowsAffected()
		if tag.RowsAffected() < purgeBatch {
			return purged, nil
		}
	}
}
