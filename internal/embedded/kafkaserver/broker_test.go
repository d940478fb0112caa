package kafkaserver_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/embedded/kafkaserver"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/test/testkit"
)

func startBroker(t *testing.T, dir string) *kafkaserver.Broker {
	t.Helper()
	b, err := kafkaserver.StartBroker(kafkaserver.BrokerConfig{DataDir: dir, Logger: testLog(t)})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, b.Close()) })
	return b
}

func newKafka(t *testing.T, addr string, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(addr), kgo.MetadataMinAge(20 * time.Millisecond), kgo.FetchMaxWait(50 * time.Millisecond),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	}, opts...)...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

func ensure(t *testing.T, addr string, specs ...topics.Spec) []topics.Result {
	t.Helper()
	results, err := topics.Ensure(t.Context(), process.Kafka{Brokers: []string{addr}}, specs)
	require.NoError(t, err)
	return results
}

// readAll reads n records and counts each value.
func readAll(t *testing.T, addr, topic string, n int64) map[string]int {
	t.Helper()
	c := newKafka(t, addr, kgo.ConsumeTopics(topic))
	seen := map[string]int{}
	ctx := testkit.Context(t)
	for total := int64(0); total < n; {
		fetches := c.PollFetches(ctx)
		require.NoError(t, fetches.Err0())
		fetches.EachRecord(func(r *kgo.Record) { seen[string(r.Value)]++; total++ })
	}
	return seen
}

// endOffsets returns the sum of a topic's end offsets, which equals its record count.
func endOffsets(t *testing.T, addr, topic string) int64 {
	t.Helper()
	ends, err := kadm.NewClient(newKafka(t, addr)).ListEndOffsets(t.Context(), topic)
	require.NoError(t, err)
	var n int64
	ends.Each(func(o kadm.ListedOffset) { n += o.Offset })
	return n
}

// dirWithPort returns a data directory with a saved port that no other process will take while
// the broker is stopped.
func dirWithPort(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "port"), fmt.Append(nil, testkit.Port(t)), 0o600))
	return dir
}

func TestBroker_SurvivesRestart(t *testing.T) {
	t.Parallel()
	dir := dirWithPort(t)
	first, err := kafkaserver.StartBroker(kafkaserver.BrokerConfig{DataDir: dir, Sync: true, Logger: testLog(t)})
	require.NoError(t, err)
	ensure(t, first.Addr(), topics.Spec{Name: "a", Partitions: 3})
	c := newKafka(t, first.Addr())
	require.NoError(t, c.ProduceSync(t.Context(),
		&kgo.Record{Topic: "a", Key: []byte("k"), Value: []byte("v"), Headers: []kgo.RecordHeader{{Key: "id", Value: []byte("1")}}}).FirstErr())
	before, err := kadm.NewClient(c).ListTopics(t.Context(), "a")
	require.NoError(t, err)
	c.Close()
	require.NoError(t, first.Close())
	require.NoError(t, first.Close(), "Close is idempotent")

	second := startBroker(t, dir)
	require.Equal(t, first.Addr(), second.Addr(), "the port is kept")
	require.Equal(t, map[string]int{"v": 1}, readAll(t, second.Addr(), "a", 1))
	after, err := kadm.NewClient(newKafka(t, second.Addr())).ListTopics(t.Context(), "a")
	require.NoError(t, err)
	require.Equal(t, before["a"].ID, after["a"].ID, "the topic ID is preserved")
}

func TestBroker_SurvivesKill(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	dir := dirWithPort(t)
	running := startChild(t, "broker", dir)
	ensure(t, running.addr, topics.Spec{Name: "a", Partitions: 4})

	// Produce continuously, and kill the broker once enough records are acknowledged.
	const records = 300
	c := newKafka(t, running.addr, kgo.ProducerLinger(0))
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var mu sync.Mutex
	acked := map[string]bool{}
	enough := make(chan struct{})
	var producing sync.WaitGroup
	for worker := range 4 {
		producing.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				value := strconv.Itoa(worker) + "-" + strconv.Itoa(i)
				if c.ProduceSync(ctx, &kgo.Record{Topic: "a", Key: []byte(value), Value: []byte(value)}).FirstErr() != nil {
					return
				}
				mu.Lock()
				acked[value] = true
				if len(acked) == records {
					close(enough)
				}
				mu.Unlock()
			}
		})
	}
	testkit.Receive(t, enough, "acknowledged records")
	running.kill()
	stop()
	c.Close() // otherwise the producers would wait for unacknowledged records
	testkit.Wait(t, &producing, "the producers")

	again := startBroker(t, dir)
	require.Equal(t, running.addr, again.Addr())
	seen := readAll(t, again.Addr(), "a", endOffsets(t, again.Addr(), "a"))
	for value := range acked {
		require.Equal(t, 1, seen[value], "record %s was acknowledged", value)
	}
	for value, n := range seen {
		require.Equal(t, 1, n, "record %s", value)
	}
	require.GreaterOrEqual(t, len(acked), records)
}

func TestBroker_PortInUse(t *testing.T) {
	t.Parallel()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = ln.Close() }()

	// A saved port that another process has taken is replaced.
	dir := t.TempDir()
	_, port, err := net.SplitHostPort(ln.Addr().String())
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "port"), []byte(port), 0o600))
	b := startBroker(t, dir)
	require.NotEqual(t, ln.Addr().String(), b.Addr())
}

func TestBroker_DirectoryInUse(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	startBroker(t, dir)
	_, err := kafkaserver.StartBroker(kafkaserver.BrokerConfig{DataDir: dir})
	var inUse *kafkaserver.InUseError
	require.ErrorAs(t, err, &inUse)
}

func TestStart_RejectsInvalidConfig(t *testing.T) {
	t.Parallel()
	_, err := kafkaserver.StartBroker(kafkaserver.BrokerConfig{})
	require.ErrorContains(t, err, "DataDir")
	_, err = kafkaserver.StartSchemaRegistry(kafkaserver.SchemaRegistryConfig{})
	require.ErrorContains(t, err, "Path")
}

func TestEnsureTopics(t *testing.T) {
	t.Parallel()
	b := startBroker(t, t.TempDir())
	spec := topics.Spec{
		Name: "a", Partitions: 3, ReplicationFactor: 1, Configs: map[string]string{"retention.ms": "3600000", "cleanup.policy": "delete"},
	}
	results := ensure(t, b.Addr(), spec, topics.Spec{Name: "b", Partitions: 1})
	require.Equal(t, []topics.Result{
		{Name: "a", Created: true, Partitions: 3, Wanted: 3}, {Name: "b", Created: true, Partitions: 1, Wanted: 1},
	}, results)

	results = ensure(t, b.Addr(), spec)
	require.Equal(t, []topics.Result{{Name: "a", Partitions: 3, Wanted: 3}}, results)
	require.Empty(t, results[0].Differences())

	changed := spec
	changed.Partitions = 6
	changed.Configs = map[string]string{"retention.ms": "7", "cleanup.policy": "delete"}
	results = ensure(t, b.Addr(), changed)
	require.Equal(t, []topics.Result{{
		Name: "a", Partitions: 3, Wanted: 6, Configs: []topics.ConfigResult{{Key: "retention.ms", Wanted: "7", Have: "3600000"}},
	}}, results)
	require.Len(t, results[0].Differences(), 2)
	require.Equal(t, int32(3), ensure(t, b.Addr(), changed)[0].Partitions, "still unchanged")
}

func TestEnsureTopics_Concurrent(t *testing.T) {
	t.Parallel()
	b := startBroker(t, t.TempDir())
	specs := make([]topics.Spec, 8)
	for i := range specs {
		specs[i] = topics.Spec{Name: fmt.Sprintf("t%d", i), Partitions: 2}
	}
	results := make([][]topics.Result, 4)
	errs := make([]error, 4)
	testkit.Concurrently(t, len(errs), func(i int) {
		results[i], errs[i] = topics.Ensure(t.Context(), process.Kafka{Brokers: []string{b.Addr()}}, specs)
	})
	require.NoError(t, errors.Join(errs...))
	created := map[string]int{}
	for _, r := range slices.Concat(results...) {
		if r.Created {
			created[r.Name]++
		}
	}
	for _, s := range specs {
		require.Equal(t, 1, created[s.Name], s.Name)
	}
}

func TestEnsureTopics_Errors(t *testing.T) {
	t.Parallel()
	_, err := topics.Ensure(t.Context(), process.Kafka{},
		[]topics.Spec{{}, {Name: "a"}, {Name: "a", Partitions: 1}, {Name: "b", Partitions: 1, ReplicationFactor: -1}})
	for _, part := range []string{
		"no broker", "topic 1 has no name", "a: partition count must be at least 1, got 0", "duplicate topic", "negative",
	} {
		require.ErrorContains(t, err, part)
	}
	b := startBroker(t, t.TempDir())
	_, err = topics.Ensure(t.Context(), process.Kafka{Brokers: []string{b.Addr()}},
		[]topics.Spec{{Name: "a", Partitions: 1, ReplicationFactor: 3}})
	require.ErrorContains(t, err, "fewer brokers")
	soon, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	_, err = topics.Ensure(soon, process.Kafka{Brokers: []string{"127.0.0.1:1"}}, []topics.Spec{{Name: "a", Partitions: 1}})
	require.ErrorContains(t, err, "check the broker addresses")
	results, err := topics.Ensure(t.Context(), process.Kafka{Brokers: []string{b.Addr()}}, nil)
	require.NoError(t, err)
	require.Empty(t, results)
}
