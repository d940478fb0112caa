package groupconsumer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process/sleep"
)

// Fatal errors returned by Run.
var (
	// ErrTopicRecreated indicates that a topic was deleted and recreated, so its stored offsets
	// refer to different records.
	ErrTopicRecreated = errors.New("topic was deleted and recreated")
	// ErrBeyondEnd indicates that a stored offset exceeds its partition's end offset, or once did.
	ErrBeyondEnd = errors.New("stored offset is past the end of the topic")
)

func isFatal(err error) bool {
	return errors.Is(err, ErrTopicRecreated) || errors.Is(err, ErrBeyondEnd)
}

// Losses stores the evidence that a group has lost records. A method is retried until it succeeds,
// and no record is handled meanwhile. Both may be called repeatedly for one loss.
type Losses interface {
	// SkipExpired is called before the group skips to start, because Kafka has deleted the earlier
	// records. It is also called for a partition without a stored offset, so the implementation
	// decides whether the group should have read any of those records.
	SkipExpired(ctx context.Context, p topics.TopicPartition, start topics.Position) error
	// Invalidate is called before the consumer stops, because the topic was recreated or truncated
	// below the stored offset. Config.Offsets must set its Invalid field from then on, since new records
	// soon hide a truncation.
	Invalidate(ctx context.Context, p topics.TopicPartition, stored topics.Position) error
}

// skipExpired stores that the group is about to skip to start. positioned is false if it has neither
// a stored offset nor read anything, in which case a later start is usually no loss.
func (c *Consumer) skipExpired(ctx context.Context, p topics.TopicPartition, start topics.Position, positioned bool) error {
	if c.cfg.Losses != nil {
		return c.cfg.Losses.SkipExpired(ctx, p, start)
	}
	if positioned {
		c.cfg.Logger.ErrorContext(ctx, "records were deleted before they were read; increase topic retention",
			"group", c.cfg.Group, "topic", p.Topic, "partition", p.Partition, "start", start.Next)
	}
	return nil
}

func truncatedError(p topics.TopicPartition, next, end int64) error {
	if end >= next { // the partition has grown again
		return fmt.Errorf("%w: %s partition %d was truncated below offset %d; run `ebb recover`", ErrBeyondEnd, p.Topic, p.Partition, next)
	}
	return fmt.Errorf("%w: %s partition %d ends at %d, but the stored offset is %d; run `ebb recover`",
		ErrBeyondEnd, p.Topic, p.Partition, end, next)
}

func recreatedError(topic string) error {
	return fmt.Errorf("%w: %s; its offsets were reset, so compare its records with the saga store and run `ebb recover`",
		ErrTopicRecreated, topic)
}

// checkOffset returns the verdict on a stored offset. If the group cannot resume there, it stores the loss
// and returns ErrTopicRecreated or ErrBeyondEnd. A missing topic is not an error, because it has no records
// that the group could skip.
func (c *Consumer) checkOffset(
	ctx context.Context, p topics.TopicPartition, stored topics.Position, topic topics.Topic,
) (topics.Verdict, error) {
	verdict := topics.Assess(stored, topic, p.Partition)
	var fatal error
	switch verdict {
	case topics.Recreated:
		fatal = recreatedError(p.Topic)
	case topics.Truncated:
		fatal = truncatedError(p, stored.Next, topic.Partitions[p.Partition].End)
	}
	if fatal == nil || c.cfg.Losses == nil {
		return verdict, fatal
	}
	if err := c.cfg.Losses.Invalidate(ctx, p, stored); err != nil {
		return verdict, err
	}
	return verdict, fatal
}

// setPositions records where newly assigned partitions start.
func (c *Consumer) setPositions(starts map[string]map[int32]kgo.Offset) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for topic, partitions := range starts {
		for partition, start := range partitions {
			c.positions[topics.TopicPartition{Topic: topic, Partition: partition}] = start.EpochOffset().Offset
		}
	}
}

// discontinuity is what a poll reveals about lost records. The client resets its position by itself,
// and reports only some of the cases.
type discontinuity struct {
	// expired holds the start of each partition whose next records were deleted.
	expired map[topics.TopicPartition]topics.Position
	// rewound is set if a topic may have been recreated or truncated.
	rewound bool
}

// advancePositions moves the positions past a poll's records.
func (c *Consumer) advancePositions(fetches kgo.Fetches) discontinuity {
	c.mu.Lock()
	defer c.mu.Unlock()
	d := discontinuity{expired: map[topics.TopicPartition]topics.Position{}}
	fetches.EachPartition(func(fetched kgo.FetchTopicPartition) {
		if _, truncated := errors.AsType[*kgo.ErrDataLoss](fetched.Err); truncated || errors.Is(fetched.Err, kerr.UnknownTopicID) {
			d.rewound = true
		}
		if len(fetched.Records) == 0 {
			return
		}
		p := topics.TopicPartition{Topic: fetched.Topic, Partition: fetched.Partition}
		first := fetched.Records[0].Offset
		if first < c.positions[p] { // only a reason to observe the topic, since the client may have reset itself
			d.rewound = true
		}
		// Compaction and aborted transactions also leave holes, but do not move the log's start.
		bounds := topics.Bounds{Start: min(first, fetched.LogStartOffset), End: fetched.Records[len(fetched.Records)-1].Offset + 1}
		seen := topics.Topic{Exists: true, ID: c.ids[p.Topic], Partitions: map[int32]topics.Bounds{p.Partition: bounds}}
		if topics.Assess(topics.Position{TopicID: seen.ID, Next: c.positions[p]}, seen, p.Partition) == topics.Expired {
			d.expired[p] = topics.Position{TopicID: seen.ID, Next: bounds.Start}
		}
		c.positions[p] = bounds.End
	})
	return d
}

// storeLosses stores the losses that a poll reveals, and reports whether its records may be handled.
// Otherwise the consumer is stopping. It releases the budget before it waits.
func (c *Consumer) storeLosses(ctx context.Context, fetches kgo.Fetches, release func()) bool {
	d := c.advancePositions(fetches)
	if !d.rewound && len(d.expired) == 0 {
		return true
	}
	for started := time.Now(); ; {
		err := c.storeDiscontinuity(ctx, d)
		if isFatal(err) {
			c.stop(err)
			return false
		}
		c.handleFailures.Observe(ctx, c.cfg.Logger, err, msgHandleFailed, "group", c.cfg.Group)
		if err == nil {
			return true
		}
		release()
		if c.timedOut(started) || !sleep.For(ctx, c.cfg.RetryBackoff) {
			return false
		}
	}
}

func (c *Consumer) storeDiscontinuity(ctx context.Context, d discontinuity) error {
	for p, start := range d.expired {
		if err := c.skipExpired(ctx, p, start, true); err != nil {
			return err
		}
	}
	if !d.rewound {
		return nil
	}
	return c.checkStoredOffsets(ctx)
}

// checkStoredOffsets returns a fatal error if a topic was recreated or truncated during consumption.
func (c *Consumer) checkStoredOffsets(ctx context.Context) error {
	stored, err := c.cfg.Offsets(ctx)
	if err != nil {
		return err
	}
	observed, err := topics.Observe(ctx, c.currentClient(), c.cfg.Topics...)
	if err != nil {
		return err
	}
	for p, offset := range stored {
		topic := observed[p.Topic]
		_, listed := topic.Partitions[p.Partition]
		if !listed && topics.AssessID(offset.TopicID, topic) == topics.Intact {
			continue // the broker's metadata may be behind; WatchLosses finds a partition that is really gone
		}
		if _, err := c.checkOffset(ctx, p, offset, topic); err != nil {
			return err
		}
	}
	for name, topic := range observed {
		if topics.AssessID(c.TopicID(name), topic) == topics.Recreated {
			return recreatedError(name)
		}
	}
	return nil
}
