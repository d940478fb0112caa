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

// subscription is a topic that a group is expected to read.
type subscription struct {
	Group, Topic, Destination string
	// Since is when the destination was added. Nil means that the group reads from the start.
	Since     *time.Time
	Watermark *sagastore.Watermark
	// Until is when the destination was removed, or nil. It still has to read the earlier records.
	Until        *time.Time
	EndWatermark *sagastore.Watermark
}

// subscriptionsSQL does not use ebb.offsets, because a group that fails on its first record has no
// row there.
const subscriptionsSQL = `SELECT $2 || name, ebb.topic_of(aggregate, $1), name, added, watermark, until, end_watermark FROM (
	SELECT DISTINCT ON (name) name, aggregate, min(applied_at) OVER (PARTITION BY name) AS added,
		first_value(watermark) OVER (PARTITION BY name ORDER BY version) AS watermark,
		CASE WHEN removed THEN applied_at END AS until, watermark AS end_watermark
	FROM ebb.destinations ORDER BY name, version DESC
) latest ORDER BY name`

func subscriptions(ctx context.Context, pool *pgxpool.Pool, ns names.Namespace, set sources.Set) ([]subscription, error) {
	rows, _ := pool.Query(ctx, subscriptionsSQL, ns.Topic(""), ns.Group("")) // CollectRows returns the error
	subs, err := pgx.CollectRows(rows, pgx.RowToStructByPos[subscription])
	if err != nil {
		return nil, fmt.Errorf("read subscriptions: %w", err)
	}
	subs = append(subs, subscription{Group: ns.CompensatorGroup(), Topic: ns.Topic(schemas.AggregateCompensation)})
	for _, v := range set.Active() {
		first := set.LastAdded(ns, v)
		subs = append(subs, subscription{
			Group: ns.CancelGroup(v.Aggregate), Topic: v.Topic(ns), Since: &first.AppliedAt, Watermark: sagastore.WatermarkOf(first),
		})
	}
	for _, v := range set.Active() {
		if since, enabled := set.WebhookSince(v.Aggregate); enabled {
			subs = append(subs, subscription{Group: ns.OutcomeGroup(v.Aggregate), Topic: ns.Topic(schemas.AggregateSaga), Since: &since})
		}
	}
	return subs, nil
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
func ReadLag(ctx context.Context, pool *pgxpool.Pool, client *kgo.Client, ns names.Namespace) (s Snapshot, err error) {
	set, err := sources.Load(ctx, pool)
	if err != nil {
		return s, err
	}
	subs, err := subscriptions(ctx, pool, ns, set)
	if err != nil {
		return s, err
	}
	required := map[string]bool{}
	s.Own = ownTopics(ns, set)
	for _, topic := range s.Own {
		required[topic] = true
	}
	for _, sub := range subs {
		required[sub.Topic] = required[sub.Topic] || sub.Until == nil
	}
	for _, v := range set.Active() {
		if v.Outbox == nil {
			required[v.Topic(ns)] = false // checkSourceTopic reports it
		}
	}
	all := slices.Sorted(maps.Keys(required))
	o := offsets{admin: kadm.NewClient(client)}
	// Positions are read first, so that one beyond its end offset always means lost records.
	o.positions, err = positions(ctx, pool)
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

// limits returns the offset in each partition at which a subscription ends.
func (o offsets) limits(ctx context.Context, sub subscription) (limits map[int32]int64, err error) {
	ends := o.ends
	if sub.Until != nil && len(ends[sub.Topic]) > 0 {
		if sub.EndWatermark.Covers(uuid.UUID(o.topics[sub.Topic].ID)) {
			return sub.EndWatermark.Ends, nil
		}
		ends, err = topics.OffsetsSince(ctx, o.admin, *sub.Until, sub.Topic)
		if err != nil {
			return nil, err
		}
	}
	limits = map[int32]int64{}
	for partition, end := range ends[sub.Topic] {
		limits[partition] = end.Offset
	}
	return limits, nil
}

func (s *Snapshot) add(ctx context.Context, o offsets, sub subscription) error {
	limits, err := o.limits(ctx, sub)
	if err != nil {
		return err
	}
	var since kadm.ListedOffsets
	for _, partition := range slices.Sorted(maps.Keys(o.ends[sub.Topic])) {
		p := GroupPartition{sub.Group, sub.Topic, partition}
		start := o.starts[p.Topic][partition].Offset
		end := o.ends[p.Topic][partition].Offset
		at, known := o.positions[p]
		if at.topicID != [16]byte{} && (at.topicID != o.topics[p.Topic].ID || at.next > end) {
			if sub.Until == nil {
				s.Reset = append(s.Reset, p.Topic)
			}
			continue
		}
		end = min(end, limits[partition])
		if !known && sub.Since != nil && start < end {
			if since == nil {
				since, err = topics.OffsetsSince(ctx, o.admin, *sub.Since, p.Topic)
				if err != nil {
					return err
				}
			}
			at.next = since[p.Topic][partition].Offset
			if sub.Watermark.Covers(uuid.UUID(o.topics[p.Topic].ID)) { // record timestamps may be skewed
				at.next = min(at.next, sub.Watermark.Ends[partition])
			}
		}
		if next := max(at.next, start); next < end {
			s.Lags = append(s.Lags, Lag{GroupPartition: p, Next: next, End: end, Destination: sub.Destination})
		}
	}
	return nil
}
