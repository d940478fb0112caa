package inbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/saga/sagastore"
)

// Watermark returns the current end offsets of a topic. A missing topic is not an error.
func Watermark(ctx context.Context, client *kgo.Client, topic string) (*sagastore.Watermark, error) {
	admin := kadm.NewClient(client)
	details, err := admin.ListTopics(ctx, topic)
	err = cmp.Or(err, details[topic].Err)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return &sagastore.Watermark{}, nil
	} else if err != nil {
		return nil, fmt.Errorf("describe topic %s: %w", topic, err)
	}
	ends, err := topics.Offsets(ctx, admin.ListEndOffsets, topic)
	if err != nil {
		return nil, err
	}
	w := &sagastore.Watermark{TopicID: uuid.UUID(details[topic].ID), Ends: map[int32]int64{}}
	ends.Each(func(o kadm.ListedOffset) { w.Ends[o.Partition] = o.Offset })
	if latest, err := admin.ListMaxTimestampOffsets(ctx, topic); err == nil { // needs Kafka 3.0 (KIP-734)
		latest.Each(func(o kadm.ListedOffset) { w.MaxTimestamp = max(w.MaxTimestamp, o.Timestamp) })
	}
	return w, nil
}
