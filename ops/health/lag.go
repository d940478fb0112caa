package health

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/sources"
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
	// deleted or recreated, or that end before an offset that has been read.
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

// position is the next offset that a group reads.
type position struct {
	topicID [16]byte
	next    int64
}

func positions(ctx context.Context, pool *pgxpool.Pool) (map[GroupPartition]position, error) {
	out := map[GroupPartition]position{}
	var p GroupPartition
	var at position
	// ForEachRow returns the error
	rows, _ := pool.Query(ctx, "SELECT consumer_group, topic, partition, topic_id, next_offset FROM ebb.offsets")
	if _, err := pgx.ForEachRow(rows, []any{&p.Group, &p.Topic, &p.Partition, &at.topicID, &at.next}, func() error {
		out[p] = at
		return nil
	}); err != nil {
		return nil, fmt.Errorf("read stored offsets: %w", err)
	}
	return out, nil
}

// offsets holds the inputs of a Snapshot.
type offsets struct {
	admin        *kadm.Client
	positions    map[GroupPartition]position
	topics       kadm.TopicDetails
	starts, ends kadm.ListedOffsets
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
func ReadLag(ctx context.Context, env process.Env, store *sagastore.Store, client *kgo.Client) (s Snapshot, err error) {
	ns := env.Namespace
	set, err := store.Sources(ctx)
	if err != nil {
		return s, err
	}
	subs, err := store.Subscriptions(ctx)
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
	all := slices.Sorted(maps.Keys(required))
	o := offsets{admin: kadm.NewClient(client)}
	// Positions are read first, so that one beyond its end offset always means lost records.
	o.positions, err = positions(ctx, env.Pool)
	if err != nil {
		return s, err
	}
	o.ends, err = topics.Offsets(ctx, o.admin.ListEndOffsets, all...)
	if err != nil {
		return s, err
	}
	o.starts, err = topics.Offsets(ctx, o.admin.ListStartOffsets, all...)
	if err != nil {
		return s, err
	}
	o.topics, err = o.admin.ListTopics(ctx, all...)
	if err != nil {
		return s, fmt.Errorf("list topics: %w", err)
	}
	s.Missing = slices.DeleteFunc(all, func(topic string) bool { return !required[topic] || len(o.ends[topic]) > 0 })
	for p, at := range o.positions {
		if at.next > 0 && slices.Contains(s.Missing, p.Topic) {
			s.Reset = append(s.Reset, p.Topic)
		}
	}
	for _, sub := range subs {
		if err := s.add(ctx, o, sub); err != nil {
			return s, err
		}
	}
	slices.Sort(s.Reset)
	s.Reset = slices.Compact(s.Reset)
	return s, nil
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

func (s *Snapshot) add(ctx context.Context, o offsets, sub sagastore.Subscription) error {
	for _, partition := range slices.Sorted(maps.Keys(o.ends[sub.Topic])) {
		p := GroupPartition{sub.Group, sub.Topic, partition}
		start := o.starts[p.Topic][partition].Offset
		end := o.ends[p.Topic][partition].Offset
		at, known := o.positions[p]
		if at.topicID != [16]byte{} && (at.topicID != o.topics[p.Topic].ID || at.next > end) {
			if sub.Until.IsZero() {
				s.Reset = append(s.Reset, p.Topic)
			}
			continue
		}
		if max(at.next, start) >= end {
			continue
		}
		first, limit, err := o.rangeOf(ctx, sub, partition, !known)
		if err != nil {
			return err
		}
		if !known {
			at.next = first
		}
		end = min(end, limit)
		if next := max(at.next, start); next < end {
			s.Lags = append(s.Lags, Lag{GroupPartition: p, Next: next, End: end, Destination: sub.Destination})
		}
	}
	return nil
}
