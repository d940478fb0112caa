package dbidentity

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// tailRecords limits how many records checkTail reads per partition. Lost records are among the
// last, because no service has used the database since its restart.
const tailRecords = 100

// checkTail rejects a restarted database that lacks a step result or journal entry that it
// published. Committed offsets cannot show this for records after the last commit of
// the end offsets group, which lags by seconds and stops while the compensator is down.
func (c *Checker) checkTail(ctx context.Context, h History) error {
	if !h.Restarted || c.cfg.ReadOnly { // read-only services cannot access these topics and make no calls
		return nil
	}
	recorded, err := sagastore.AllOffsets(ctx, c.conn)
	if err != nil {
		return err
	}
	ns := c.cfg.Namespace
	from := func(topic string, p int32, start, end int64) int64 {
		return max(start, end-tailRecords, recorded[ns.EndOffsetsGroup()][topics.TopicPartition{Topic: topic, Partition: p}].Next)
	}
	var ids [][16]byte
	var types []string
	var times []time.Time
	err = topicread.Each(ctx, c.kafka.client, from, func(r *kgo.Record) {
		meta, invalid := inbox.Read(r)
		if invalid == "" && r.Value != nil && !meta.ID.Time().IsZero() {
			ids = append(ids, meta.ID)
			types = append(types, meta.Type)
			times = append(times, meta.ID.Time())
		}
	}, ns.Topic(schemas.AggregateStep), ns.Topic(schemas.AggregateJournal))
	if err != nil {
		return err
	}
	var event string
	// Retention and erasure delete outbox rows on purpose.
	err = c.conn.QueryRow(ctx, `SELECT format('%s event %s', e.type, e.id)
		FROM unnest($1::uuid[], $2::text[], $3::timestamptz[]) AS e (id, type, at)
		WHERE e.at >= (SELECT greatest(horizon, outbox_horizon) FROM ebb.retention)
			AND NOT EXISTS (SELECT FROM ebb.outbox o WHERE o.id = e.id)
			AND NOT EXISTS (SELECT FROM ebb.erased_events x WHERE x.id = e.id) LIMIT 1`,
		ids, types, times).Scan(&event)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return nil
	case err != nil:
		return fmt.Errorf("compare latest records with outbox: %w", err)
	}
	return reject(RolledBack, "Kafka has %s, which is missing from this database: it was restored to an earlier state or is a copy", event)
}
