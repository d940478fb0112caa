package inbox

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Watermark returns the current end offsets of a topic. A missing topic is not an error.
func Watermark(ctx context.Context, client *kgo.Client, topic string) (*sagastore.Watermark, error) {
	observed, err := topics.Observe(ctx, client, topic)
	if err != nil {
		return nil, err
	}
	if !observed[topic].Exists {
		return &sagastore.Watermark{}, nil
	}
	w := &sagastore.Watermark{TopicID: observed[topic].ID, Ends: map[int32]int64{}}
	for partition, bounds := range observed[topic].Partitions {
		w.Ends[partition] = bounds.End
	}
	if latest, err := kadm.NewClient(client).ListMaxTimestampOffsets(ctx, topic); err == nil { // needs Kafka 3.0 (KIP-734)
		latest.Each(func(o kadm.ListedOffset) { w.MaxTimestamp = max(w.MaxTimestamp, o.Timestamp) })
	}
	return w, nil
}
