package groupconsumer_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/test/testkit"
)

const (
	topic = "orders"
	group = "ebb.test"
)

// fixture is a cluster plus a fake saga store whose offsets and records outlive consumers.
type fixture struct {
	t       *testing.T
	brokers []string
	client  *kgo.Client
	admin   *kadm.Client
	logs    *testkit.Log

	mu       sync.Mutex
	stored   map[topics.TopicPartition]topics.Position
	handled  []*kgo.Record
	losses   []string
	attempts int
	// fail is called before records are stored. If it returns an error, nothing is stored.
	fail func(try int) error
}

func setup(t *testing.T, partitions int32) *fixture {
	t.Helper()
	b := &fixture{
		t: t, brokers: testkit.Kafka(t, map[string]int32{topic: partitions}), logs: &testkit.Log{},
		stored: map[topics.TopicPartition]topics.Position{},
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(b.brokers...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(50*time.Millisecond))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	b.client = client
	b.admin = kadm.NewClient(client)
	return b
}

// produce writes n records to a partition.
func (b *fixture) produce(partition int32, n int) {
	b.t.Helper()
	for i := range n {
		r := &kgo.Record{Topic: topic, Partition: partition, Key: []byte("k" + strconv.Itoa(i)), Value: []byte("v")}
		require.NoError(b.t, b.client.ProduceSync(b.t.Context(), r).FirstErr())
	}
}

func (b *fixture) config() groupconsumer.Config {
	env := testkit.Env(nil, b.brokers...)
	env.Logger = slog.New(slog.NewTextHandler(b.logs, nil))
	env.Kafka.Options = []kgo.Opt{
		kgo.FetchMaxWait(50 * time.Millisecond), kgo.MetadataMinAge(50 * time.Millisecond), kgo.MetadataMaxAge(200 * time.Millisecond),
	}
	return groupconsumer.Config{
		Env: env, Group: group, Topics: []string{topic}, RetryBackoff: time.Millisecond,
		Offsets: func(context.Context) (map[topics.TopicPartition]topics.Position, error) {
			b.mu.Lock()
			defer b.mu.Unlock()
			return maps.Clone(b.stored), nil
		},
		Handle: b.handle, Losses: b,
	}
}

func (b *fixture) handle(_ context.Context, ids map[string][16]byte, records []*kgo.Record) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.attempts++
	if b.fail != nil {
		if err := b.fail(b.attempts); err != nil {
			return err
		}
	}
	for _, r := range records {
		b.handled = append(b.handled, r)
		b.stored[topics.TopicPartition{Topic: r.Topic, Partition: r.Partition}] = topics.Position{
			TopicID: ids[r.Topic], Next: r.Offset + 1,
		}
	}
	return nil
}

// offsets returns the offsets of a partition's records stored since mark, in storage order.
func (b *fixture) offsets(partition int32, mark int) []int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := []int64{}
	for _, r := range b.handled[mark:] {
		if r.Partition == partition {
			out = append(out, r.Offset)
		}
	}
	return out
}

func (b *fixture) count() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.handled)
}

func (b *fixture) awaitCount(n int) {
	b.t.Helper()
	testkit.Eventually(b.t, func() (bool, string) {
		got := b.count()
		return got >= n, fmt.Sprintf("handled %d of %d records", got, n)
	})
}

// running is a handle to a running consumer.
type running struct {
	t    *testing.T
	stop context.CancelFunc
	done chan error
}

// start runs a consumer until the test finishes.
func (b *fixture) start(change ...func(*groupconsumer.Config)) *running {
	b.t.Helper()
	cfg := b.config()
	for _, f := range change {
		f(&cfg)
	}
	r, err := groupconsumer.New(cfg)
	require.NoError(b.t, err)
	ctx, cancel := context.WithCancel(context.Background())
	run := &running{t: b.t, stop: cancel, done: make(chan error, 1)}
	go func() {
		run.done <- r.Run(ctx)
		close(run.done)
	}()
	b.t.Cleanup(func() {
		cancel()
		_ = run.err()
	})
	return run
}

// read runs a consumer until a total of n records have been stored.
func (b *fixture) read(n int, change ...func(*groupconsumer.Config)) {
	b.t.Helper()
	run := b.start(change...)
	b.awaitCount(n)
	run.end()
}

// end stops the consumer and requires a clean exit.
func (r *running) end() {
	r.t.Helper()
	r.stop()
	require.NoError(r.t, r.err())
}

// err waits for the consumer to exit and returns its error.
func (r *running) err() error {
	r.t.Helper()
	return testkit.Receive(r.t, r.done, "consumer exit")
}

// committed returns the group's committed offset for a partition, or -1 if there is none.
func (b *fixture) committed(partition int32) int64 {
	b.t.Helper()
	got, err := b.admin.FetchOffsets(b.t.Context(), group)
	if errors.Is(err, kerr.GroupIDNotFound) {
		return -1 // no member has joined yet
	}
	require.NoError(b.t, err)
	if o, ok := got.Lookup(topic, partition); ok {
		return o.At
	}
	return -1
}

// commit sets the group's offset.
func (b *fixture) commit(partition int32, at int64) {
	b.t.Helper()
	var o kadm.Offsets
	o.Add(kadm.Offset{Topic: topic, Partition: partition, At: at, LeaderEpoch: -1})
	require.NoError(b.t, b.admin.CommitAllOffsets(b.t.Context(), group, o))
}

// members returns the number of members of the group.
func (b *fixture) members() int {
	b.t.Helper()
	got, err := b.admin.DescribeGroups(b.t.Context(), group)
	require.NoError(b.t, err)
	return len(got[group].Members)
}

// upTo returns the integers in [from, n).
func upTo(from, n int64) []int64 {
	out := []int64{}
	for i := from; i < n; i++ {
		out = append(out, i)
	}
	return out
}

func (b *fixture) until(cond func() (bool, string)) {
	b.t.Helper()
	testkit.Eventually(b.t, cond)
}
