package groupconsumer_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/internal/kafka/topics"
)

// gauge tracks the peak of a number of records. As a hook, it counts those that clients buffer.
type gauge struct {
	mu        sync.Mutex
	now, peak int
}

func (g *gauge) add(n int) (peak int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.now += n
	g.peak = max(g.peak, g.now)
	return g.peak
}

func (g *gauge) OnFetchRecordBuffered(*kgo.Record)         { g.add(1) }
func (g *gauge) OnFetchRecordUnbuffered(*kgo.Record, bool) { g.add(-1) }

// inGroup makes a consumer read the topic from the start, in its own group.
func inGroup(name string, budget *groupconsumer.Budget) func(*groupconsumer.Config) {
	return func(c *groupconsumer.Config) {
		c.Group = name
		c.Budget = budget
		c.Offsets = func(context.Context) (map[topics.TopicPartition]topics.Position, error) { return nil, nil }
	}
}

// The records compress so well that a single fetch of the minimum size could hold dozens.
func TestBudget_LimitsRecordsOfAllConsumers(t *testing.T) {
	t.Parallel()
	const groups, partitions, each, size = 3, 4, 25, 20 << 10
	const maxBuffered, maxHandled = 6, 3
	b := setup(t, partitions)
	for i := range int32(partitions * each) {
		r := &kgo.Record{Topic: topic, Partition: i % partitions, Value: make([]byte, size)}
		require.NoError(t, b.client.ProduceSync(t.Context(), r).FirstErr())
	}
	budget := groupconsumer.NewBudget(maxBuffered*size, maxHandled*(size+1000))
	var buffered, handled gauge
	read := make([]*fixture, groups)
	for i := range read {
		read[i] = &fixture{stored: map[topics.TopicPartition]topics.Position{}, t: t}
		b.start(inGroup(fmt.Sprint("ebb.g", i), budget), func(c *groupconsumer.Config) {
			c.Kafka.Options = append(c.Kafka.Options, kgo.WithHooks(&buffered))
			c.Handle = func(ctx context.Context, ids map[string][16]byte, records []*kgo.Record) error {
				handled.add(len(records))
				defer handled.add(-len(records))
				return read[i].handle(ctx, ids, records)
			}
		})
	}
	for _, r := range read {
		r.awaitCount(partitions * each)
		for p := range int32(partitions) {
			require.Equal(t, upTo(0, each), r.offsets(p, 0))
		}
	}
	require.LessOrEqual(t, handled.add(0), maxHandled)
	// A consumer that starts first has a larger share, and each may exceed its share by a batch.
	require.LessOrEqual(t, buffered.add(0), 6*maxBuffered)
	require.NotContains(t, b.logs.String(), "fetch failed")
}

func TestBudget_FailingConsumerDoesNotBlockOthers(t *testing.T) {
	t.Parallel()
	b := setup(t, 1)
	b.produce(0, 3)
	budget := groupconsumer.NewBudget(1, 1) // smaller than any record
	var failures gauge
	b.start(inGroup("ebb.failing", budget), func(c *groupconsumer.Config) {
		c.Handle = func(context.Context, map[string][16]byte, []*kgo.Record) error {
			failures.add(1)
			return errors.New("cannot be stored")
		}
	})
	b.until(func() (bool, string) { return failures.add(0) > 0, "no failure yet" })
	b.read(3, inGroup(group, budget))
	require.Equal(t, upTo(0, 3), b.offsets(0, 0))
	require.NotContains(t, b.logs.String(), "left consumer group")
}

func TestConsumer_CommitsWithoutAutoCommit(t *testing.T) {
	t.Parallel()
	b := setup(t, 1)
	b.produce(0, 3)
	b.start(func(c *groupconsumer.Config) {
		c.Kafka.Options = append(c.Kafka.Options, kgo.AutoCommitInterval(time.Hour))
	})
	b.until(func() (bool, string) { return b.committed(0) == 3, "not committed" })
}
