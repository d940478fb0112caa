package groupconsumer_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/internal/kafka/topics"
)

// A member that can reach Kafka but cannot store records releases its partitions, and rejoins once
// it recovers (G9).
func TestConsumer_LeavesGroupAfterFailureTimeout(t *testing.T) {
	t.Parallel()
	b := setup(t, 4)
	var cut atomic.Bool
	gone := errors.New("connection refused")
	b.start(func(c *groupconsumer.Config) {
		take := c.Handle
		offsets := c.Offsets
		c.FailureTimeout = 300 * time.Millisecond
		c.Handle = func(ctx context.Context, ids map[string][16]byte, records []*kgo.Record) error {
			if cut.Load() {
				return gone
			}
			return take(ctx, ids, records)
		}
		c.Offsets = func(ctx context.Context) (map[topics.TopicPartition]topics.Position, error) {
			if cut.Load() {
				return nil, gone
			}
			return offsets(ctx)
		}
	})
	b.start()
	members := func(n int) {
		t.Helper()
		b.until(func() (bool, string) { got := b.members(); return got == n, fmt.Sprintf("%d of %d members", got, n) })
	}
	members(2)
	b.until(func() (bool, string) { // both members have partitions and are consuming
		for p := range int32(4) {
			b.produce(p, 1)
		}
		return b.count() >= 8, fmt.Sprint(b.count())
	})
	cut.Store(true)
	mark := b.count()
	for p := range int32(4) {
		b.produce(p, 5)
	}
	members(1)
	b.awaitCount(mark + 20)
	cut.Store(false)
	members(2)
	for p := range int32(4) {
		got := b.offsets(p, 0)
		require.Equal(t, upTo(0, int64(len(got))), got, "partition %d", p)
	}
}
