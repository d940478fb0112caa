package sagastore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process/pgsession"
)

// Offsets returns the offsets up to which the consumer's records are durable, by partition.
func (in *Inbox) Offsets(ctx context.Context, reader string) (map[topics.TopicPartition]topics.Position, error) {
	all, err := in.OffsetsOf(ctx, reader)
	return all[reader], err
}

// OffsetsOf returns the Offsets of several consumers by name, in one statement.
func (in *Inbox) OffsetsOf(ctx context.Context, readers ...string) (map[string]map[topics.TopicPartition]topics.Position, error) {
	return readOffsets(ctx, in.pool, "WHERE consumer_group = ANY ($1)", readers)
}

// AllOffsets returns the Offsets of every consumer that has any, by name.
func AllOffsets(ctx context.Context, db pgsession.Database) (map[string]map[topics.TopicPartition]topics.Position, error) {
	return readOffsets(ctx, db, "")
}

// readOffsets returns the offsets that a WHERE clause selects, by consumer.
func readOffsets(
	ctx context.Context, db pgsession.Database, where string, args ...any,
) (map[string]map[topics.TopicPartition]topics.Position, error) {
	// ForEachRow returns the error
	rows, _ := db.Query(ctx, "SELECT consumer_group, topic, topic_id, partition, next_offset, invalid FROM ebb.offsets "+where, args...)
	out := map[string]map[topics.TopicPartition]topics.Position{}
	var reader string
	var p topics.TopicPartition
	var at topics.Position
	_, err := pgx.ForEachRow(rows, []any{&reader, &p.Topic, &at.TopicID, &p.Partition, &at.Next, &at.Invalid}, func() error {
		if out[reader] == nil {
			out[reader] = map[topics.TopicPartition]topics.Position{}
		}
		out[reader][p] = at
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read offsets: %w", err)
	}
	return out, nil
}

// rewindSQL moves an offset from $4 back to $5, provided this cannot hide data loss that an operator
// must investigate. Either $6 indicates that the records are being republished, or nothing has been
// read for an hour, in which case the records were kept for their retention period.
const rewindSQL = `UPDATE ebb.offsets SET next_offset = $5, invalid = false, updated_at = clock_timestamp()
WHERE (consumer_group, topic, partition, next_offset) = ($1, $2, $3, $4)
	AND ($6 OR updated_at < statement_timestamp() - interval '1 hour')`

// Rewind resets the consumer offsets that are beyond the end of their partition, and returns the number
// reset. Unless the missing records are being republished, it resets only those unchanged for an hour.
// No consumer may have run since the topics were observed.
func Rewind(ctx context.Context, conn *pgx.Conn, observed topics.Observation, republishing bool) (n int64, err error) {
	stored, err := AllOffsets(ctx, conn)
	if err != nil {
		return 0, err
	}
	for group, positions := range stored {
		for p, at := range positions {
			bounds, listed := observed[p.Topic].Partitions[p.Partition]
			at.Invalid = false // a partition that has grown again after a truncation is left to a recovery
			if !listed || topics.Assess(at, observed[p.Topic], p.Partition) != topics.Truncated {
				continue
			}
			done, err := conn.Exec(ctx, rewindSQL, group, p.Topic, p.Partition, at.Next, bounds.End, republishing)
			if err != nil {
				return n, fmt.Errorf("reset consumer offsets: %w", err)
			}
			n += done.RowsAffected()
		}
	}
	return n, nil
}

// DeleteOffsets deletes the offsets of consumer groups for the lost topics.
func DeleteOffsets(ctx context.Context, pool *pgxpool.Pool, groups, lost []string) error {
	if _, err := pool.Exec(ctx, "DELETE FROM ebb.offsets WHERE consumer_group = ANY($1) AND topic = ANY($2)", groups, lost); err != nil {
		return fmt.Errorf("delete offsets of lost topics: %w", err)
	}
	return nil
}

// Latest returns a destination's latest version, or ErrUnknownVersion if it was never applied or
// has been removed.
func (in *Inbox) Latest(ctx context.Context, destination string) (*Version, error) {
	if err := in.definitions.refresh(ctx); err != nil {
		return nil, err
	}
	v := in.catalog.lastVersion(destination)
	if v == nil || v.Removed {
		return nil, fmt.Errorf("%w: %s", ErrUnknownVersion, destination)
	}
	return v, nil
}
