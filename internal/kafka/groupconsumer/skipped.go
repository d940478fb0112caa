package groupconsumer

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topics"
)

// skippedRecords buffers the latest ignored record of each partition to avoid a transaction per
// poll. Their offsets are stored with the next relevant record, or after skipFlushAfter to keep
// consumer lag accurate.
type skippedRecords struct {
	latest map[topics.TopicPartition]*kgo.Record
	until  time.Time
}

// skipFlushAfter is the maximum delay before the offsets of ignored records are stored.
const skipFlushAfter = 500 * time.Millisecond

// deferSkipped buffers records if all of them are ignored and no flush is due. Otherwise it returns
// the buffered records followed by the new ones.
func (c *Consumer) deferSkipped(records []*kgo.Record, now time.Time) []*kgo.Record {
	if c.cfg.Skip == nil {
		return records
	}
	relevant := slices.ContainsFunc(records, func(rec *kgo.Record) bool { return !c.cfg.Skip(rec) })
	c.mu.Lock()
	defer c.mu.Unlock()
	p := &c.skipped
	if !relevant {
		if len(p.latest) == 0 {
			p.until = now.Add(skipFlushAfter)
		}
		for _, rec := range records {
			p.latest[topics.TopicPartition{Topic: rec.Topic, Partition: rec.Partition}] = rec
		}
		records = nil
		if now.Before(p.until) {
			return nil
		}
	}
	out := make([]*kgo.Record, 0, len(p.latest)+len(records))
	for _, rec := range p.latest {
		out = append(out, rec)
	}
	clear(p.latest)
	return append(out, records...)
}

// clearSkipped drops the buffered records of newly assigned partitions, because they will be
// refetched.
func (c *Consumer) clearSkipped(assigned map[string]map[int32]kgo.Offset) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for topic, partitions := range assigned {
		for n := range partitions {
			delete(c.skipped.latest, topics.TopicPartition{Topic: topic, Partition: n})
		}
	}
}

// fetch polls until records arrive or the buffered records are due to be flushed.
func (c *Consumer) fetch(ctx context.Context, limit int) kgo.Fetches {
	next, waits := c.nextDue()
	if !waits {
		return c.client.PollRecords(ctx, limit)
	}
	until, cancel := context.WithDeadline(ctx, next)
	defer cancel()
	fetches := c.client.PollRecords(until, limit)
	if until.Err() != nil && len(fetches.Records()) == 0 && !fetches.IsClientClosed() {
		return nil // nothing was fetched, and a flush is due
	}
	return fetches
}

// nextDue returns the next flush time and reports whether any records are buffered.
func (c *Consumer) nextDue() (at time.Time, waits bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.skipped.until, len(c.skipped.latest) > 0
}
