package recovery

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Rewind resets stored offsets to the end offsets if the embedded broker has fewer records than
// were consumed.
//
// After a power failure the broker may have lost its last records. The relay resends them, never at
// a lower offset than before; see kafkaserver.BrokerConfig.Republishable. The broker also restarts a topic
// at offset 0 if all of its records have expired by startup.
func Rewind(ctx context.Context, env process.Env, sync bool) error {
	client, err := env.Kafka.NewClient()
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	listed, err := admin.ListTopics(ctx)
	if err != nil {
		return fmt.Errorf("list topics: %w", err)
	}
	observed, err := topics.Observe(ctx, client, listed.Names()...)
	if err != nil {
		return err
	}
	if err := rewindGroups(ctx, admin, observed); err != nil {
		return fmt.Errorf("reset consumer group offsets: %w", err)
	}
	conn, err := pgsession.Connect(ctx, env.DSN, "ebb-rewind")
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	n, err := sagastore.Rewind(ctx, conn, observed, sync)
	if n > 0 {
		env.Logger.Warn("reset consumer offsets: the embedded broker's records expired or were lost in a power failure", "partitions", n)
	}
	return err
}

// rewindGroups resets the consumer groups' committed offsets in the same way. A committed offset
// beyond the stored one would otherwise look like a database restore; see package dbidentity.
func rewindGroups(ctx context.Context, admin *kadm.Client, observed topics.Observation) error {
	groups, err := admin.ListGroups(ctx)
	if err != nil {
		return err
	}
	var problems []error
	for _, group := range groups.Groups() {
		committed, err := admin.FetchOffsets(ctx, group)
		if err != nil {
			problems = append(problems, err)
			continue
		}
		rewound := kadm.Offsets{}
		committed.Each(func(o kadm.OffsetResponse) {
			topic := observed[o.Topic]
			if topics.Assess(topics.Position{TopicID: topic.ID, Next: o.At}, topic, o.Partition) == topics.Truncated {
				rewound.AddOffset(o.Topic, o.Partition, topic.Partitions[o.Partition].End, -1)
			}
		})
		if len(rewound) > 0 {
			problems = append(problems, admin.CommitAllOffsets(ctx, group, rewound))
		}
	}
	return errors.Join(problems...)
}
