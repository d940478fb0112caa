package recovery

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/saga/sagastore"
)

// Rewind resets stored offsets to the end offsets if the embedded broker has fewer records than
// were consumed.
//
// After a power failure the broker may have lost its last records. The relay resends them, never at
// a lower offset than before; see kafkaserver.BrokerConfig.Resent. The broker also restarts a topic
// at offset 0 if all of its records have expired by startup.
func Rewind(ctx context.Context, env process.Env, sync bool) error {
	client, err := env.Kafka.NewClient()
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	ends, err := endOffsets(ctx, admin)
	if err != nil {
		return fmt.Errorf("list end offsets: %w", err)
	}
	if err := rewindGroups(ctx, admin, ends); err != nil {
		return fmt.Errorf("reset consumer group offsets: %w", err)
	}
	conn, err := pgsession.Connect(ctx, env.DSN, "ebb-rewind")
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	n, err := sagastore.Rewind(ctx, conn, ends, sync)
	if n > 0 {
		env.Logger.Warn("reset consumer offsets: the embedded broker's records expired or were lost in a power failure", "partitions", n)
	}
	return err
}

func endOffsets(ctx context.Context, admin *kadm.Client) (map[sagastore.TopicPartition]sagastore.StoredOffset, error) {
	topics, err := admin.ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	listed, err := admin.ListEndOffsets(ctx, topics.Names()...)
	if err != nil {
		return nil, err
	}
	out := map[sagastore.TopicPartition]sagastore.StoredOffset{}
	listed.Each(func(o kadm.ListedOffset) {
		if o.Err == nil {
			out[sagastore.TopicPartition{Topic: o.Topic, Partition: o.Partition}] = sagastore.StoredOffset{
				TopicID: topics[o.Topic].ID, Next: o.Offset,
			}
		}
	})
	return out, nil
}

// rewindGroups resets the consumer groups' committed offsets in the same way. A committed offset
// beyond the stored one would otherwise look like a database restore; see package dbidentity.
func rewindGroups(ctx context.Context, admin *kadm.Client, ends map[sagastore.TopicPartition]sagastore.StoredOffset) error {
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
			if end, ok := ends[sagastore.TopicPartition{Topic: o.Topic, Partition: o.Partition}]; ok && o.At > end.Next {
				rewound.AddOffset(o.Topic, o.Partition, end.Next, -1)
			}
		})
		if len(rewound) > 0 {
			problems = append(problems, admin.CommitAllOffsets(ctx, group, rewound))
		}
	}
	return errors.Join(problems...)
}
