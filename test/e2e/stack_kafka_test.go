package e2e

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

func (s *stack) admin() *kadm.Client {
	s.t.Helper()
	_, admin := s.ebb.Kafka()
	return admin
}

// lag returns the group's total lag across its topics, in records.
func (s *stack) lag(admin *kadm.Client, group string) (int64, error) {
	topics := []string{testkit.TopicOrder}
	if group == harness.CompensatorGroup {
		topics = []string{testkit.TopicCompensation}
	}
	ends, err := admin.ListEndOffsets(testkit.Context(s.t), topics...)
	if err != nil {
		return 0, err
	}
	committed, err := admin.FetchOffsets(testkit.Context(s.t), group)
	if err != nil {
		return 0, err
	}
	var lag int64
	ends.Each(func(o kadm.ListedOffset) {
		at := int64(0)
		if c, ok := committed.Lookup(o.Topic, o.Partition); ok {
			at = max(c.At, 0)
		}
		lag += o.Offset - at
	})
	return lag, nil
}

// currentLag returns the group's current lag.
func (s *stack) currentLag(group string) int64 {
	s.t.Helper()
	lag, err := s.lag(s.admin(), group)
	require.NoError(s.t, err)
	return lag
}

// awaitCaughtUp waits until the group's committed offsets reach the end offsets.
func (s *stack) awaitCaughtUp(group string) {
	s.t.Helper()
	admin := s.admin()
	s.until(func() (bool, string) {
		lag, err := s.lag(admin, group)
		return err == nil && lag == 0, fmt.Sprintf("%s is %d behind: %v", group, lag, err)
	})
}

// duplicateRecord waits for a record of the given event type and produces the given number of
// identical copies, round-robin across partitions.
func (s *stack) duplicateRecord(topic, eventType string, times int) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	c, admin := s.ebb.Kafka(kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	is := func(r *kgo.Record) bool {
		return slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool {
			return h.Key == schemas.HeaderEventType && string(h.Value) == eventType
		})
	}
	topics, err := admin.ListTopics(ctx, topic)
	require.NoError(s.t, err)
	partitions := int32(len(topics[topic].Partitions))
	for {
		fetches := c.PollFetches(ctx)
		require.NoError(s.t, fetches.Err0())
		records := fetches.Records()
		i := slices.IndexFunc(records, is)
		if i < 0 {
			continue
		}
		for n := range times {
			r := &kgo.Record{Topic: topic, Key: records[i].Key, Value: records[i].Value, Headers: records[i].Headers}
			r.Partition = (records[i].Partition + int32(n) + 1) % partitions
			require.NoError(s.t, c.ProduceSync(ctx, r).FirstErr())
		}
		return
	}
}
