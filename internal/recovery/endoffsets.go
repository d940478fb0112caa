package recovery

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// endOffsetInterval is how often the topics' end offsets are recorded.
const endOffsetInterval = 5 * time.Second

// TrackEndOffsets records the end offsets of Ebb's topics under the end offsets group
// whenever they change, first in the database and then in Kafka. It
// runs until ctx is canceled and then returns nil. Multiple processes may run it concurrently.
func TrackEndOffsets(ctx context.Context, env process.Env, store *sagastore.Store) error {
	client, err := env.Kafka.NewClient()
	if err != nil {
		return fmt.Errorf("create Kafka client: %w", err)
	}
	defer client.Close()
	recorded := map[sagastore.Position]bool{}
	polls := loop.Loop{Name: "record end offsets for restore detection", Interval: endOffsetInterval, Timeout: time.Minute, Logger: env.Logger}
	polls.Run(ctx, func(ctx context.Context) error {
		now, err := recordEndOffsets(ctx, env.Namespace, store.Inbox, client, recorded)
		if err != nil {
			return err
		}
		recorded = now
		return nil
	})
	return nil
}

// recordEndOffsets returns the current end positions, storing and committing them if they differ
// from noted.
func recordEndOffsets(
	ctx context.Context, ns names.Namespace, store *sagastore.Inbox, client *kgo.Client, recorded map[sagastore.Position]bool,
) (map[sagastore.Position]bool, error) {
	observed, err := topics.Observe(ctx, client, schemas.OwnTopics(ns)...)
	if err != nil {
		return nil, err
	}
	now := map[sagastore.Position]bool{}
	ids := map[string][16]byte{}
	var records []sagastore.Record
	commit := kadm.Offsets{}
	for name, topic := range observed {
		for partition, bounds := range topic.Partitions {
			if bounds.End == 0 {
				continue
			}
			p := sagastore.Position{Topic: name, Partition: partition, Offset: bounds.End - 1} // offset of the last record
			now[p] = true
			ids[name] = topic.ID
			records = append(records, sagastore.Record{Position: p, Skip: true})
			commit.Add(kadm.Offset{Topic: name, Partition: partition, At: bounds.End, LeaderEpoch: -1, Metadata: groupconsumer.Metadata(topic.ID)})
		}
	}
	if len(records) == 0 || maps.Equal(now, recorded) {
		return now, nil
	}
	slices.SortFunc(records, func(a, b sagastore.Record) int { // consistent order across concurrent writers
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	if _, err := store.Ingest(ctx,
		sagastore.Poll{Reader: sagastore.Reader{Name: ns.EndOffsetsGroup(), TopicIDs: ids}, Records: records}); err != nil {
		return nil, err
	}
	if err := kadm.NewClient(client).CommitAllOffsets(ctx, ns.EndOffsetsGroup(), commit); err != nil {
		return nil, fmt.Errorf("commit end offsets: %w", err)
	}
	return now, nil
}
