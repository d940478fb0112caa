package groupconsumer

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/ebbline/ebb/internal/sleep"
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
	admin := c.adminClient()
	ids, err := c.loadTopicIDs(ctx, admin)
	if err != nil {
		return nil, err
	}
	offsets, err := c.cfg.Offsets(ctx)
	if err != nil {
		return nil, err
	}
	bounds, err := c.bounds(ctx, admin)
	if err != nil {
		return nil, err
	}
	out := map[string]map[int32]kgo.Offset{}
	for topic, partitions := range assigned {
		out[topic] = map[int32]kgo.Offset{}
		for partition, committed := range partitions {
			p := TopicPartition{topic, partition}
			offset, known := offsets[p]
			if known {
				if err := c.checkOffset(ctx, p, offset, ids[topic], bounds.end); err != nil {
					return nil, err
				}
			}
			first := Offset{TopicID: ids[topic], Next: bounds.start[topic][partition].Offset}
			if offset.Next < first.Next {
				if err := c.skipExpired(ctx, p, first, known); err != nil {
					return nil, err
				}
			}
			start, err := startOf(offset, known, committed.EpochOffset().Offset, bounds, p)
			if err != nil {
				return nil, err
			}
			if !known && committed.EpochOffset().Offset < 0 && c.cfg.MaxStartOffset != nil {
				limit, err := c.cfg.MaxStartOffset(ctx, ids[topic], partition)
				if err != nil {
					return nil, err
				}
				start = min(start, limit)
			}
			out[topic][partition] = kgo.NewOffset().At(max(start, first.Next)).WithEpoch(-1)
		}
	}
	return out, nil
}

// maxClockSkew is how much earlier than Config.Since a record's timestamp may be.
const maxClockSkew = 10 * time.Minute

// bounds holds each partition's current start and end offsets, and its first offset since
// [Config.Since].
type bounds struct{ start, end, since kadm.ListedOffsets }

func (c *Consumer) bounds(ctx context.Context, admin *kadm.Client) (b bounds, err error) {
	b.start, err = admin.ListStartOffsets(ctx, c.cfg.Topics...)
	if err != nil {
		return b, fmt.Errorf("list start offsets: %w", err)
	}
	b.end, err = admin.ListEndOffsets(ctx, c.cfg.Topics...)
	if err != nil {
		return b, fmt.Errorf("list end offsets: %w", err)
	}
	b.since = b.start
	if c.cfg.Since == nil {
		return b, nil
	}
	since, err := c.cfg.Since(ctx)
	if err != nil {
		return b, err
	}
	from := max(0, since.Add(-maxClockSkew).UnixMilli()) // negative timestamps have special meanings
	b.since, err = admin.ListOffsetsAfterMilli(ctx, from, c.cfg.Topics...)
	if err != nil {
		return b, fmt.Errorf("list offsets for %s: %w", since.Format(time.RFC3339), err)
	}
	return b, nil
}

// startOf returns the lower of the stored and group offsets, or whichever exists. If neither
// exists, it returns the first offset since Config.Since.
func startOf(offset Offset, known bool, committed int64, b bounds, p TopicPartition) (int64, error) {
	switch {
	case known && committed >= 0:
		return min(offset.Next, committed), nil
	case known:
		return offset.Next, nil
	case committed >= 0:
		return committed, nil
	}
	first, _ := b.since.Lookup(p.Topic, p.Partition)
	end, _ := b.end.Lookup(p.Topic, p.Partition)
	if err := errors.Join(first.Err, end.Err); err != nil {
		return 0, fmt.Errorf("list offsets for %s partition %d: %w", p.Topic, p.Partition, err)
	}
	// If no record is recent enough, the timestamp lookup returns the end offset, which may already
	// be past a concurrently produced record. Cap it at the end offset listed earlier.
	return min(first.Offset, end.Offset), nil
}

func (c *Consumer) loadTopicIDs(ctx context.Context, admin *kadm.Client) (map[string][16]byte, error) {
	topics, err := admin.ListTopics(ctx, c.cfg.Topics...)
	if err != nil {
		return nil, fmt.Errorf("list topics: %w", err)
	}
	ids := map[string][16]byte{}
	for name, t := range topics {
		if t.Err != nil {
			return nil, fmt.Errorf("topic %s: %w; create it with `ebb admin migrate`", name, t.Err)
		}
		ids[name] = t.ID
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ids = ids
	return ids, nil
}

func (c *Consumer) adminClient() *kadm.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.admin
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
