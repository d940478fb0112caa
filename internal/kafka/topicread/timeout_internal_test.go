package topicread

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/test/testkit"
)

// A broker timeout must be an error, because a partial result would look complete.
func TestDrain_FailsOnTimeout(t *testing.T) {
	t.Parallel()
	const topic = "events"
	c, err := kgo.NewClient(kgo.SeedBrokers(testkit.Kafka(t, map[string]int32{topic: 1})...), kgo.DefaultProduceTopic(topic))
	require.NoError(t, err)
	defer c.Close()
	require.NoError(t, c.ProduceSync(testkit.Context(t), kgo.StringRecord("x")).FirstErr())
	c.AddConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}})
	ends := map[string]map[int32]int64{topic: {0: 7}}
	err = drain(testkit.Context(t), c, ends, 100*time.Millisecond, func(*kgo.Record) {})
	require.ErrorContains(t, err, "topics not fully read: events")
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	require.ErrorIs(t, drain(ctx, c, ends, time.Hour, func(*kgo.Record) {}), context.DeadlineExceeded)
}
