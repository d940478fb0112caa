package inbox

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/kafka/groupconsumer"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/saga/sagastore"
)

// Losses stores the records that a consumer group has lost as gaps. It implements
// groupconsumer.Losses.
type Losses struct {
	Store *sagastore.Store
	Group string
}

// SkipExpired calls [sagastore.Store.SkipExpired].
func (l Losses) SkipExpired(ctx context.Context, p groupconsumer.TopicPartition, start groupconsumer.Offset) error {
	return l.Store.SkipExpired(ctx, l.Group, sagastore.TopicPartition(p), sagastore.StoredOffset(start))
}

// Invalidate calls [sagastore.Store.InvalidateOffset].
func (l Losses) Invalidate(ctx context.Context, p groupconsumer.TopicPartition, stored groupconsumer.Offset) error {
	return l.Store.InvalidateOffset(ctx, l.Group, sagastore.TopicPartition(p), sagastore.StoredOffset(stored))
}

// Loss is a partition in which a consumer group cannot resume at its stored offset. Equal values
// mean that the group has made no progress.
type Loss struct {
	Group     string
	Partition sagastore.TopicPartition
	// Source is the Source of the gap that Record stores.
	Source string

	stored sagastore.StoredOffset // zero if there is none
	// start is zero if the topic was recreated or truncated.
	start sagastore.StoredOffset
	// deleted is set if the whole topic is missing. The loss then concerns all groups and partitions.
	deleted bool
}

// Record stores the loss as a gap, unless that has been done or the group has read the records.
func (l Loss) Record(ctx context.Context, store *sagastore.Store) error {
	if l.deleted {
		return store.RecordMissingTopic(ctx, l.Source, l.Partition.Topic)
	}
	if l.start.Next == 0 {
		return store.InvalidateOffset(ctx, l.Group, l.Partition, l.stored)
	}
	return store.SkipExpired(ctx, l.Group, l.Partition, l.start)
}

// FindLosses returns the losses that the consumer groups would store if they started now. A running
// consumer may have fetched the records of a loss, and be about to store them.
func FindLosses(ctx context.Context, store *sagastore.Store, client *kgo.Client) ([]Loss, error) {
	subs, err := store.Subscriptions(ctx)
	if err != nil {
		return nil, err
	}
	var groups, names []string
	for _, sub := range subs {
		groups = append(groups, sub.Group)
		names = append(names, sub.Topic)
	}
	// The stored offsets are read first, so that one beyond its end offset always means lost records.
	stored, err := store.OffsetsOf(ctx, groups...)
	if err != nil {
		return nil, err
	}
	slices.Sort(names)
	logs, err := listLogs(ctx, kadm.NewClient(client), slices.Compact(names))
	if err != nil {
		return nil, err
	}
	var losses []Loss
	for _, sub := range subs {
		losses = append(losses, logs.lossesOf(sub, stored[sub.Group])...)
	}
	return losses, nil
}

// logs describes the partitions of some topics.
type logs struct {
	topics       kadm.TopicDetails
	starts, ends kadm.ListedOffsets
}

func listLogs(ctx context.Context, admin *kadm.Client, names []string) (l logs, err error) {
	l.topics, err = admin.ListTopics(ctx, names...)
	if err != nil {
		return l, fmt.Errorf("list topics: %w", err)
	}
	l.starts, err = topics.Offsets(ctx, admin.ListStartOffsets, names...)
	if err != nil {
		return l, err
	}
	l.ends, err = topics.Offsets(ctx, admin.ListEndOffsets, names...)
	return l, err
}

func (l logs) lossesOf(sub sagastore.Subscription, offsets map[sagastore.TopicPartition]sagastore.StoredOffset) (losses []Loss) {
	topic := l.topics[sub.Topic]
	if topic.Err != nil && !errors.Is(topic.Err, kerr.UnknownTopicOrPartition) {
		return nil
	}
	for p, stored := range offsets {
		if p.Topic != sub.Topic || stored.Invalid || !sub.Active() {
			continue
		}
		if topic.Err != nil {
			return []Loss{{Source: sub.Source, Partition: sagastore.TopicPartition{Topic: sub.Topic}, deleted: true}}
		}
		if groupconsumer.Offset(stored).Check(groupconsumer.TopicPartition(p), topic.ID, l.ends) != nil {
			losses = append(losses, Loss{Group: sub.Group, Source: sub.Source, Partition: p, stored: stored})
		}
	}
	for partition, first := range l.starts[sub.Topic] {
		loss := Loss{Group: sub.Group, Source: sub.Source, Partition: sagastore.TopicPartition{Topic: sub.Topic, Partition: partition}}
		loss.start = sagastore.StoredOffset{TopicID: topic.ID, Next: first.Offset}
		var known *sagastore.StoredOffset
		if stored, ok := offsets[loss.Partition]; ok {
			loss.stored = stored
			known = &stored
		}
		if from, until := sub.Expired(partition, known, loss.start); from < until {
			losses = append(losses, loss)
		}
	}
	return losses
}
