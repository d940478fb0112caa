package health

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// GroupPartition is a partition as read by one consumer group.
type GroupPartition struct {
	Group     string
	Topic     string
	Partition int32
}

// Lag is a range of unread records: the offsets from Next up to, but not including, End.
type Lag struct {
	GroupPartition
	Next, End int64
	// Destination is empty for the groups of the compensator and of outcome webhooks.
	Destination string
}

// Snapshot compares the consumer groups' offsets with Kafka.
type Snapshot struct {
	Lags []Lag
	// Missing lists topics that do not exist, except external ones. Reset lists those that were
	// deleted, recreated or truncated after they were read.
	Missing, Reset []string
	// Own lists the topics that `ebb admin migrate` creates.
	Own []string
}

// unread returns the total of the lags.
func (s *Snapshot) unread() (records int64) {
	for _, l := range s.Lags {
		records += l.End - l.Next
	}
	return records
}

// offsets holds the inputs of a Snapshot.
type offsets struct {
	admin *kadm.Client
	// stored holds the positions by group.
	stored map[string]map[topics.TopicPartition]topics.Position
	topics topics.Observation
}

func ownTopics(ns names.Namespace, set sources.Set) []string {
	own := schemas.OwnTopics(ns)
	for _, v := range set.Active() {
		if v.Outbox != nil {
			own = append(own, v.Topic(ns))
		}
	}
	return own
}

// ReadLag returns the unread records of every destination, the compensator and outcome webhooks.
// It fails if the offsets of any partition are unavailable.
func ReadLag(ctx context.Context, env process.Env, definitions *sagastore.Definitions, client *kgo.Client) (s Snapshot, err error) {
	ns := env.Namespace
	set, err := definitions.Sources(ctx)
	if err != nil {
		return s, err
	}
	subs, err := definitions.Subscriptions(ctx)
	if err != nil {
		return s, err
	}
	required := map[string]bool{}
	s.Own = ownTopics(ns, set)
	for _, topic := range s.Own {
		required[topic] = true
	}
	for _, sub := range subs {
		required[sub.Topic] = required[sub.Topic] || sub.Until.IsZero()
	}
	for _, v := range set.Active() {
		if v.Outbox == nil {
			required[v.Topic(ns)] = false // checkSourceTopic reports it
		}
	}
	o := offsets{admin: kadm.NewClient(client)}
	// Positions are read first, so that one beyond its end offset always means lost records.
	o.stored, err = sagastore.AllOffsets(ctx, env.Pool)
	if err != nil {
		return s, err
	}
	o.topics, err = topics.Observe(ctx, client, slices.Collect(maps.Keys(required))...)
	if err != nil {
		return s, err
	}
	s.Missing = slices.DeleteFunc(o.topics.Missing(), func(topic string) bool { return !required[topic] })
	for _, positions := range o.stored {
		for p, at := range positions {
			if at.Next > 0 && slices.Contains(s.Missing, p.Topic) {
				s.Reset = append(s.Reset, p.Topic)
			}
		}
	}
	for _, sub := range subs {
		if sub.Until.IsZero() && o.wasReset(sub) {
			s.Reset = append(s.Reset, sub.Topic)
		}
		if err := s.addLags(ctx, o, sub); err != nil {
			return s, err
		}
	}
	slices.Sort(s.Reset)
	s.Reset = slices.Compact(s.Reset)
	return s, nil
}

// wasReset reports whether a group's topic was recreated, or truncated below one of the group's positions.
func (o offsets) wasReset(sub sagastore.Subscription) bool {
	for p, at := range o.stored[sub.Group] {
		if p.Topic != sub.Topic {
			continue
		}
		switch topics.Assess(at, o.topics[p.Topic], p.Partition) {
		case topics.Recreated, topics.Truncated:
			return true
		}
	}
	return false
}

// rangeOf returns the offsets of a partition that a group has to read. Where a watermark is missing,
// it goes by the record timestamps. It looks up the first offset only if findFirst is set.
func (o offsets) rangeOf(ctx context.Context, sub sagastore.Subscription, partition int32, findFirst bool) (first, limit int64, err error) {
	first, limit = sub.Range(uuid.UUID(o.topics[sub.Topic].ID), partition)
	if first < 0 && findFirst {
		first, err = o.offsetAt(ctx, sub.Topic, partition, sub.Since)
		if err != nil {
			return 0, 0, err
		}
	}
	if limit < 0 {
		limit, err = o.offsetAt(ctx, sub.Topic, partition, sub.Until)
	}
	return first, limit, err
}

func (o offsets) offsetAt(ctx context.Context, topic string, partition int32, at time.Time) (int64, error) {
	since, err := topics.OffsetsSince(ctx, o.admin, at, topic)
	return since[topic][partition].Offset, err
}

func (s *Snapshot) addLags(ctx context.Context, o offsets, sub sagastore.Subscription) error {
	topic := o.topics[sub.Topic]
	for _, partition := range slices.Sorted(maps.Keys(topic.Partitions)) {
		p := GroupPartition{sub.Group, sub.Topic, partition}
		start := topic.Partitions[partition].Start
		end := topic.Partitions[partition].End
		at, known := o.stored[sub.Group][topics.TopicPartition{Topic: sub.Topic, Partition: partition}]
		if known && !topics.Assess(at, topic, partition).Resumable() {
			continue
		}
		if max(at.Next, start) >= end {
			continue
		}
		first, limit, err := o.rangeOf(ctx, sub, partition, !known)
		if err != nil {
			return err
		}
		if !known {
			at.Next = first
		}
		end = min(end, limit)
		if next := max(at.Next, start); next < end {
			s.Lags = append(s.Lags, Lag{GroupPartition: p, Next: next, End: end, Destination: sub.Destination})
		}
	}
	return nil
}
