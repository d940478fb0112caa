package faults

import (
	"fmt"
	"os"
	"slices"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/ebbline/ebb/test/testkit"
)

// endOffsets returns the end offsets of those topics that exist.
func (in *installation) endOffsets(topics ...string) kadm.Offsets {
	listed, err := in.kafka.ListEndOffsets(testkit.Context(in.t), topics...)
	require.NoError(in.t, err)
	ends := kadm.Offsets{}
	listed.Each(func(o kadm.ListedOffset) {
		if o.Err == nil {
			ends.Add(kadm.Offset{Topic: o.Topic, Partition: o.Partition, At: o.Offset})
		}
	})
	return ends
}

func (in *installation) countRecords(topics ...string) (n int) {
	in.endOffsets(topics...).Each(func(o kadm.Offset) { n += int(o.At) })
	return n
}

// unpublished objects while the source's topic has fewer records than the service has written events.
func (in *installation) unpublished() string {
	if n := in.countRecords(in.source.topics...); n < len(in.hotel.events) {
		return fmt.Sprintf("%d of %d events are in Kafka", n, len(in.hotel.events))
	}
	return ""
}

func (in *installation) deleteRecords(before kadm.Offsets) {
	in.record("Kafka deletes the records before %v", before.Sorted())
	_, err := in.kafka.DeleteRecords(testkit.Context(in.t), before)
	require.NoError(in.t, err)
}

// withUnreadRecords stops a stream's readers, and damages its topics once they hold new records.
func withUnreadRecords(in *installation, s *stream, damage func()) (end func()) {
	release := in.stopServices(s.readers...)
	requests := in.countRecords(testkit.TopicCompensation)
	return func() {
		in.reach("published bookings", in.unpublished)
		if s == in.own {
			in.reach("calls for the bookings", in.uncalled)
			in.reach("a compensation request", func() string {
				if in.countRecords(testkit.TopicCompensation) == requests {
					return "none was published"
				}
				return ""
			})
		}
		damage()
		release()
	}
}

func deleteUnreadRecords(in *installation, s *stream) func() {
	return withUnreadRecords(in, s, func() { in.deleteRecords(in.endOffsets(s.topics...)) })
}

// deleteHalfReadRecords deletes records that the payment destination has read, but no other group.
func deleteHalfReadRecords(in *installation) func() {
	return withHalfReadRecords(in, func([]*event) {})
}

// deleteHalfReadEvents also prunes their rows, so that only Ebb has the events.
func deleteHalfReadEvents(in *installation) func() { return withHalfReadRecords(in, in.hotel.prune) }

func withHalfReadRecords(in *installation, damage func([]*event)) (end func()) {
	earlier := len(in.hotel.events)
	return withUnreadRecords(in, in.source, func() {
		payments := in.ebb.StartCommand("run", consumer, "--destination", "payment")
		events := in.hotel.events[earlier:]
		in.reach("charges for the bookings", func() string {
			ledger := in.api.ledger()
			if slices.ContainsFunc(events, func(e *event) bool { return ledger[e.booking.reference].charges == 0 }) {
				return "some are missing"
			}
			return ""
		})
		payments.Kill()
		in.deleteRecords(in.endOffsets(in.source.topics...))
		damage(in.hotel.events)
	})
}

func (in *installation) deleteTopics(topics ...string) {
	_, err := in.kafka.DeleteTopics(testkit.Context(in.t), topics...)
	require.NoError(in.t, err)
}

func (in *installation) alterTopic(topic, name, value string) {
	_, err := in.kafka.AlterTopicConfigs(testkit.Context(in.t), []kadm.AlterConfig{{Name: name, Value: &value}}, topic)
	require.NoError(in.t, err)
}

func deleteTopics(in *installation, s *stream) func() {
	in.deleteTopics(s.topics...)
	return nil
}

func recreateTopics(in *installation, s *stream) func() {
	return withUnreadRecords(in, s, func() {
		in.deleteTopics(s.topics...)
		_, err := in.kafka.CreateTopics(testkit.Context(in.t), partitions, 1, nil, s.topics...)
		require.NoError(in.t, err)
	})
}

// loseKafka replaces the broker with an empty one.
func loseKafka(in *installation) func() {
	return func() { in.replaceBroker(in.t.TempDir()) }
}

// rewindKafka makes the broker lose its latest records, as after an unclean leader election. New
// records then reuse their offsets.
func rewindKafka(in *installation) func() {
	backup := in.t.TempDir()
	require.NoError(in.t, in.broker.Close())
	require.NoError(in.t, os.CopyFS(backup, os.DirFS(in.brokerDir)))
	in.replaceBroker(in.brokerDir)
	return withUnreadRecords(in, in.own, func() { in.replaceBroker(backup) })
}

// skipUnreadRecords moves the consumer groups to the end, as kafka-consumer-groups --to-latest does.
func skipUnreadRecords(in *installation) func() {
	return withUnreadRecords(in, in.source, func() {
		groups, err := in.kafka.ListGroups(testkit.Context(in.t))
		require.NoError(in.t, err)
		for _, group := range groups.Groups() {
			committed, err := in.kafka.FetchOffsets(testkit.Context(in.t), group)
			require.NoError(in.t, err)
			if topics := committed.Partitions().Topics(); len(topics) > 0 {
				_, err = in.kafka.CommitOffsets(testkit.Context(in.t), group, in.endOffsets(topics...))
				require.NoError(in.t, err)
			}
		}
	})
}

func addPartitions(in *installation) func() {
	_, err := in.kafka.CreatePartitions(testkit.Context(in.t), 1, slices.Concat(in.source.topics, in.own.topics)...)
	require.NoError(in.t, err)
	return nil
}

func loseDatabaseAndKafka(in *installation) func() {
	backup := in.own.cluster.BaseBackup()
	return in.afterDelivery(func() {
		release := in.stopServices(allServices...)
		in.own.cluster.Restore(backup)
		in.replaceBroker(in.t.TempDir())
		release()
	})
}

// expireReadRecords deletes what every consumer group has read, as Kafka's retention does.
func expireReadRecords(in *installation) func() {
	return func() {
		if !in.reach("delivered bookings", in.wrongAccounts) {
			return
		}
		ends := in.endOffsets(slices.Concat(in.source.topics, in.own.topics)...)
		if in.reach("committed offsets", func() string { return in.groupBefore(ends) }) {
			in.deleteRecords(ends)
		}
	}
}

// groupBefore names a consumer group that has not reached the offsets in one of its topics.
func (in *installation) groupBefore(offsets kadm.Offsets) string {
	lags, err := in.kafka.Lag(testkit.Context(in.t))
	require.NoError(in.t, err)
	for _, group := range lags.Sorted() {
		for _, lag := range group.Lag.Sorted() {
			want, listed := offsets.Lookup(lag.Topic, lag.Partition)
			if listed && max(lag.Commit.At, 0) < want.At {
				return fmt.Sprintf("%s is at offset %d of %s, before %d", group.Group, lag.Commit.At, lag.Topic, want.At)
			}
		}
	}
	return ""
}

func freezeKafka(in *installation) func() {
	in.kafkaProxy.FreezeOpen()
	return nil
}

// freezeRegistry also restarts the services that would otherwise rely on cached schemas.
func freezeRegistry(in *installation) func() {
	release := in.stopServices(consumer, compensator)
	in.registryProxy.Freeze()
	release()
	return func() {
		in.waitAtMost(restartDelay, func() bool { return in.wrongAccounts() == "" })
		in.registryProxy.Thaw()
	}
}
