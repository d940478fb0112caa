package kafkaserver_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/test/testkit"
)

// A client that dies while waiting for its join response is assigned partitions, which must then be
// revoked.
func TestReaper_EvictsMemberKilledDuringJoin(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	addr := startBroker(t, t.TempDir()).Addr()
	ensure(t, addr, topics.Spec{Name: "two", Partitions: 2, ReplicationFactor: 1})
	alive := newKafka(t, addr, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("two"), kgo.Balancers(kgo.RoundRobinBalancer()),
		kgo.SessionTimeout(6*time.Second), kgo.HeartbeatInterval(100*time.Millisecond),
		kgo.RebalanceTimeout(time.Minute), kgo.BlockRebalanceOnPoll())
	t.Cleanup(alive.CloseAllowingRebalance)
	producer := newKafka(t, addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	send := func(value string) {
		for p := range int32(2) {
			require.NoError(t, producer.ProduceSync(testkit.Context(t), &kgo.Record{Topic: "two", Partition: p, Value: []byte(value)}).FirstErr())
		}
	}
	read := func(value string) {
		seen := map[int32]bool{}
		for ctx := testkit.Context(t); len(seen) < 2; {
			alive.PollFetches(ctx).EachRecord(func(r *kgo.Record) { seen[r.Partition] = seen[r.Partition] || string(r.Value) == value })
			require.NoError(t, ctx.Err(), "read %s, want %v", value, seen)
			if len(seen) < 2 {
				alive.AllowRebalance()
			}
		}
	}
	send("before")
	read("before")
	const dying = 4 // the broker may detect some of them itself
	for n := range dying {
		joinAndDie(t, addr, n+2) // the live member cannot rejoin until AllowRebalance
	}
	alive.AllowRebalance()
	awaitGroup(t, addr, dying+1, "Stable")
	send("after")
	read("after")
}

// A member that is waiting for a sync response when the leader dies stays in the group and is told
// to rejoin.
func TestReaper_KeepsFollowerOfDeadLeader(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	ctx := testkit.Context(t)
	addr := startBroker(t, t.TempDir()).Addr()
	leader := newKafka(t, addr)
	follower := newKafka(t, addr)
	first := joinRequest(t, leader, 15*time.Second, time.Minute)
	_, err := first.RequestWith(ctx, leader)
	require.NoError(t, err)
	second := joinRequest(t, follower, 10*time.Second, time.Minute)
	joined := make(chan *kmsg.JoinGroupResponse, 1)
	go func() {
		resp, _ := second.RequestWith(ctx, follower)
		joined <- resp
	}()
	awaitGroup(t, addr, 2, "PreparingRebalance")
	_, err = first.RequestWith(ctx, leader)
	require.NoError(t, err)
	resp := testkit.Receive(t, joined, "the response to the follower's join")
	require.NotNil(t, resp)
	require.Equal(t, first.MemberID, resp.LeaderID)
	leader.Close()

	sync := kmsg.NewPtrSyncGroupRequest()
	sync.Group = second.Group
	sync.MemberID = second.MemberID
	sync.Generation = resp.Generation
	notified, err := sync.RequestWith(ctx, follower)
	require.NoError(t, err)
	require.Equal(t, kerr.RebalanceInProgress.Code, notified.ErrorCode)
}

// joinAndDie sends a join request, waits for the group to reach the given size, and disconnects
// before the response.
func joinAndDie(t *testing.T, addr string, members int) {
	t.Helper()
	dying, err := kgo.NewClient(kgo.SeedBrokers(addr))
	require.NoError(t, err)
	join := joinRequest(t, dying, 6*time.Second, time.Second)
	waiting, gone := context.WithCancel(testkit.Context(t))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = join.RequestWith(waiting, dying)
	}()
	awaitGroup(t, addr, members, "PreparingRebalance")
	gone()
	testkit.Receive(t, ended, "the join to finish")
	dying.Close()
}

// joinRequest obtains a member ID and returns a join request that uses it.
func joinRequest(t *testing.T, client *kgo.Client, session, rebalance time.Duration) *kmsg.JoinGroupRequest {
	t.Helper()
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group = "g"
	join.ProtocolType = "consumer"
	join.SessionTimeoutMillis = int32(session.Milliseconds())
	join.RebalanceTimeoutMillis = int32(rebalance.Milliseconds())
	metadata := kmsg.NewConsumerMemberMetadata()
	metadata.Topics = []string{"two"}
	protocol := kmsg.NewJoinGroupRequestProtocol()
	protocol.Name = "roundrobin"
	protocol.Metadata = metadata.AppendTo(nil)
	join.Protocols = append(join.Protocols, protocol)
	resp, err := join.RequestWith(testkit.Context(t), client)
	require.NoError(t, err)
	require.NotEmpty(t, resp.MemberID)
	join.MemberID = resp.MemberID
	return join
}

// awaitGroup waits until the group has n members and the given state.
func awaitGroup(t *testing.T, addr string, n int, state string) {
	t.Helper()
	client := newKafka(t, addr)
	for ctx := testkit.Context(t); ; {
		req := kmsg.NewPtrDescribeGroupsRequest()
		req.Groups = []string{"g"}
		resp, err := req.RequestWith(ctx, client)
		require.NoError(t, err)
		if len(resp.Groups) == 1 && len(resp.Groups[0].Members) == n && resp.Groups[0].State == state {
			return
		}
	}
}
