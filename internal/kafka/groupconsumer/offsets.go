package groupconsumer

import (
	"context"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process/sleep"
)

// TopicID returns the ID of a topic as of the latest assignment. It may be called from Config.Skip.
func (c *Consumer) TopicID(topic string) [16]byte { return c.topicIDs()[topic] }

func (c *Consumer) topicIDs() map[string][16]byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ids
}

// adjustOffsets determines the start offsets of newly assigned partitions.
func (c *Consumer) adjustOffsets(ctx context.Context, assigned map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	for started := time.Now(); ; {
		out, err := c.startOffsets(ctx, assigned)
		if !isFatal(err) {
			c.startFailures.Observe(ctx, c.cfg.Logger, err, "failed to determine start offsets", "group", c.cfg.Group)
		}
		switch {
		case err == nil:
			c.clearSkipped(assigned)
			c.setPositions(out)
			return out, nil
		case isFatal(err):
			c.stop(err)
			return nil, err
		case ctx.Err() != nil, c.timedOut(started):
			return nil, err
		}
		sleep.For(ctx, c.cfg.RetryBackoff)
	}
}

func (c *Consumer) startOffsets(ctx context.Context, assigned map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
	stored, err := c.cfg.Offsets(ctx) // before the observation, as topics.Assess requires
	if err != nil {
		return nil, err
	}
	observed, err := topics.Observe(ctx, c.currentClient(), c.cfg.Topics...)
	if err != nil {
		return nil, err
	}
	if missing := observed.Missing(); len(missing) > 0 {
		return nil, fmt.Errorf("topic %s: %w; create it with `ebb admin migrate`", missing[0], kerr.UnknownTopicOrPartition)
	}
	c.setTopicIDs(observed)
	since, err := c.offsetsSince(ctx)
	if err != nil {
		return nil, err
	}
	out := map[string]map[int32]kgo.Offset{}
	for name, partitions := range assigned {
		topic := observed[name]
		out[name] = map[int32]kgo.Offset{}
		for partition, committed := range partitions {
			p := topics.TopicPartition{Topic: name, Partition: partition}
			bounds, listed := topic.Partitions[partition]
			if !listed { // the assignment proves that it exists, so the broker's metadata is behind
				return nil, fmt.Errorf("list offsets for %s partition %d: %w", name, partition, kerr.UnknownTopicOrPartition)
			}
			offset, known := stored[p]
			if !known {
				offset = topics.Position{TopicID: topic.ID}
			}
			verdict, err := c.checkOffset(ctx, p, offset, topic)
			if err != nil {
				return nil, err
			}
			if verdict == topics.Expired {
				if err := c.skipExpired(ctx, p, topics.Position{TopicID: topic.ID, Next: bounds.Start}, known); err != nil {
					return nil, err
				}
			}
			// If no record is recent enough, the timestamp lookup returns the end offset, which may already
			// be past a concurrently produced record. Cap it at the end offset listed earlier.
			firstRecent := min(since[name][partition].Offset, bounds.End)
			start := startOf(offset, known, committed.EpochOffset().Offset, firstRecent)
			if !known && committed.EpochOffset().Offset < 0 && c.cfg.MaxStartOffset != nil {
				limit, err := c.cfg.MaxStartOffset(ctx, topic.ID, partition)
				if err != nil {
					return nil, err
				}
				start = min(start, limit)
			}
			out[name][partition] = kgo.NewOffset().At(max(start, bounds.Start)).WithEpoch(-1)
		}
	}
	return out, nil
}

// maxClockSkew is how much earlier than Config.Since a record's timestamp may be.
const maxClockSkew = 10 * time.Minute

// offsetsSince returns each partition's first offset since [Config.Since], or nil if that is not set.
// A partition that is not in the result is read from its start.
func (c *Consumer) offsetsSince(ctx context.Context) (kadm.ListedOffsets, error) {
	if c.cfg.Since == nil {
		return nil, nil
	}
	since, err := c.cfg.Since(ctx)
	if err != nil {
		return nil, err
	}
	return topics.OffsetsSince(ctx, kadm.NewClient(c.currentClient()), since.Add(-maxClockSkew), c.cfg.Topics...)
}

// startOf returns the lower of the stored and group offsets, or whichever exists. If neither
// exists, it returns firstRecent.
func startOf(offset topics.Position, known bool, committed, firstRecent int64) int64 {
	switch {
	case known && committed >= 0:
		return min(offset.Next, committed)
	case known:
		return offset.Next
	case committed >= 0:
		return committed
	}
	return firstRecent
}

func (c *Consumer) setTopicIDs(observed topics.Observation) {
	ids := map[string][16]byte{}
	for name, topic := range observed {
		ids[name] = topic.ID
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ids = ids
}

// currentClient is for the client's callbacks, which may run before c.client is set.
func (c *Consumer) currentClient() *kgo.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.client
}

// metadataPrefix precedes the topic ID in the metadata of committed offsets.
const metadataPrefix = "ebb "

// Metadata returns the metadata attached to a topic's committed offsets. It distinguishes them from
// offsets set by another tool or committed for an earlier topic of the same name.
func Metadata(topicID [16]byte) string { return metadataPrefix + hex.EncodeToString(topicID[:]) }

// markCommit adds the metadata to the offsets in a commit.
func (c *Consumer) markCommit(req *kmsg.OffsetCommitRequest) error {
	ids := c.topicIDs()
	for _, t := range req.Topics {
		metadata := Metadata(ids[t.Topic])
		for i := range t.Partitions {
			t.Partitions[i].Metadata = &metadata
		}
	}
	return nil
}
