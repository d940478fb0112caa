package outcome

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/loop"
	"github.com/ebbline/ebb/kafka/topics"
)

// awaitOtherInstance returns the database's instance once it differs from known, or "" if ctx is
// done first.
func (c *consumer) awaitOtherInstance(ctx context.Context, known string) (other string) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	l := loop.Loop{Name: "watch the order database", Interval: time.Second, Timeout: 10 * time.Second, LogOnly: true, Logger: c.cfg.Logger}
	l.Run(ctx, func(ctx context.Context) error {
		instance, err := c.cfg.Store.Instance(ctx)
		if err != nil {
			return err
		}
		if instance != known {
			other = instance
			stop()
		}
		return nil
	})
	return other
}

// storedOffsets returns an offset for every partition, so that the group's offset never applies
// alone. Without a stored offset that is valid in the current topic, it is the partition's start.
func (c *consumer) storedOffsets(ctx context.Context) (map[topics.TopicPartition]topics.Position, error) {
	topicID, err := topics.ObserveID(ctx, c.client, c.topic)
	if err != nil {
		return nil, err
	}
	stored, err := c.cfg.Store.OutcomeOffsets(ctx, topicID)
	if err != nil {
		return nil, err
	}
	observed, err := topics.Observe(ctx, c.client, c.topic) // after the offsets, as topics.Assess requires
	if err != nil {
		return nil, err
	}
	topic := observed[c.topic]
	if !topic.Exists {
		return nil, fmt.Errorf("describe topic %s: %w", c.topic, kerr.UnknownTopicOrPartition)
	}
	offsets := map[topics.TopicPartition]topics.Position{}
	for partition, bounds := range topic.Partitions {
		next, known := stored[partition]
		at := topics.Position{TopicID: topicID, Next: next}
		if !known || !topics.Assess(at, topic, partition).Resumable() {
			at = topics.Position{TopicID: topic.ID, Next: bounds.Start}
		}
		offsets[topics.TopicPartition{Topic: c.topic, Partition: partition}] = at
	}
	return offsets, nil
}

// saveOffsets stores the offsets that follow the records.
func (c *consumer) saveOffsets(ctx context.Context, topicID [16]byte, records []*kgo.Record) error {
	offsets := map[int32]int64{}
	for _, r := range records {
		offsets[r.Partition] = r.Offset + 1
	}
	return c.cfg.Store.SaveOutcomeOffsets(ctx, c.instance, topicID, offsets)
}
