package republish

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/store/sagastore"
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
	stored, err := sagastore.AllOffsets(ctx, cfg.Pool)
	if err != nil {
		return err
	}
	readers := map[string][]string{} // the groups that have read each included topic
	for group, positions := range stored {
		for p := range positions {
			if include(p.Topic) {
				readers[p.Topic] = append(readers[p.Topic], group)
			}
		}
	}
	observed, err := topics.Observe(ctx, client, slices.Collect(maps.Keys(readers))...)
	if err != nil {
		return err
	}
	var lost, groups []string
	for group, positions := range stored {
		for p, at := range positions {
			if include(p.Topic) && !topics.Assess(at, observed[p.Topic], p.Partition).Resumable() {
				lost = append(lost, p.Topic)
				groups = append(groups, group)
			}
		}
	}
	if len(lost) == 0 {
		return nil
	}
	// A stopped group cannot tell a truncated topic that has grown again from an intact one, so it starts
	// over too. A running group would have noticed.
	var others []string
	for _, topic := range lost {
		others = append(others, readers[topic]...)
	}
	others = slices.DeleteFunc(others, func(group string) bool { return slices.Contains(groups, group) })
	slices.Sort(others)
	admin := kadm.NewClient(client)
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
