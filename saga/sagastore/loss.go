package sagastore

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/debezium/cdc"
)

// SkipExpired moves a group's stored offset to start, the first record that Kafka still has, and
// stores the records in between as a gap. It does nothing unless the group had to read one of them.
//
// Both changes are atomic, so a loss is stored once, however many processes see it and even if they
// see it after a recovery has closed the gap.
func (s *Store) SkipExpired(ctx context.Context, group string, p TopicPartition, start StoredOffset) error {
	sub, subscribed, err := s.subscription(ctx, group, p.Topic)
	if err != nil {
		return err
	}
	if !subscribed {
		return nil
	}
	err = pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		stored, err := lockOffset(ctx, tx, group, p)
		if err != nil {
			return err
		}
		from, until := sub.Expired(p.Partition, stored, start)
		if from >= until {
			return nil
		}
		_, err = tx.Exec(ctx, `INSERT INTO ebb.offsets AS o (consumer_group, topic, topic_id, partition, next_offset) VALUES ($1, $2, $3, $4, $5)
			ON CONFLICT (consumer_group, topic, partition) DO UPDATE
			SET next_offset = greatest(o.next_offset, excluded.next_offset), updated_at = clock_timestamp()`,
			group, p.Topic, start.TopicID, p.Partition, start.Next)
		if err != nil {
			return err
		}
		return s.recordLoss(ctx, tx, sub, p, until, fmt.Sprintf(
			"Kafka deleted records of %s before they were read, such as offsets %d to %d of partition %d, which %s had not read",
			p.Topic, from, until-1, p.Partition, group))
	})
	if err != nil {
		return fmt.Errorf("skip expired records: %w", err)
	}
	return nil
}

// Expired returns the offsets that the group has lost if a partition begins at start: from the first
// result up to, but not including, the second. stored is nil if the group has no stored offset.
func (s Subscription) Expired(partition int32, stored *StoredOffset, start StoredOffset) (from, until int64) {
	first, limit := s.Range(start.TopicID, partition)
	switch {
	case stored == nil && first < 0:
		return 0, 0
	case stored == nil:
		return first, min(start.Next, limit)
	case stored.Invalid || stored.TopicID != start.TopicID:
		return 0, 0 // see InvalidateOffset
	}
	return max(first, stored.Next), min(start.Next, limit)
}

// InvalidateOffset marks a stored offset whose topic was recreated or truncated, and stores a gap,
// because records that the group had not read may have been lost as well. The group stays stopped
// until a recovery deletes the offset. It does nothing if the offset is invalid or was reset already.
func (s *Store) InvalidateOffset(ctx context.Context, group string, p TopicPartition, stored StoredOffset) error {
	sub, subscribed, err := s.subscription(ctx, group, p.Topic)
	if err != nil {
		return err
	}
	if !subscribed || sub.Removed {
		return nil
	}
	err = pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		marked, err := tx.Exec(ctx, `UPDATE ebb.offsets SET invalid = true
			WHERE (consumer_group, topic, topic_id, partition) = ($1, $2, $3, $4) AND next_offset >= $5 AND NOT invalid`,
			group, p.Topic, stored.TopicID, p.Partition, stored.Next)
		if err != nil {
			return err
		}
		if marked.RowsAffected() == 0 {
			return nil
		}
		return s.recordLoss(ctx, tx, sub, p, math.MaxInt64, fmt.Sprintf(
			"topic %s was recreated or truncated after %s had read partition %d up to offset %d", p.Topic, group, p.Partition, stored.Next))
	})
	if err != nil {
		return fmt.Errorf("invalidate offset: %w", err)
	}
	return nil
}

func (s *Store) subscription(ctx context.Context, group, topic string) (Subscription, bool, error) {
	subs, err := s.Subscriptions(ctx)
	if err != nil {
		return Subscription{}, false, err
	}
	i := slices.IndexFunc(subs, func(sub Subscription) bool { return sub.Group == group && sub.Topic == topic })
	if i < 0 {
		return Subscription{}, false, nil
	}
	return subs[i], true, nil
}

// lockOffset returns nil if the group has no stored offset. It also excludes other callers then.
func lockOffset(ctx context.Context, tx pgx.Tx, group string, p TopicPartition) (*StoredOffset, error) {
	if _, err := tx.Exec(ctx, "SELECT pg_advisory_xact_lock(hashtextextended('ebb offsets ' || $1, 0))", group); err != nil {
		return nil, err
	}
	var stored StoredOffset
	err := tx.QueryRow(ctx, `SELECT topic_id, next_offset, invalid FROM ebb.offsets
		WHERE (consumer_group, topic, partition) = ($1, $2, $3) FOR UPDATE`, group, p.Topic, p.Partition).
		Scan(&stored.TopicID, &stored.Next, &stored.Invalid)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, nil
	}
	return &stored, err
}

// recordLoss stores the gap of a group that has lost the unread records before an offset. It names
// the aggregates of those that another group has read.
//
// A record's timestamp does not tell when its row was written, so the period is that of the whole
// subscription.
func (s *Store) recordLoss(ctx context.Context, tx pgx.Tx, sub Subscription, p TopicPartition, until int64, reason string) error {
	gap := cdc.Gap{Source: sub.Source, Cause: cdc.RecordsExpired, Key: p.Topic, Reason: reason, From: sub.Since}
	err := tx.QueryRow(ctx, `SELECT clock_timestamp(), ARRAY(
		SELECT DISTINCT o.aggregate_id FROM ebb.steps t JOIN ebb.sagas o ON o.id = t.saga_id
		WHERE t.state = 'EXPECTED' AND t.destination = $1 AND o.topic = $2 AND o.partition = $3 AND o.record_offset < $4 LIMIT $5)`,
		sub.Destination, p.Topic, p.Partition, until, cdc.MaxGapAggregates).Scan(&gap.To, &gap.Aggregates)
	if err != nil {
		return err
	}
	s.log.ErrorContext(ctx, "records were lost before they were read; see `ebb status`", "reason", reason)
	return cdc.RecordGap(ctx, tx, gap)
}
