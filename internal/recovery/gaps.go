package recovery

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/store/dbidentity"
)

// gaps describes the parts of Kafka's history that the database may be missing and that can no
// longer be read. It includes the gaps that an unfinished recovery found, because recreating topics
// and advancing offsets destroys the evidence. It also returns the topics that have a gap now.
func (r *Recovery) gaps(ctx context.Context, state dbidentity.State) (gaps, damaged []string, err error) {
	damaged = slices.Clone(state.History.Lost)
	if state.Unfinished() {
		gaps = slices.Clone(state.Identity.Gaps)
	}
	if state.OtherKeys {
		gaps = append(gaps, "the events in Kafka were sent with the idempotency keys of another installation, so resent calls take effect again")
	}
	for _, topic := range state.History.Lost {
		gaps = append(gaps, fmt.Sprintf("topic %s was deleted, so its events cannot be restored", topic))
	}
	seen, err := r.seenOffsets(ctx)
	if err != nil {
		return nil, nil, err
	}
	reported, err := r.identity.ReportedSoFar(ctx)
	if err != nil {
		return nil, nil, err
	}
	observed, err := topics.Observe(ctx, r.client, state.History.Topics...)
	if err != nil {
		return nil, nil, err
	}
	for name, topic := range observed {
		if slices.Contains(state.History.Lost, name) {
			continue
		}
		for partition, bounds := range topic.Partitions {
			// Only a topic that was replaced after the database's last check can have taken lost events with
			// it. History.Lost lists those, so the stored IDs are not compared again.
			p := topics.TopicPartition{Topic: name, Partition: partition}
			was := topics.Position{TopicID: topic.ID, Next: seen[p]}
			// The reports also show the records that were read in the lost period.
			furthest := topics.Position{TopicID: topic.ID, Next: max(seen[p], reported.Next(topic.ID, p))}
			at := fmt.Sprintf("topic %s partition %d", name, partition)
			if topics.Assess(was, topic, partition) == topics.Expired {
				gaps = append(gaps, fmt.Sprintf("%s no longer has offsets %d to %d", at, was.Next, bounds.Start-1))
				damaged = append(damaged, name)
			}
			if topics.Assess(furthest, topic, partition) == topics.Truncated {
				gaps = append(gaps, fmt.Sprintf("%s was truncated at offset %d", at, bounds.End))
				damaged = append(damaged, name)
			}
		}
	}
	slices.Sort(gaps)
	return slices.Compact(gaps), damaged, nil
}

// seenOffsets returns the highest stored offset of each partition, or else its end offset when its
// source was added. Earlier records predate the database's state, so they cannot be lost events.
func (r *Recovery) seenOffsets(ctx context.Context) (map[topics.TopicPartition]int64, error) {
	rows, _ := r.cfg.Pool.Query(ctx, `SELECT topic, partition, max(next_offset) FROM (
		SELECT topic, partition, next_offset FROM ebb.offsets
		UNION ALL SELECT topic, key::int, value::bigint FROM ebb.sources s, jsonb_each_text(nullif(watermark -> 'ends', 'null'))
			WHERE version = 1 AND NOT EXISTS (SELECT FROM ebb.offsets o WHERE (o.topic, o.partition) = (s.topic, key::int))
	) AS o GROUP BY 1, 2`)
	seen := map[topics.TopicPartition]int64{}
	var p topics.TopicPartition
	var next int64
	if _, err := pgx.ForEachRow(rows, []any{&p.Topic, &p.Partition, &next}, func() error { seen[p] = next; return nil }); err != nil {
		return nil, fmt.Errorf("read stored offsets: %w", err)
	}
	return seen, nil
}
