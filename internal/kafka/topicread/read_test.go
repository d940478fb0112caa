package topicread_test

import (
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

const topic = "events"

// client returns a client for a topic with two partitions.
func client(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(append(opts, kgo.SeedBrokers(testkit.Kafka(t, map[string]int32{topic: 2})...), kgo.DefaultProduceTopic(topic),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.KeepControlRecords())...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

// produceFive returns a client for a topic whose first partition has five records.
func produceFive(t *testing.T) *kgo.Client {
	t.Helper()
	c := client(t)
	for n := range 5 {
		require.NoError(t, c.ProduceSync(testkit.Context(t), &kgo.Record{Topic: topic, Value: fmt.Append(nil, n)}).FirstErr())
	}
	return c
}

// A broker that has just started reports its partitions as unknown. That must not be mistaken for
// an empty topic.
func TestAll_RetriesDuringBrokerStartup(t *testing.T) {
	t.Parallel()
	for nth := range int32(2) { // fail the end offset request, then the start offset request
		cluster := testkit.KafkaCluster(t, map[string]int32{topic: 1})
		c, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic(topic), kgo.KeepControlRecords())
		require.NoError(t, err)
		t.Cleanup(c.Close)
		require.NoError(t, c.ProduceSync(testkit.Context(t), kgo.StringRecord("0")).FirstErr())
		var asked atomic.Int32
		cluster.ControlKey(kmsg.ListOffsets.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			cluster.KeepControl()
			if asked.Add(1) != nth+1 {
				return nil, nil, false
			}
			response := r.ResponseKind().(*kmsg.ListOffsetsResponse)
			partition := kmsg.NewListOffsetsResponseTopicPartition()
			partition.ErrorCode = kerr.UnknownTopicOrPartition.Code
			response.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsResponseTopicPartition{partition}}}
			return response, nil, true
		})
		got, err := topicread.All(testkit.Context(t), c, topic)
		require.NoError(t, err)
		require.Equal(t, []string{"0"}, values(got))
		require.Greater(t, asked.Load(), int32(2))
	}
}

func values(records []*kgo.Record) (out []string) {
	for _, r := range records {
		out = append(out, string(r.Value))
	}
	return out
}

func TestEach_StopsAtEndOffset(t *testing.T) {
	t.Parallel()
	c := produceFive(t)
	for n := range 2 { // the first read must leave no state behind
		var got []*kgo.Record
		require.NoError(t, topicread.Each(testkit.Context(t), c, func(_ string, partition int32, start, end int64) int64 {
			if partition == 0 {
				require.EqualValues(t, 5+n, end)
				require.NoError(t, c.ProduceSync(testkit.Context(t), kgo.StringRecord("later")).FirstErr())
			}
			return start + 1
		}, func(r *kgo.Record) { got = append(got, r) }, topic))
		require.Equal(t, []string{"1", "2", "3", "4", "later"}[:4+n], values(got), "records past the end offset are excluded")
	}
}

func TestAll_EmptyOrMissingTopic(t *testing.T) {
	t.Parallel()
	c := client(t)
	for _, name := range []string{topic, "none"} {
		got, err := topicread.All(testkit.Context(t), c, name)
		require.NoError(t, err)
		require.Empty(t, got)
	}
}

func TestSince(t *testing.T) {
	t.Parallel()
	c := client(t)
	for hours := range 3 {
		r := &kgo.Record{Topic: topic, Value: fmt.Append(nil, hours), Timestamp: time.UnixMilli(0).Add(time.Duration(hours) * time.Hour)}
		require.NoError(t, c.ProduceSync(testkit.Context(t), r).FirstErr())
	}
	var got []*kgo.Record
	require.NoError(t, topicread.Since(testkit.Context(t), c, time.UnixMilli(1), func(r *kgo.Record) error {
		got = append(got, r)
		return nil
	}, topic))
	require.Equal(t, []string{"1", "2"}, values(got))

	calls := 0
	err := topicread.Since(testkit.Context(t), c, time.UnixMilli(1), func(*kgo.Record) error {
		calls++
		return io.EOF
	}, topic)
	require.Equal(t, io.EOF, err)
	require.Equal(t, 1, calls)
}

// A transaction's last offset is its commit marker.
func TestAll_TrailingTransactionMarker(t *testing.T) {
	t.Parallel()
	c := client(t, kgo.TransactionalID("t"))
	require.NoError(t, c.BeginTransaction())
	require.NoError(t, c.ProduceSync(testkit.Context(t), &kgo.Record{Topic: topic, Partition: 1, Value: []byte("x")}).FirstErr())
	require.NoError(t, c.EndTransaction(testkit.Context(t), kgo.TryCommit))
	got, err := topicread.All(testkit.Context(t), c, topic)
	require.NoError(t, err)
	require.Equal(t, []string{"x"}, values(got))
}

func TestHeader_LastWins(t *testing.T) {
	t.Parallel()
	r := &kgo.Record{Headers: []kgo.RecordHeader{{Key: "id", Value: []byte("a")}, {Key: "id", Value: []byte("b")}, {Key: "x"}}}
	require.Equal(t, "b", string(topicread.Header(r, "id")))
	require.Nil(t, topicread.Header(r, "x"))
	require.Nil(t, topicread.Header(r, "y"))
}
