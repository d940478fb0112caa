package republish

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
)

// widening is a change of the files after which they handle events that they had ignored. Ebb does not
// store an ignored event, so once its record is gone, its row looks like one that was never published.
// Sending it would run an event that an operator may have dismissed and dealt with by hand.
type widening struct {
	// eventType is "" if the change affects every type.
	eventType string
	at        time.Time
	// retroactive is set if consumers apply the change to a republished row whatever its time. They
	// choose destinations by the time of the row, but the source's file by the position of the record.
	retroactive bool
	// mark holds the topic's end offsets at the change. It is nil if they are unknown.
	mark *sagastore.Watermark
}

// mayRevive reports whether a row may have been ignored before the change, and would take effect now.
func (w widening) mayRevive(r row, o cdc.Outbox) bool {
	if r.Prior || w.eventType != "" && w.eventType != r.Type {
		return false
	}
	earliest, latest := r.timeBounds(o)
	return earliest.Before(w.at) && (w.retroactive || latest.IsZero() || !latest.Before(w.at))
}

// followsRecords reports whether the topic may have had records at the change.
func (w widening) followsRecords() bool {
	if w.mark == nil {
		return true
	}
	for _, end := range w.mark.Ends {
		if end > 0 {
			return true
		}
	}
	return false
}

// destinationWidenings returns the changes that gave one of a source's event types its only destination.
// versions is in the order of [sagastore.Store.Versions].
func destinationWidenings(source string, versions []*sagastore.Version) (found []widening) {
	for _, v := range versions {
		if v.Removed || v.Aggregate != source {
			continue
		}
		subscribed := subscribedBefore(v.AppliedAt, source, versions)
		for _, eventType := range v.EventTypes {
			if !slices.Contains(subscribed, eventType) {
				found = append(found, widening{eventType: eventType, at: v.AppliedAt, mark: v.Watermark})
			}
		}
	}
	return found
}

// subscribedBefore returns the event types of a source that had a destination just before t.
func subscribedBefore(t time.Time, source string, versions []*sagastore.Version) (types []string) {
	active := map[string]*sagastore.Version{}
	for _, v := range versions {
		if v.AppliedAt.Before(t) {
			active[v.Name] = v
		}
	}
	for _, v := range active {
		if !v.Removed && v.Aggregate == source {
			types = append(types, v.EventTypes...)
		}
	}
	return types
}

// sourceWidenings returns the changes of a source's file that added a cancel type, or that made it own
// the rows of another aggregate value.
func sourceWidenings(source string, set sources.Set) (found []widening) {
	versions := slices.DeleteFunc(slices.Clone(set), func(v *sources.Version) bool { return v.Aggregate != source })
	for i := 1; i < len(versions); i++ {
		previous := versions[i-1]
		v := versions[i]
		change := widening{at: v.AppliedAt, retroactive: true, mark: sagastore.WatermarkOf(v)}
		if !previous.Fields.Aggregate.IsZero() && (v.Fields.Aggregate.IsZero() || !previous.Owns(v.AggregateValue)) {
			found = append(found, change)
		}
		for _, eventType := range v.CanceledBy {
			if !slices.Contains(previous.CanceledBy, eventType) {
				change.eventType = eventType
				found = append(found, change)
			}
		}
	}
	return found
}

// unverifiableWidenings returns the widenings since the source's start whose earlier records may be gone.
func (s *Stream) unverifiableWidenings(ctx context.Context) ([]widening, error) {
	versions, err := s.cfg.Store.Versions(ctx)
	if err != nil {
		return nil, err
	}
	found := slices.Concat(sourceWidenings(s.spec.Aggregate, s.cfg.Sources), destinationWidenings(s.spec.Aggregate, versions))
	found = slices.DeleteFunc(found, func(w widening) bool { return w.at.Before(s.outbox.Start) || !w.followsRecords() })
	if len(found) == 0 || s.outbox.Gaps.Has(cdc.TopicLost) {
		return found, nil
	}
	topicID, complete, err := s.describeTopic(ctx)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(found, func(w widening) bool { return complete && (w.mark == nil || w.mark.Covers(topicID)) }), nil
}

// describeTopic returns the ID of the source's topic, and whether the topic still has its first records.
func (s *Stream) describeTopic(ctx context.Context) (id uuid.UUID, complete bool, err error) {
	client, err := s.cfg.Kafka.NewClient()
	if err != nil {
		return id, false, fmt.Errorf("create Kafka client: %w", err)
	}
	defer client.Close()
	topic := s.spec.Topic(s.cfg.Namespace)
	observed, err := topics.Observe(ctx, client, topic)
	if err != nil {
		return id, false, err
	}
	return observed[topic].ID, observed[topic].Complete(), nil
}
