package postgres

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/producer/outbox"
)

// purgeBatch is the maximum number of rows per DELETE, which limits how long locks are held.
const purgeBatch = 5000

// keyRetention is how long the response for an Idempotency-Key is kept.
const keyRetention = 7 * 24 * time.Hour

// outboxDays is how many days an outbox row is kept. Until then, Ebb can republish it if Kafka
// loses it.
const outboxDays = 30

// Maintain creates upcoming outbox partitions, and deletes expired idempotency keys and outbox rows.
// Call it at startup and then hourly. If outbox rows have expired, it waits until ctx is done for
// the replication slot to confirm them. It is safe to call concurrently from multiple processes.
func (s *Store) Maintain(ctx context.Context) error {
	created, err := outboxTable.MakePartitions(ctx, s.cfg.Pool, outbox.PartitionDays)
	if err != nil {
		return classify(fmt.Errorf("maintain orders: %w", err))
	}
	purged, err := s.purgeKeys(ctx)
	if err != nil {
		return classify(fmt.Errorf("maintain orders: purge request keys: %w", err))
	}
	if err := s.pruneOutbox(ctx); err != nil {
		return classify(fmt.Errorf("maintain orders: prune the outbox: %w", err))
	}
	s.cfg.Logger.DebugContext(ctx, "order maintenance finished", slog.Int("partitions_made", created), slog.Int64("keys_purged", purged))
	return nil
}

func (s *Store) purgeKeys(ctx context.Context) (purged int64, err error) {
	for {
		tag, err := s.cfg.Pool.Exec(ctx, `DELETE FROM orders.request_keys WHERE key IN (
			SELECT key FROM orders.request_keys WHERE created_at < statement_timestamp() - $1::interval
			ORDER BY created_at LIMIT $2 FOR UPDATE SKIP LOCKED)`, keyRetention, purgeBatch)
		if err != nil {
			return purged, err
		}
		purged += tag.RowsAffected()
		if tag.RowsAffected() < purgeBatch {
			return purged, nil
		}
	}
}

// expiredSQL returns the first day to keep, whether older rows exist, and a WAL position that
// follows the commits of those rows.
const expiredSQL = `SELECT day,
	EXISTS (SELECT FROM orders.outbox_partitions_before(day))
		OR EXISTS (SELECT FROM orders.outbox_default WHERE created_at < day::timestamp AT TIME ZONE 'UTC'),
	pg_current_wal_lsn()::text
FROM (SELECT (statement_timestamp() AT TIME ZONE 'UTC')::date - $1::int) AS cutoff (day)`

func (s *Store) pruneOutbox(ctx context.Context) error {
	var day time.Time
	var expired bool
	var position string
	if err := s.cfg.Pool.QueryRow(ctx, expiredSQL, outboxDays).Scan(&day, &expired, &position); err != nil {
		return err
	}
	if !expired {
		return nil
	}
	if err := s.awaitConfirmed(ctx, position); err != nil {
		return err
	}
	_, err := s.cfg.Pool.Exec(ctx, "SELECT orders.outbox_delete_before($1)", day)
	return err
}

// slotsSQL selects the replication slots that stream from this database. A slot has no position
// while it is being created.
const slotsSQL = `FROM pg_replication_slots WHERE database = current_database() AND NOT temporary AND confirmed_flush_lsn IS NOT NULL`

// ErrUnconfirmed means that expired outbox rows were kept, because they may not have reached Kafka.
var ErrUnconfirmed = errors.New("the replication slot has not confirmed the expired rows")

// awaitConfirmed waits until the database has a slot, and every slot has confirmed the WAL position.
// A slot must also have a reader: one that replaces a lost slot starts beyond the rows that it has
// missed, and Ebb does not read it before those have been republished.
func (s *Store) awaitConfirmed(ctx context.Context, position string) error {
	for {
		var confirmed bool
		err := s.cfg.Pool.QueryRow(ctx, "SELECT coalesce(bool_and(active AND confirmed_flush_lsn >= $1::text::pg_lsn), false) "+slotsSQL,
			position).Scan(&confirmed)
		if err != nil {
			return err
		}
		if confirmed {
			return nil
		}
		if !sleep.For(ctx, time.Second) {
			return ErrUnconfirmed
		}
	}
}

// HasSlot reports whether a replication slot streams from the database. Ebb does not deliver the
// events that were written before it created the slot.
func (s *Store) HasSlot(ctx context.Context) (bool, error) {
	var exists bool
	err := s.cfg.Pool.QueryRow(ctx, "SELECT EXISTS (SELECT "+slotsSQL+")").Scan(&exists)
	return exists, classify(err)
}
