package worker_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ebbline/ebb/internal/store/sagastore"

	"github.com/ebbline/ebb/test/testkit"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Calls that outlast the Kafka session timeout must not affect the group. The consumer keeps
// consuming under the same member ID.
func TestConsumer_StaysInGroupDuringLongCalls(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t)
	const stuck, orders = 5, 60
	b.fakeEndpoint.on(func(ctx context.Context, c sagastore.Claimed, _ int) sagastore.AttemptResult {
		if len(c.Aggregate.ID) == 1 && c.Aggregate.ID <= fmt.Sprint(stuck) {
			_ = b.fakeEndpoint.block(ctx)
		}
		return b.fakeEndpoint.succeed(c)
	})
	session := 6 * time.Second // the minimum that brokers accept by default
	run := b.start(func(c *settings) {
		c.Concurrency = 8
		c.Kafka.Options = append(c.Kafka.Options, kgo.SessionTimeout(session), kgo.RebalanceTimeout(session), kgo.HeartbeatInterval(session/30))
	})
	b.createOrders(1, stuck)
	b.until(func() (bool, string) { n, _ := b.fakeEndpoint.inFlight(); return n == stuck, fmt.Sprintf("%d out", n) })
	out := time.Now()
	members := b.members()
	require.Len(t, members, 1)
	next := int64(stuck + 1)
	b.until(func() (bool, string) {
		if next <= orders {
			b.createOrders(next, next)
			next++
		}
		return next > orders && b.fakeEndpoint.done() == orders-stuck && time.Since(out) > session+session/2, fmt.Sprintf("%d done",
			b.fakeEndpoint.done())
	})
	require.Equal(t, members, b.members(), "the member never left")
	b.fakeEndpoint.unblock()
	b.awaitCompleted(orders)
	run.end()
	require.Equal(t, orders, b.fakeEndpoint.count(), "each order is charged in one call")
}

// members returns the group's member IDs.
func (b *fixture) members() []string {
	b.t.Helper()
	groups, err := b.kafka.Admin.DescribeGroups(context.Background(), group)
	require.NoError(b.t, err)
	var out []string
	for _, m := range groups[group].Members {
		out = append(out, m.MemberID)
	}
	slices.Sort(out)
	return out
}
