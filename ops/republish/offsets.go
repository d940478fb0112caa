package republish

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/ebbline/ebb/kafka/groupconsumer"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// resetOffsets deletes the consumer offsets of lost topics, so that they are read from the start.
// It deletes them from Kafka first, because an offset that exists only in Kafka would look like a
// database restore.
func resetOffsets(ctx context.Context, cfg Config, include func(topic string) bool) error {
	client, err := cfg.Kafka.NewClient()
	if err != nil {
		return fmt.Errorf("create Kafka client: %w", err)
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	listed, err := admin.ListTopics(ctx)
	if err != nil {
		return fmt.Errorf("list topics: %w", err)
	}
	type offset struct {
		Reader, Topic string
		ID            [16]byte
		Partition     int32
		Next          int64
		Invalid       bool
	}
	// CollectRows returns the error
	rows, _ := cfg.Pool.Query(ctx, "SELECT consumer_group, topic, topic_id, partition, next_offset, invalid FROM ebb.offsets")
	stored, err := pgx.CollectRows(rows, pgx.RowToStructByPos[offset])
	if err != nil {
		return fmt.Errorf("read stored offsets: %w", err)
	}
	stored = slices.DeleteFunc(stored, func(o offset) bool { return !include(o.Topic) })
	if len(stored) == 0 {
		return nil
	}
	var read, lost, groups []string
	for _, o := range stored {
		read = append(read, o.Topic)
	}
	slices.Sort(read)
	ends, err := topics.Offsets(ctx, admin.ListEndOffsets, slices.Compact(read)...)
	if err != nil {
		return err
	}
	for _, o := range stored {
		if end, _ := ends.Lookup(o.Topic, o.Partition); listed[o.Topic].ID != o.ID || o.Next > end.Offset || o.Invalid {
			lost = append(lost, o.Topic)
			groups = append(groups, o.Reader)
		}
	}
	if len(lost) == 0 {
		return nil
	}
	// A stopped group cannot tell a truncated topic that has grown again from an intact one, so it starts
	// over too. A running group would have noticed.
	var others []string
	for _, o := range stored {
		if slices.Contains(lost, o.Topic) && !slices.Contains(groups, o.Reader) {
			others = append(others, o.Reader)
		}
	}
	slices.Sort(others)
	stopped, err := groupconsumer.Empty(ctx, admin, slices.Compact(others)...)
	if err != nil {
		return err
	}
	groups = append(groups, stopped...)
	if slices.Contains(lost, cfg.Namespace.Topic(schemas.AggregateSaga)) {
		groups = append(groups, cfg.Namespace.TracesGroup())
	}
	slices.Sort(groups)
	groups = slices.Compact(groups)
	if err := groupconsumer.Delete(ctx, admin, groups...); err != nil {
		return fmt.Errorf("%w; stop its consumers and repeat the command", err)
	}
	return sagastore.DeleteOffsets(ctx, cfg.Pool, groups, lost)
}
