package republish

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// lateTypes holds the time at which each of some event types first had a destination or became a cancel.
//
// An earlier event of such a type may have left no dead letter, because the type was listed under ignore or the source
// had no destination yet. Once Kafka has deleted its record, its row looks like one that was never published. For
// example, if billing was added a week after the source, a recovery must not charge that week's orders.
type lateTypes map[string]time.Time

// everyType is the key of the time at which the source last made other rows its own, by changing its aggregate value or column.
const everyType = ""

// mayPrecede reports whether a row may be on either side of the first use of its type. A row that is certainly earlier
// does not count, because consumers recognize it as history. They cannot recognize a row from before the source took its
// aggregate value, so such a row always counts.
func (l lateTypes) mayPrecede(eventType string, earliest, latest time.Time) bool {
	if earliest.Before(l[everyType]) {
		return true
	}
	firstUse, late := l[eventType]
	return late && earliest.Before(firstUse) && (latest.IsZero() || !latest.Before(firstUse))
}

// firstUses returns the first use of each of a source's event types, and the topic's watermark at that time.
func firstUses(source string, versions []*sagastore.Version, set sources.Set) (lateTypes, map[string]*sagastore.Watermark) {
	late := lateTypes{}
	marks := map[string]*sagastore.Watermark{}
	use := func(eventTypes []string, at time.Time, mark *sagastore.Watermark) {
		for _, eventType := range eventTypes {
			if first, used := late[eventType]; !used || at.Before(first) {
				late[eventType] = at
				marks[eventType] = mark
			}
		}
	}
	for _, v := range versions {
		if v.Aggregate == source {
			use(v.EventTypes, v.AppliedAt, v.Watermark)
		}
	}
	var previous *sources.Version
	for _, v := range set {
		if v.Aggregate != source {
			continue
		}
		use(v.CanceledBy, v.AppliedAt, sagastore.WatermarkOf(v))
		if previous != nil && !ownsRowsOf(previous.Spec, v.Spec) {
			late[everyType] = v.AppliedAt
			marks[everyType] = sagastore.WatermarkOf(v)
		}
		previous = v
	}
	return late, marks
}

// findLateTypes returns the event types whose first use followed records that Kafka may no longer have.
func (s *sourceStream) findLateTypes(ctx context.Context) (lateTypes, error) {
	versions, err := s.cfg.Store.Registry.Versions(ctx)
	if err != nil {
		return nil, err
	}
	late, marks := firstUses(s.spec.Aggregate, versions, s.cfg.Sources)
	client, err := s.cfg.Kafka.NewClient()
	if err != nil {
		return nil, fmt.Errorf("create Kafka client: %w", err)
	}
	defer client.Close()
	name := s.spec.Topic(s.cfg.Namespace)
	observed, err := topics.Observe(ctx, client, name)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(late, func(eventType string, firstUse time.Time) bool {
		return !firstUse.After(s.outbox.Start) || keepsRecordsBefore(observed[name], marks[eventType])
	})
	return late, nil
}

// keepsRecordsBefore reports whether a topic still has all the records that preceded a watermark, which may be nil.
func keepsRecordsBefore(topic topics.Topic, mark *sagastore.Watermark) bool {
	if mark == nil {
		return topic.Exists && topic.Complete()
	}
	for partition, end := range mark.Ends {
		if end > 0 && topics.Assess(topics.Position{TopicID: mark.TopicID}, topic, partition) != topics.Intact {
			return false
		}
	}
	return true
}
