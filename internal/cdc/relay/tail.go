package relay

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/kafka/topics"
)

// Tail is the last acknowledged record in a partition of a source's topic.
type Tail struct {
	Offset int64     `json:"offset"`
	At     time.Time `json:"at"`
}

// tails tracks the Tail of each partition. A broker that does not flush its writes can lose records
// in a power failure and keep the position after them, while the source's database loses nothing.
type tails struct {
	mu   sync.Mutex
	last map[int32]Tail
}

func (t *tails) set(partition int32, tail Tail) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.last == nil {
		t.last = map[int32]Tail{}
	}
	t.last[partition] = tail
}

func (t *tails) snapshot() map[int32]Tail {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.last)
}

// eventRetention is the retention period of the topics that Ebb creates for sources.
const eventRetention = 7 * 24 * time.Hour

// lostTails returns a gap if a source's topic has lost records that the position covers.
func lostTails(ctx context.Context, cfg Config, client *kgo.Client, stored *Position) (cdc.Gaps, error) {
	if cfg.Source == nil || stored == nil || len(stored.Tails) == 0 {
		return nil, nil
	}
	topic := cfg.Source.Topic(cfg.Namespace)
	observed, err := topics.Observe(ctx, client, topic)
	if err != nil {
		return nil, err
	}
	now := observed[topic]
	for partition, tail := range stored.Tails {
		end := now.Partitions[partition].End
		// The embedded broker restarts a partition at offset 0 once all of its records have expired.
		if end == 0 && time.Since(tail.At) > eventRetention {
			continue
		}
		written := topics.Position{TopicID: now.ID, Next: tail.Offset + 1} // a tail has no topic ID
		if !topics.Assess(written, now, partition).Resumable() {
			reason := fmt.Sprintf("topic %s partition %d ends at offset %d, but Kafka had acknowledged offset %d",
				topic, partition, end, tail.Offset)
			return cdc.Gaps{{Source: cfg.Source.Aggregate, Cause: cdc.TopicLost, Reason: reason}}, nil
		}
	}
	return nil, nil
}
