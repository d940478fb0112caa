package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// OutcomeOffsets returns the next offset to read, by partition of the outcome topic. It omits the
// offsets of an earlier topic with the same name.
func (s *Store) OutcomeOffsets(ctx context.Context, topicID [16]byte) (map[int32]int64, error) {
	offsets := map[int32]int64{}
	var partition int32
	var next int64
	// ForEachRow returns the error
	rows, _ := s.cfg.Pool.Query(ctx, "SELECT partition, next_offset FROM orders.outcome_offsets WHERE topic_id = $1", topicID)
	_, err := pgx.ForEachRow(rows, []any{&partition, &next}, func() error {
		offsets[partition] = next
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read outcome offsets: %w", classify(err))
	}
	return offsets, nil
}

// SaveOutcomeOffsets records that an instance has all outcomes before the given offsets, which are
// keyed by partition. It does nothing on any other instance, which may have lost some of them.
func (s *Store) SaveOutcomeOffsets(ctx context.Context, instance string, topicID [16]byte, offsets map[int32]int64) error {
	var partitions []int32
	var nextOffsets []int64
	for partition, next := range offsets {
		partitions = append(partitions, partition)
		nextOffsets = append(nextOffsets, next)
	}
	_, err := s.cfg.Pool.Exec(ctx, `INSERT INTO orders.outcome_offsets (partition, topic_id, next_offset)
		SELECT partition, $2, next_offset FROM unnest($3::int[], $4::bigint[]) AS n (partition, next_offset)
		WHERE orders.server_instance() = $1 ORDER BY partition
		ON CONFLICT (partition) DO UPDATE SET topic_id = excluded.topic_id, next_offset = excluded.next_offset`,
		instance, topicID, partitions, nextOffsets)
	if err != nil {
		return fmt.Errorf("store outcome offsets: %w", classify(err))
	}
	return nil
}
