package republish

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/store/sagastore"
)

// lateTypes holds the time at which each of some event types first had a destination or became a cancel.
//
// An earlier event of such a type may have left no dead letter, because the type was listed under ignore or the source
// had no destination yet. Once Kafka has deleted its record, its row looks like one that was never published. For
// example, if billing was added a week after the source, a recovery must not charge that week's orders.
type lateTypes map[string]time.Time

// mayPrecede reports whether a row may be earlier than the first use of its type. It is false if the row's time shows
// that it is, because consumers then recognize the row as history.
func (l lateTypes) mayPrecede(eventType string, earliest, latest time.Time) bool {
	firstUse, late := l[eventType]
	return late && earliest.Before(firstUse) && (latest.IsZero() || !latest.Before(firstUse))
}

// findLateTypes returns the event types whose first use followed records that Kafka may no longer have.
func (s *sourceStream) findLateTypes(ctx context.Context) (lateTypes, error) {
	versions, err := s.cfg.Store.Versions(ctx)
	if err != nil {
		return nil, err
	}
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
		if v.Aggregate == s.spec.Aggregate {
			use(v.EventTypes, v.AppliedAt, v.Watermark)
		}
	}
	for _, v := range s.cfg.Sources {
		if v.Aggregate == s.spec.Aggregate {
			use(v.CanceledBy, v.AppliedAt, sagastore.WatermarkOf(v))
		}
	}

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
