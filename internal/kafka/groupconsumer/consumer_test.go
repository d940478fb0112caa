package groupconsumer_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/test/testkit"
)

func TestNew_ValidatesWithoutConnecting(t *testing.T) {
	t.Parallel()
	_, err := groupconsumer.New(groupconsumer.Config{})
	for _, field := range []string{"Brokers", "Group", "Topics", "Offsets", "Handle"} {
		require.ErrorContains(t, err, field)
	}
	cfg := (&fixture{brokers: []string{"127.0.0.1:1"}, logs: &testkit.Log{}}).config()
	_, err = groupconsumer.New(cfg) // the leak check would catch a client created here
	require.NoError(t, err)
	cfg.Kafka.Options = []kgo.Opt{kgo.SessionTimeout(-time.Second)}
	_, err = groupconsumer.New(cfg)
	require.ErrorContains(t, err, group)
}

// G2: the group's offset is committed only after the records are stored.
func TestG02_CommitsOffsetAfterStore(t *testing.T) {
	t.Parallel()
	b := setup(t, 1)
	b.produce(0, 5)
	var open atomic.Bool
	b.fail = func(int) error {
		if open.Load() {
			return nil
		}
		return errors.New("the database is unavailable")
	}
	run := b.start(func(c *groupconsumer.Config) {
		c.Kafka.Options = append(c.Kafka.Options, kgo.AutoCommitInterval(100*time.Millisecond))
	})
	b.awaitAttempts(4)
	require.Equal(t, int64(-1), b.committed(0))

	run.end() // shutdown must not commit unstored records either
	require.Equal(t, int64(-1), b.committed(0))
	require.Zero(t, b.count())

	open.Store(true)
	b.read(5)
	require.Equal(t, int64(5), b.committed(0))
	require.Equal(t, upTo(0, 5), b.offsets(0, 0))
}

func (b *fixture) awaitAttempts(n int) {
	b.t.Helper()
	testkit.Eventually(b.t, func() (bool, string) {
		b.mu.Lock()
		defer b.mu.Unlock()
		return b.attempts >= n, fmt.Sprintf("%d tries", b.attempts)
	})
}

// The stored offset determines where consumption resumes. Changing the group offset may redeliver
// records but never skips any (G2, G11).
func TestG11_ChangedGroupOffsetSkipsNoRecords(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		move func(b *fixture)
		from int64
	}{
		"untouched": {func(*fixture) {}, 10},
		"reset":     {func(b *fixture) { b.commit(0, 0) }, 0},
		"behind":    {func(b *fixture) { b.commit(0, 7) }, 7},
		"ahead":     {func(b *fixture) { b.commit(0, 12) }, 10},
		"beyond":    {func(b *fixture) { b.commit(0, 1000) }, 10},
		"deleted": {func(b *fixture) {
			got, err := b.admin.DeleteGroups(b.t.Context(), group)
			require.NoError(b.t, err)
			require.NoError(b.t, got.Error())
		}, 10},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, 1)
			b.produce(0, 10)
			b.read(10)
			tc.move(b)
			b.produce(0, 3)
			b.read(10 + int(13-tc.from))
			require.Equal(t, upTo(tc.from, 13), b.offsets(0, 10))
			require.Equal(t, int64(13), b.committed(0))
		})
	}
}

func TestConsumer_MistypedGroupRereadsTopic(t *testing.T) {
	t.Parallel()
	b := setup(t, 1)
	b.produce(0, 4)
	b.read(4)
	run := b.start(func(c *groupconsumer.Config) {
		c.Group = "ebb.tset"
		c.Offsets = func(context.Context) (map[topics.TopicPartition]topics.Position, error) { return nil, nil }
	})
	b.awaitCount(8)
	run.end()
	require.Equal(t, upTo(0, 4), b.offsets(0, 4))
}

func TestConsumer_StartsAtSinceWithoutOffset(t *testing.T) {
	t.Parallel()
	b := setup(t, 2)
	since := time.Now()
	for _, r := range []*kgo.Record{
		{Partition: 0, Timestamp: since.Add(-time.Hour)},
		{Partition: 0, Timestamp: since.Add(-time.Hour)},
		{Partition: 0, Timestamp: since},
		{Partition: 1, Timestamp: since},
	} {
		r.Topic = topic
		require.NoError(t, b.client.ProduceSync(t.Context(), r).FirstErr())
	}
	run := b.start(func(c *groupconsumer.Config) {
		c.Since = func(context.Context) (time.Time, error) { return since, nil }
	})
	b.awaitCount(2)
	run.end()
	require.Equal(t, upTo(2, 3), b.offsets(0, 0))
	require.Equal(t, upTo(0, 1), b.offsets(1, 0))
}

// A record produced while the consumer is resolving its start offset must be consumed. The old
// timestamp makes the broker return an end offset past the record, as it would for a record
// produced between the timestamp lookup and the end offset listing.
func TestConsumer_RecordProducedDuringOffsetLookup(t *testing.T) {
	t.Parallel()
	b := setup(t, 1)
	since := time.Now()
	var once sync.Once
	run := b.start(func(c *groupconsumer.Config) {
		c.Since = func(ctx context.Context) (_ time.Time, err error) {
			once.Do(func() {
				err = b.client.ProduceSync(ctx, &kgo.Record{Topic: topic, Timestamp: since.Add(-time.Hour)}).FirstErr()
			})
			return since, err
		}
	})
	b.awaitCount(1)
	run.end()
	require.Equal(t, upTo(0, 1), b.offsets(0, 0))
}

func TestConsumer_RetriesLoadingOffsets(t *testing.T) {
	t.Parallel()
	b := setup(t, 1)
	b.produce(0, 2)
	var asked atomic.Int32
	run := b.start(func(c *groupconsumer.Config) {
		offsets := c.Offsets
		c.Offsets = func(ctx context.Context) (map[topics.TopicPartition]topics.Position, error) {
			if asked.Add(1) < 4 {
				return nil, errors.New("the database is unavailable")
			}
			return offsets(ctx)
		}
	})
	b.awaitCount(2)
	run.end()
	require.Equal(t, upTo(0, 2), b.offsets(0, 0))
}

// Continuing on a recreated topic would skip records or mistake them for ones already consumed
// (G2).
func TestG02_FailsOnRecreatedTopic(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	again := func(b *fixture) {
		_, err := b.admin.DeleteTopics(b.t.Context(), topic)
		require.NoError(b.t, err)
		b.client.PurgeTopicsFromClient(topic)
		created, err := b.admin.CreateTopic(b.t.Context(), 1, 1, nil, topic)
		require.NoError(b.t, err)
		require.NoError(b.t, created.Err)
		b.produce(0, 6)
	}
	t.Run("before start", func(t *testing.T) {
		t.Parallel()
		b := setup(t, 1)
		b.produce(0, 3)
		b.read(3)
		again(b)
		require.ErrorIs(t, b.start().err(), groupconsumer.ErrTopicRecreated)
		require.Equal(t, []string{"invalid 3"}, b.storedLosses())
		require.Equal(t, 3, b.count())
	})
	t.Run("while running", func(t *testing.T) {
		t.Parallel()
		b := setup(t, 1)
		b.produce(0, 3)
		run := b.start()
		b.awaitCount(3)
		again(b)
		require.ErrorIs(t, run.err(), groupconsumer.ErrTopicRecreated)
		require.Equal(t, []string{"invalid 3"}, b.storedLosses())
		require.Equal(t, 3, b.count())
	})
}

func TestG02_FailsOnOffsetBeyondEnd(t *testing.T) {
	t.Parallel()
	b := setup(t, 1)
	b.produce(0, 3)
	b.read(3)
	b.mu.Lock()
	offset := b.stored[topics.TopicPartition{Topic: topic}]
	offset.Next = 50
	b.stored[topics.TopicPartition{Topic: topic}] = offset
	b.mu.Unlock()

	err := b.start().err()
	require.ErrorIs(t, err, groupconsumer.ErrBeyondEnd)
	require.ErrorContains(t, err, "ends at 3, but the stored offset is 50")

	b.commit(0, 0) // a lower group offset must not mask the error
	require.ErrorIs(t, b.start().err(), groupconsumer.ErrBeyondEnd)

	b.produce(0, 50) // nor must new records that reuse the lost offsets
	require.ErrorIs(t, b.start().err(), groupconsumer.ErrBeyondEnd)
	require.Equal(t, 3, b.count())
}

func TestConsumer_BackpressureKeepsMembership(t *testing.T) {
	t.Parallel()
	b := setup(t, 2)
	b.produce(0, 3)
	open := make(chan struct{})
	asked := make(chan struct{}, 1)
	run := b.start(func(c *groupconsumer.Config) {
		c.Ready = func(ctx context.Context, _ bool) error {
			select {
			case asked <- struct{}{}:
			default:
			}
			select {
			case <-open:
			case <-ctx.Done():
			}
			return ctx.Err()
		}
	})
	testkit.Receive(t, asked, "the readiness check")
	testkit.Eventually(t, func() (bool, string) { return b.members() == 1, "not joined" })
	// A blocked member must not delay the rebalance when another member joins.
	other := b.start()
	testkit.Eventually(t, func() (bool, string) { return b.members() == 2, "second consumer has not joined" })
	b.produce(0, 1)
	b.produce(1, 1)
	testkit.Eventually(t, func() (bool, string) {
		n := len(b.offsets(0, 0)) + len(b.offsets(1, 0))
		return n > 0, "second consumer has read nothing"
	})
	require.Less(t, b.count(), 5)
	close(open)
	b.awaitCount(5)
	other.end()
	run.end()
	require.Equal(t, upTo(0, 4), b.offsets(0, 0))
	require.Equal(t, upTo(0, 1), b.offsets(1, 0))
}

func TestConsumer_ReportsWhenCaughtUp(t *testing.T) {
	t.Parallel()
	b := setup(t, 1)
	b.produce(0, 5)
	handled := make(chan int, 10)
	b.start(func(c *groupconsumer.Config) {
		c.MaxPoll = 2
		c.Ready = func(ctx context.Context, caughtUp bool) error {
			if caughtUp {
				handled <- b.count()
			}
			return ctx.Err()
		}
	})
	require.Equal(t, 5, testkit.Receive(t, handled, "the end of the partition"))
}

func TestConsumer_LeavesGroupOnStop(t *testing.T) {
	t.Parallel()
	b := setup(t, 1)
	b.produce(0, 1)
	run := b.start()
	b.awaitCount(1)
	require.Equal(t, 1, b.members())
	run.end()
	require.Zero(t, b.members())
	b.produce(0, 1)
	require.Equal(t, 1, b.count())
}

// G2, G11: while members join and leave, each partition's records are handled in order, and none is
// skipped.
func TestG11_RebalanceLosesNoRecords(t *testing.T) {
	t.Parallel()
	const partitions, each = 4, 60
	b := setup(t, partitions)
	small := func(c *groupconsumer.Config) { c.MaxPoll = 3 }
	runs := []*running{b.start(small)}
	for i := range each {
		for p := range int32(partitions) {
			b.produce(p, 1)
		}
		switch i % 15 {
		case 4:
			runs = append(runs, b.start(small))
		case 9:
			runs[0].end()
			runs = runs[1:]
			if len(runs) == 0 {
				runs = append(runs, b.start(small))
			}
		}
	}
	b.awaitOffsets(partitions, each)
	for _, r := range runs {
		r.end()
	}
	for p := range int32(partitions) {
		next := int64(0)
		for _, o := range b.offsets(p, 0) {
			require.LessOrEqual(t, o, next, "gap in partition %d", p)
			next = max(next, o+1)
		}
		require.Equal(t, int64(each), next)
		require.Equal(t, int64(each), b.committed(p))
	}
}

func (b *fixture) awaitOffsets(partitions int32, next int64) {
	b.t.Helper()
	testkit.Eventually(b.t, func() (bool, string) {
		b.mu.Lock()
		defer b.mu.Unlock()
		for p := range partitions {
			if at := b.stored[topics.TopicPartition{Topic: topic, Partition: p}].Next; at < next {
				return false, fmt.Sprintf("partition %d is at %d of %d", p, at, next)
			}
		}
		return true, ""
	})
}
