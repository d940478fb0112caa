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

	"github.com/ebbline/ebb/kafka/topics"
)

// deletions records, by topic, when Kafka was last seen to have deleted records.
//
// A partition whose records have all expired does not show when that happened. Without this record,
// one such partition would excuse every missing row of a quiet topic.
type deletions map[string]deletion

type deletion struct {
	// Records is the sum of the start offsets of the topic's partitions.
	Records int64 `json:"records"`
	// SeenAt is when that sum was first seen.
	SeenAt time.Time `json:"seenAt"`
}

// countDeleted returns the number of deleted records by topic. It omits topics that do not exist.
func (s *stream) countDeleted(ctx context.Context, names ...string) (map[string]int64, error) {
	starts, err := topics.Offsets(ctx, kadm.NewClient(s.kafka).ListStartOffsets, names...)
	if err != nil {
		return nil, err
	}
	deleted := map[string]int64{}
	starts.Each(func(o kadm.ListedOffset) { deleted[o.Topic] += o.Offset })
	return deleted, nil
}

// trackDeletions sets s.deletions, given an earlier value of it.
func (s *stream) trackDeletions(ctx context.Context, earlier deletions) error {
	deleted, err := s.countDeleted(ctx, s.topics...)
	if err != nil {
		return err
	}
	s.deletions = deletions{}
	for topic, n := range deleted {
		d := earlier[topic]
		if d.Records != n {
			d = deletion{Records: n, SeenAt: time.Now()}
		}
		if n > 0 {
			s.deletions[topic] = d
		}
	}
	return nil
}

// topicHistory describes which records Kafka may have removed from a topic.
type topicHistory struct {
	// completeSince is the time from which no record has expired. It is zero if none ever has.
	completeSince time.Time
	// compacted is set if a record may have been replaced by a later one with the same key.
	compacted bool
}

func (s *stream) readTopicHistory(ctx context.Context, topic string) (h topicHistory, err error) {
	admin := kadm.NewClient(s.kafka)
	first, err := topics.OffsetsSince(ctx, admin, time.Time{}, topic)
	if err != nil {
		return h, err
	}
	first.Each(func(o kadm.ListedOffset) {
		switch {
		case o.Offset == 0: // nothing was deleted
		case o.Timestamp > 0:
			h.completeSince = latest(h.completeSince, time.UnixMilli(o.Timestamp))
		default:
			h.completeSince = latest(h.completeSince, time.Now())
		}
	})
	deleted, err := s.countDeleted(ctx, topic)
	if err != nil {
		return h, err
	}
	if d, tracked := s.deletions[topic]; tracked && d.Records == deleted[topic] && d.SeenAt.Before(h.completeSince) {
		h.completeSince = d.SeenAt
	}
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
