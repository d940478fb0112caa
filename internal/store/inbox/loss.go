package inbox

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Losses stores the records that a consumer group has lost as gaps. It implements
// groupconsumer.Losses.
type Losses struct {
	Store *sagastore.Store
	Group string
}

// SkipExpired calls [sagastore.Inbox.SkipExpired].
func (l Losses) SkipExpired(ctx context.Context, p topics.TopicPartition, start topics.Position) error {
	return l.Store.Inbox.SkipExpired(ctx, l.Group, p, start)
}

// Invalidate calls [sagastore.Inbox.InvalidateOffset].
func (l Losses) Invalidate(ctx context.Context, p topics.TopicPartition, stored topics.Position) error {
	return l.Store.Inbox.InvalidateOffset(ctx, l.Group, p, stored)
}

// Loss is a partition in which a consumer group cannot resume at its stored offset. Equal values
// mean that the group has made no progress.
type Loss struct {
	Group     string
	Partition topics.TopicPartition
	// Source is the Source of the gap that Record stores.
	Source string

	stored topics.Position // zero if there is none
	// start is zero if the topic was recreated or truncated.
	start topics.Position
	// deleted is set if the whole topic is missing. The loss then concerns all groups and partitions.
	deleted bool
}

// Record stores the loss as a gap, unless that has been done or the group has read the records.
func (l Loss) Record(ctx context.Context, store *sagastore.Inbox) error {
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
	subs, err := store.Definitions.Subscriptions(ctx)
	if err != nil {
		return nil, err
	}
	var groups, names []string
	for _, sub := range subs {
		groups = append(groups, sub.Group)
		names = append(names, sub.Topic)
	}
	// The stored offsets are read first, so that one beyond its end offset always means lost records.
	stored, err := store.Inbox.OffsetsOf(ctx, groups...)
	if err != nil {
		return nil, err
	}
	observed, err := topics.Observe(ctx, client, names...)
	if err != nil {
		return nil, err
	}
	var losses []Loss
	for _, sub := range subs {
		losses = append(losses, lossesOf(sub, stored[sub.Group], observed[sub.Topic])...)
	}
	return losses, nil
}

func lossesOf(sub sagastore.Subscription, offsets map[topics.TopicPartition]topics.Position, topic topics.Topic) (losses []Loss) {
	for p, stored := range offsets {
		if p.Topic != sub.Topic || stored.Invalid || !sub.Active() {
			continue
		}
		switch topics.Assess(stored, topic, p.Partition) {
		case topics.Missing:
			return []Loss{{Source: sub.Source, Partition: topics.TopicPartition{Topic: sub.Topic}, deleted: true}}
		case topics.Recreated, topics.Truncated:
			losses = append(losses, Loss{Group: sub.Group, Source: sub.Source, Partition: p, stored: stored})
		}
	}
	for partition, bounds := range topic.Partitions {
		loss := Loss{Group: sub.Group, Source: sub.Source, Partition: topics.TopicPartition{Topic: sub.Topic, Partition: partition}}
		loss.start = topics.Position{TopicID: topic.ID, Next: bounds.Start}
		var known *topics.Position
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
