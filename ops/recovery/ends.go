package recovery

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafkaclient"
	"github.com/ebbline/ebb/internal/logonce"
	"github.com/ebbline/ebb/internal/sleep"
	"github.com/ebbline/ebb/kafka/groupconsumer"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// endsInterval is how often the ends of the topics are noted.
const endsInterval = 5 * time.Second

// KeepEnds notes the ends of Ebb's topics under the group [dbidentity.Ends] until ctx ends, whenever they have changed: first in the database,
// then in Kafka. Several processes may do so. It returns nil.
func KeepEnds(ctx context.Context, store *sagastore.Store, brokers []string, opts []kgo.Opt, log *slog.Logger) error {
	client, err := kafkaclient.New(brokers, opts)
	if err != nil {
		return fmt.Errorf("kafka client: %w", err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	noted := map[sagastore.Position]bool{}
	var failing logonce.Failure
	for {
		now, err := noteEnds(ctx, store, admin, noted)
		failing.Observe(ctx, log, err, "the ends of the topics are not noted, by which a database that was set back is recognised")
		if err == nil {
			noted = now
		}
		if !sleep.For(ctx, endsInterval) {
			return nil
		}
	}
}

// noteEnds stores and commits the ends if they are not those that were noted before, and returns them.
func noteEnds(ctx context.Context, store *sagastore.Store, admin *kadm.Client, noted map[sagastore.Position]bool) (map[sagastore.Position]bool, error) {
	topics, err := admin.ListTopics(ctx, schemas.Topics()...)
	if err != nil {
		return nil, fmt.Errorf("list topics: %w", err)
	}
	ends, err := admin.ListEndOffsets(ctx, schemas.Topics()...)
	if err != nil {
		return nil, fmt.Errorf("list the ends of the topics: %w", err)
	}
	now, ids := map[sagastore.Position]bool{}, map[string][16]byte{}
	var records []sagastore.Record
	commit := kadm.Offsets{}
	ends.Each(func(o kadm.ListedOffset) {
		if o.Err != nil || o.Offset == 0 {
			return
		}
		p := sagastore.Position{Topic: o.Topic, Partition: o.Partition, Offset: o.Offset - 1} // of the last record
		now[p], ids[o.Topic] = true, topics[o.Topic].ID
		records = append(records, sagastore.Record{Position: p, Skip: true})
		commit.Add(kadm.Offset{Topic: o.Topic, Partition: o.Partition, At: o.Offset, LeaderEpoch: -1, Metadata: groupconsumer.Metadata(topics[o.Topic].ID)})
	})
	if len(records) == 0 || maps.Equal(now, noted) {
		return now, nil
	}
	slices.SortFunc(records, func(a, b sagastore.Record) int { // several processes store them
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	if _, err := store.Ingest(ctx, sagastore.Poll{Reader: sagastore.Reader{Name: dbidentity.Ends, TopicIDs: ids}, Records: records}); err != nil {
		return nil, err
	}
	if err := admin.CommitAllOffsets(ctx, dbidentity.Ends, commit); err != nil {
		return nil, fmt.Errorf("commit the ends of the topics: %w", err)
	}
	return now, nil
}
