package inbox

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// progressInterval is how often AwaitCancels checks Ebb's progress.
const progressInterval = 500 * time.Millisecond

// AwaitCancels waits until Ebb has read the cancels that a source committed before the call. Either the compensator or
// the given consumer group may read them. For an external topic, it covers the records that Kafka has.
//
// It retries failures until ctx ends, and then returns the last one.
func AwaitCancels(ctx context.Context, env process.Env, store *sagastore.Store, source, group string) error {
	if err := awaitStreamed(ctx, env, store, source); err != nil {
		return err
	}
	client, err := env.Kafka.NewMetadataClient()
	if err != nil {
		return err
	}
	defer client.Close()

	var readers []sagastore.Subscription
	var observed map[string]topics.Topic
	err = retry(ctx, func() (err error) {
		readers, err = subscriptionsOf(ctx, store.Definitions, group, env.Namespace.CancelGroup(source))
		if err != nil {
			return err
		}
		observed, err = topics.Observe(ctx, client, readers[0].Topic)
		return err
	})
	if err != nil {
		return err
	}
	return retry(ctx, func() error { return checkRead(ctx, store.Inbox, readers, observed[readers[0].Topic]) })
}

// awaitStreamed waits until Kafka has the rows that a source committed before the call. It needs a running monitor.
func awaitStreamed(ctx context.Context, env process.Env, store *sagastore.Store, source string) error {
	var oldMark time.Time // any later mark is taken after the call, whatever the source's clock says
	return retry(ctx, func() error {
		set, err := store.Definitions.Sources(ctx)
		if err != nil {
			return err
		}
		if !set.Get(source).HasStream() {
			return nil
		}
		record, err := cdc.ReadRecord(ctx, env.Pool, source)
		if err != nil {
			return err
		}
		if oldMark.IsZero() {
			oldMark = record.MarkedAt
		}
		if !record.StreamedUntil.After(oldMark) {
			return errors.New("the monitor has not confirmed that the source's stream has caught up")
		}
		return nil
	})
}

// subscriptionsOf returns the subscriptions of the given groups, or an error if none has one.
func subscriptionsOf(ctx context.Context, definitions *sagastore.Definitions, groups ...string) ([]sagastore.Subscription, error) {
	all, err := definitions.Subscriptions(ctx)
	if err != nil {
		return nil, err
	}
	found := slices.DeleteFunc(all, func(s sagastore.Subscription) bool { return !slices.Contains(groups, s.Group) })
	if len(found) == 0 {
		return nil, fmt.Errorf("the groups %v have no subscription", groups)
	}
	return found, nil
}

// checkRead returns an error unless some reader has reached the observed end of each partition.
func checkRead(ctx context.Context, store *sagastore.Inbox, readers []sagastore.Subscription, topic topics.Topic) error {
	next := map[int32]int64{}
	for _, reader := range readers {
		stored, err := store.Offsets(ctx, reader.Group)
		if err != nil {
			return err
		}
		for partition, bounds := range topic.Partitions {
			first, _ := reader.Range(topic.ID, partition)
			position := stored[topics.TopicPartition{Topic: reader.Topic, Partition: partition}]
			next[partition] = max(next[partition], bounds.Start, first, position.Next)
		}
	}
	for partition, bounds := range topic.Partitions {
		if next[partition] < bounds.End {
			return fmt.Errorf("partition %d of the source's topic has unread records", partition)
		}
	}
	return nil
}

// retry calls f until it succeeds. If ctx ends first, it returns the last error.
func retry(ctx context.Context, f func() error) error {
	for {
		err := f()
		if err == nil {
			return nil
		}
		if !sleep.For(ctx, progressInterval) {
			return err
		}
	}
}
