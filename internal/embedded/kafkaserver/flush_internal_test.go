package kafkaserver

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/test/testkit"
)

// disk is a fake disk that a test can block or break.
type disk struct {
	mu      sync.Mutex
	stopped chan struct{} // nil unless blocked
	broken  error
	flushed []string
}

func (d *disk) flush(dirs []string) error {
	d.mu.Lock()
	stopped := d.stopped
	d.mu.Unlock()
	if stopped != nil {
		<-stopped
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, dir := range dirs {
		d.flushed = append(d.flushed, filepath.Base(dir))
	}
	return d.broken
}

// stop blocks flushes until the returned function is called, and clears flushed.
func (d *disk) stop() (resume func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	stopped := make(chan struct{})
	d.stopped = stopped
	d.flushed = nil
	return sync.OnceFunc(func() {
		d.mu.Lock()
		d.stopped = nil
		d.mu.Unlock()
		close(stopped)
	})
}

func (d *disk) list() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.flushed)
}

func startOnDisk(t *testing.T, d *disk) (*Broker, *kgo.Client) {
	t.Helper()
	b, err := StartBroker(BrokerConfig{DataDir: t.TempDir(), Sync: true, Republishable: func(topic string) bool {
		return topic == "again"
	}, flush: d.flush})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, b.Close()) })
	_, err = topics.Ensure(t.Context(), process.Kafka{Brokers: []string{b.Addr()}},
		[]topics.Spec{{Name: "once", Partitions: 1}, {Name: "again", Partitions: 1}})
	require.NoError(t, err)
	c, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.DisableIdempotentWrite(),
		kgo.RequiredAcks(kgo.AllISRAcks()), kgo.MaxProduceRequestsInflightPerBroker(1))
	require.NoError(t, err)
	t.Cleanup(c.Close)
	for _, topic := range []string{"once", "again"} { // warm the client's metadata
		require.NoError(t, c.ProduceSync(t.Context(), &kgo.Record{Topic: topic}).FirstErr())
	}
	return b, c
}

func TestFlusher_DelaysResponsesUntilFlushed(t *testing.T) {
	t.Parallel()
	d := &disk{}
	b, c := startOnDisk(t, d)
	resume := d.stop()
	defer resume()

	// Records in a Resent topic are acknowledged without a flush.
	require.NoError(t, c.ProduceSync(t.Context(), &kgo.Record{Topic: "again", Value: []byte("v")}).FirstErr())
	require.Empty(t, d.list())

	// The next record in another topic waits for both to be flushed, as do all consumers.
	acked := make(chan error, 1)
	c.Produce(t.Context(), &kgo.Record{Topic: "once", Value: []byte("v")}, func(_ *kgo.Record, err error) { acked <- err })
	reader, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.ConsumeTopics("once"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	require.NoError(t, err)
	defer reader.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	require.Empty(t, reader.PollFetches(ctx).Records())
	require.Empty(t, acked)

	resume()
	require.NoError(t, testkit.Receive(t, acked, "the acknowledgement"))
	require.Subset(t, d.list(), []string{"once-0", "again-0"})
	read := 0
	for read < 2 {
		fetches := reader.PollFetches(testkit.Context(t))
		require.NoError(t, fetches.Err0())
		read += len(fetches.Records())
	}
}

func TestFlusher_BatchesFlushes(t *testing.T) {
	t.Parallel()
	d := &disk{}
	b, first := startOnDisk(t, d)
	resume := d.stop()
	defer resume()
	const producers = 20
	var acked sync.WaitGroup
	errs := make([]error, producers)
	for i := range producers {
		c, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.AllISRAcks()))
		require.NoError(t, err)
		defer c.Close()
		acked.Go(func() {
			errs[i] = c.ProduceSync(t.Context(), &kgo.Record{Topic: "again", Value: fmt.Append(nil, i)}).FirstErr()
		})
	}
	testkit.Wait(t, &acked, "the producers")
	require.NoError(t, errors.Join(errs...))
	done := make(chan error, 1)
	first.Produce(t.Context(), &kgo.Record{Topic: "once"}, func(_ *kgo.Record, err error) { done <- err })
	resume()
	require.NoError(t, testkit.Receive(t, done, "the acknowledgement"))
	flushes := 0
	for _, dir := range d.list() {
		if dir == "again-0" {
			flushes++
		}
	}
	require.Less(t, flushes, producers/2)
}

func TestFlusher_FailureIsPermanent(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	d := &disk{}
	_, c := startOnDisk(t, d)
	d.mu.Lock()
	d.broken = errors.New("input/output error")
	d.mu.Unlock()
	produce := func(topic string) error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		return c.ProduceSync(ctx, &kgo.Record{Topic: topic}).FirstErr()
	}
	require.Error(t, produce("once"))
	d.mu.Lock()
	d.broken = nil // the kernel reports success on the next fsync
	d.mu.Unlock()
	require.Error(t, produce("again"))
}
