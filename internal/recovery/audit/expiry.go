package audit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/ebbline/ebb/internal/kafka/topics"
)

// endOffsets holds the end offset of each partition, by topic.
type endOffsets map[string]map[int32]int64

// readEndOffsets omits the topics that do not exist.
func (s *stream) readEndOffsets(ctx context.Context) (endOffsets, error) {
	listed, err := topics.Offsets(ctx, kadm.NewClient(s.kafka).ListEndOffsets, s.topics...)
	if err != nil {
		return nil, err
	}
	ends := endOffsets{}
	listed.Each(func(o kadm.ListedOffset) {
		if ends[o.Topic] == nil {
			ends[o.Topic] = map[int32]int64{}
		}
		ends[o.Topic][o.Partition] = o.Offset
	})
	return ends, nil
}

// topicHistory describes which records Kafka may have removed from a topic.
type topicHistory struct {
	// completeSince is the time from which no record has expired. It is zero if none ever has.
	completeSince time.Time
	// compacted is set if a record may have been replaced by a later one with the same key.
	compacted bool
}

// readTopicHistory returns what Kafka may have removed from a topic. It considers only the records
// from the offsets in after onward, because the records of the rows being audited cannot be
// earlier.
//
// For example, suppose that an idle partition ended at offset 50 when the table was last audited,
// and that all 50 records have expired since. That does not explain a missing new row, whose record
// would have offset 50 or higher. Without this limit, one such partition would excuse every missing
// row of the topic.
func (s *stream) readTopicHistory(ctx context.Context, topic string, after endOffsets) (h topicHistory, err error) {
	admin := kadm.NewClient(s.kafka)
	first, err := topics.OffsetsSince(ctx, admin, time.Time{}, topic)
	if err != nil {
		return h, err
	}
	first.Each(func(o kadm.ListedOffset) {
		switch {
		case o.Offset <= after[topic][o.Partition]: // no later record was deleted
		case o.Timestamp > 0:
			h.completeSince = latest(h.completeSince, time.UnixMilli(o.Timestamp))
		default:
			h.completeSince = latest(h.completeSince, time.Now())
		}
	})
	h.compacted, err = isCompacted(ctx, admin, topic)
	return h, err
}

// isCompacted reports whether a topic is known to be compacted.
func isCompacted(ctx context.Context, admin *kadm.Client, topic string) (bool, error) {
	configs, err := admin.DescribeTopicConfigs(ctx, topic)
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("describe topic %s: %w", topic, err)
	}
	compacts := func(c kadm.Config) bool {
		return c.Key == "cleanup.policy" && strings.Contains(c.MaybeValue(), "compact")
	}
	return slices.ContainsFunc(configs, func(c kadm.ResourceConfig) bool { return slices.ContainsFunc(c.Configs, compacts) }), nil
}
