package sagastore

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/saga"
)

// SkipExpired moves a group's stored offset to start, the first record that Kafka still has, and
// stores the records in between as a gap. It does nothing unless the group had to read one of them.
//
// Both changes are atomic, so a loss is stored once, however many processes see it and even if they
// see it after a recovery has closed the gap.
func (in *Inbox) SkipExpired(ctx context.Context, group string, p topics.TopicPartition, start topics.Position) error {
	sub, subscribed, err := in.subscription(ctx, group, p.Topic)
	if err != nil {
		return err
	}
	if !subscribed {
		return nil
	}
	err = pgx.BeginFunc(ctx, in.pool, func(tx pgx.Tx) error {
		stored, err := lockOffset(ctx, tx, group, p)
		if err != nil {
			return err
		}
		from, until := sub.Expired(p.Partition, stored, start)
		if from >= until {
			return nil
		}
		reason := fmt.Sprintf(
			"Kafka deleted records of %s before they were read, such as offsets %d to %d of partition %d, which %s had not read",
			p.Topic, from, until-1, p.Partition, group)
		if err := in.recordLoss(ctx, tx, sub, unread{p, start.TopicID, from, until}, reason); err != nil {
			return err
		}
		_, err = tx.Exec(ctx, `INSERT INTO ebb.offsets AS o (consumer_group, topic, topic_id, partition, next_offset) VALUES ($1, $2, $3, $4, $5)
			ON CONFLICT (consumer_group, topic, partition) DO UPDATE
			SET next_offset = greatest(o.next_offset, excluded.next_offset), updated_at = clock_timestamp()`,
			group, p.Topic, start.TopicID, p.Partition, start.Next)
		return err
	})
	if err != nil {
		return fmt.Errorf("skip expired records: %w", err)
	}
	return nil
}

// Expired returns the offsets that the group has lost if a partition begins at start: from the first
// result up to, but not including, the second. stored is nil if the group has no stored offset.
func (s Subscription) Expired(partition int32, stored *topics.Position, start topics.Position) (from, until int64) {
	first, limit := s.Range(start.TopicID, partition)
	// The partition's end is unknown here. The callers pass a truncation to InvalidateOffset.
	bounds := topics.Bounds{Start: start.Next, End: math.MaxInt64}
	topic := topics.Topic{Exists: true, ID: start.TopicID, Partitions: map[int32]topics.Bounds{partition: bounds}}
	switch {
	case s.SourceRemoved, stored == nil && first < 0:
		return 0, 0
	case stored == nil:
		return first, min(start.Next, limit)
	case topics.Assess(*stored, topic, partition) != topics.Expired:
		return 0, 0
	}
	return max(first, stored.Next), min(start.Next, limit)
}

// InvalidateOffset marks a stored offset whose topic was recreated or truncated, and stores a gap,
// because records that the group had not read may have been lost as well. The group stays stopped
// until a recovery deletes the offset. It does nothing if the offset is invalid or was reset already.
func (in *Inbox) InvalidateOffset(ctx context.Context, group string, p topics.TopicPartition, stored topics.Position) error {
	sub, subscribed, err := in.subscription(ctx, group, p.Topic)
	if err != nil {
		return err
	}
	if !subscribed || !sub.Active() {
		return nil
	}
	err = pgx.BeginFunc(ctx, in.pool, func(tx pgx.Tx) error {
		marked, err := tx.Exec(ctx, `UPDATE ebb.offsets SET invalid = true
			WHERE (consumer_group, topic, topic_id, partition) = ($1, $2, $3, $4) AND next_offset >= $5 AND NOT invalid`,
			group, p.Topic, stored.TopicID, p.Partition, stored.Next)
		if err != nil {
			return err
		}
		if marked.RowsAffected() == 0 {
			return nil
		}
		return in.recordLoss(ctx, tx, sub, unread{p, stored.TopicID, stored.Next, math.MaxInt64}, fmt.Sprintf(
			"topic %s was recreated or truncated after %s had read partition %d up to offset %d", p.Topic, group, p.Partition, stored.Next))
	})
	if err != nil {
		return fmt.Errorf("invalidate offset: %w", err)
	}
	return nil
}

// RecordMissingTopic stores a gap for a deleted topic of a source, or of Ebb's own outbox if source is "".
// The gap stops the stream, so that new rows cannot overtake the lost ones if someone recreates the topic.
func (in *Inbox) RecordMissingTopic(ctx context.Context, source, topic string) error {
	return cdc.RecordGap(ctx, in.pool, cdc.Gap{Source: source, Cause: cdc.TopicLost, Reason: "topic " + topic + " is missing"})
}

func (in *Inbox) subscription(ctx context.Context, group, topic string) (Subscription, bool, error) {
	subs, err := in.definitions.Subscriptions(ctx)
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
func lockOffset(ctx context.Context, tx pgx.Tx, group string, p topics.TopicPartition) (*topics.Position, error) {
	if _, err := tx.Exec(ctx, "SELECT pg_advisory_xact_lock(hashtextextended('ebb offsets ' || $1, 0))", group); err != nil {
		return nil, err
	}
	var stored topics.Position
	err := tx.QueryRow(ctx, `SELECT topic_id, next_offset, invalid FROM ebb.offsets
		WHERE (consumer_group, topic, partition) = ($1, $2, $3) FOR UPDATE`, group, p.Topic, p.Partition).
		Scan(&stored.TopicID, &stored.Next, &stored.Invalid)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, nil
	}
	return &stored, err
}

// lossSQL describes the unread records from offset @from up to @until. A record's timestamp does not tell
// when its row was written, so the period starts at the event that precedes the records, or at an
// earlier one among them. The limit bounds the search in a partition that has long been idle.
const lossSQL = `WITH preceding AS (
	SELECT least(e.created_at, e.occurred_at) AS at
	FROM (SELECT id, created_at, occurred_at, aggregate_type, topic_id FROM ebb.events WHERE created_at <= (
		SELECT updated_at FROM ebb.offsets WHERE (consumer_group, topic, partition) = (@group, @topic, @partition)
	) ORDER BY created_at DESC LIMIT 10000) AS e JOIN ebb.sagas o ON o.id = e.id
	WHERE (e.aggregate_type, e.topic_id, o.topic, o.partition) = (@source, @topic_id, @topic, @partition) AND o.record_offset < @from
	ORDER BY e.created_at DESC, o.record_offset DESC LIMIT 1
), half_read AS (
	SELECT o.aggregate_id, least(e.created_at, e.occurred_at) AS at
	FROM ebb.steps t JOIN ebb.sagas o ON o.id = t.saga_id JOIN ebb.events e ON e.id = o.id
	WHERE t.state = 'EXPECTED' AND (t.destination, o.topic, o.partition) = (@destination, @topic, @partition) AND o.record_offset < @until
)
SELECT (SELECT least(at, (SELECT min(at) FROM half_read)) FROM preceding), clock_timestamp(),
	ARRAY(SELECT DISTINCT aggregate_id FROM half_read LIMIT @limit)`

// unread is a range of offsets that a group has lost.
type unread struct {
	topics.TopicPartition
	topicID     [16]byte
	from, until int64
}

// recordLoss stores the gap for lost records. It names the aggregates of those that another group has
// read. It must precede the update of the stored offset.
func (in *Inbox) recordLoss(ctx context.Context, tx pgx.Tx, sub Subscription, lost unread, reason string) error {
	gap := cdc.Gap{Source: sub.Source, Cause: cdc.RecordsExpired, Key: lost.Topic, Reason: reason, From: sub.Since}
	var from pgtype.Timestamptz
	err := tx.QueryRow(ctx, lossSQL, pgx.NamedArgs{
		"group": sub.Group, "source": sub.Source, "destination": sub.Destination, "topic": lost.Topic, "topic_id": lost.topicID,
		"partition": lost.Partition, "from": lost.from, "until": lost.until, "limit": cdc.MaxGapAggregates,
	}).Scan(&from, &gap.To, &gap.Aggregates)
	if err != nil {
		return err
	}
	if from.Valid {
		gap.From = from.Time
	}
	in.log.ErrorContext(ctx, "records were lost before they were read; see `ebb status`", "reason", reason)
	return cdc.RecordGap(ctx, tx, gap)
}

// strandedSQL selects the steps that have waited for their consumer since before a loss of records was
// repaired or accepted, at least $1 ago. The bound on expect_by lets it skip an ordinary backlog.
const strandedSQL = `SELECT t.saga_id AS saga, t.destination AS dest
FROM (
	SELECT source, max(closed_at) AS closed_at FROM ebb.gaps WHERE cause IN ($4, $5) GROUP BY source
	HAVING every(closed_at IS NOT NULL) AND max(closed_at) <= statement_timestamp() - $1::interval
) AS g
JOIN ebb.steps t ON t.state = 'EXPECTED' AND t.expect_by < g.closed_at + $2::interval AND t.created_at < g.closed_at
JOIN ebb.sagas s ON s.id = t.saga_id AND s.aggregate_type = g.source
ORDER BY s.aggregate_version LIMIT $3`

// releaseStranded lets the steps proceed whose event another group stored, but whose own group will
// never read it. They wait until the gap is closed, and for another grace period, so that they do not
// overtake the events that the recovery has sent again.
func (in *Inbox) releaseStranded(ctx context.Context, grace time.Duration, limit int) error {
	// CollectRows returns the error
	rows, _ := in.pool.Query(ctx, strandedSQL, grace, consumeTimeout, limit, string(cdc.RecordsExpired), string(cdc.TopicLost))
	steps, err := pgx.CollectRows(rows, pgx.RowToStructByNameLax[SelectedStep])
	if err != nil {
		return err
	}
	if len(steps) == 0 {
		return nil
	}
	owners, err := in.views.AggregatesOf(ctx, sagaIDsOf(steps))
	if err != nil {
		return err
	}
	return in.transact(ctx, "release stranded steps", fullScopes(owners), func(u *unitOfWork) error {
		for _, t := range steps {
			if l := u.aggs[owners[t.Saga]]; l != nil && l.err == nil && l.agg.Find(t.Saga) != nil {
				l.agg.Ingest(u.env, saga.Event{ID: t.Saga}, nil, t.Dest, 0)
			}
		}
		return nil
	})
}
