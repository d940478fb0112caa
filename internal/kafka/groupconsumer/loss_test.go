package groupconsumer_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/test/testkit"
)

func (b *fixture) SkipExpired(_ context.Context, _ topics.TopicPartition, start topics.Position) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.losses = append(b.losses, fmt.Sprintf("skip to %d after %d records", start.Next, len(b.handled)))
	if len(b.losses) == 1 {
		return errors.New("the first attempt fails")
	}
	return nil
}

func (b *fixture) Invalidate(_ context.Context, p topics.TopicPartition, stored topics.Position) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.losses = append(b.losses, fmt.Sprintf("invalid %d", stored.Next))
	stored.Invalid = true
	b.stored[p] = stored
	return nil
}

func (b *fixture) storedLosses() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.losses)
}

// deleteBefore deletes the records of partition 0 before an offset, as retention does.
func (b *fixture) deleteBefore(offset int64) {
	b.t.Helper()
	var to kadm.Offsets
	to.Add(kadm.Offset{Topic: topic, Partition: 0, At: offset})
	deleted, err := b.admin.DeleteRecords(b.t.Context(), to)
	require.NoError(b.t, err)
	require.NoError(b.t, deleted.Error())
}

func TestConsumer_StoresExpiredRecordsBeforeStarting(t *testing.T) {
	t.Parallel()
	b := setup(t, 1)
	b.produce(0, 2)
	b.read(2)
	b.produce(0, 4)
	b.deleteBefore(5)
	b.read(3)
	require.Equal(t, []int64{5}, b.offsets(0, 2))
	require.Equal(t, []string{"skip to 5 after 2 records", "skip to 5 after 2 records"}, b.storedLosses(), "the failed attempt is repeated")
}

func TestConsumer_StoresRecordsThatExpireWhileItReads(t *testing.T) {
	t.Parallel()
	b := setup(t, 1)
	b.produce(0, 10)
	blocked := make(chan struct{})
	resume := make(chan struct{})
	run := b.start(func(c *groupconsumer.Config) {
		c.Kafka.Options = append(c.Kafka.Options, kgo.FetchMaxPartitionBytes(1)) // one record per fetch
		c.Ready = func(ctx context.Context, _ bool) error {
			if b.count() == 1 {
				close(blocked)
				<-resume
			}
			return ctx.Err()
		}
	})
	testkit.Receive(t, blocked, "the first record")
	b.deleteBefore(8)
	close(resume)
	b.awaitOffsets(1, 10)
	run.end()
	want := fmt.Sprintf("skip to 8 after %d records", b.count()-2) // the client may have fetched the second record
	require.Equal(t, []string{want, want}, b.storedLosses())
}

func TestConsumer_DeletingStoredRecordsIsNoLoss(t *testing.T) {
	t.Parallel()
	b := setup(t, 1)
	b.produce(0, 3)
	run := b.start()
	b.awaitCount(3)
	b.deleteBefore(3)
	b.produce(0, 1)
	b.awaitCount(4)
	run.end()
	b.commit(0, 0) // the group offset is now before the start
	b.produce(0, 1)
	b.start()
	b.awaitOffsets(1, 5)
	require.Empty(t, b.storedLosses())
}
