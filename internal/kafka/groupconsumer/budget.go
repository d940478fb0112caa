package groupconsumer

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/semaphore"
)

// Budget limits the records that the consumers of a process hold in memory, whatever the number of
// consumers and partitions.
//
// Kafka never splits a producer's batch, so a consumer may always buffer one batch per broker, and a
// poll that exceeds the budget is handled alone.
type Budget struct {
	buffered, handled int64
	members           atomic.Int64
	handling          *semaphore.Weighted
	decompressor      kgo.Decompressor
}

// NewBudget returns a Budget. The consumers divide buffered equally for the records that they have
// fetched, after decompression. handled limits the records in all concurrent calls of Handle. Both
// are in bytes.
func NewBudget(buffered, handled int64) *Budget {
	return &Budget{buffered: buffered, handled: handled, handling: semaphore.NewWeighted(handled), decompressor: kgo.DefaultDecompressor()}
}

// recordOverhead approximates the size of a record without its key, value and headers.
const recordOverhead = 256

func sizeOf(records []*kgo.Record) (n int64) {
	for _, r := range records {
		n += int64(recordOverhead + len(r.Key) + len(r.Value))
		for _, h := range r.Headers {
			n += int64(len(h.Key) + len(h.Value))
		}
	}
	return n
}

// acquire waits until records of the given size may be handled. Waiting consumers are served in
// order. The returned function may be called more than once.
func (b *Budget) acquire(ctx context.Context, size int64) (release func(), err error) {
	if b == nil {
		return func() {}, nil
	}
	size = min(size, b.handled)
	if err := b.handling.Acquire(ctx, size); err != nil {
		return func() {}, err
	}
	return sync.OnceFunc(func() { b.handling.Release(size) }), nil
}

// firstFetchBytes limits a fetch until the compression ratio and the number of consumers are known.
const firstFetchBytes = 32 << 10

// errBufferFull ends a fetch early. The client fetches the remaining batches again, after a metadata
// refresh if no batch of a partition was read.
var errBufferFull = errors.New("fetch buffer is full")

// fetchBuffer keeps one client within its share of a Budget. Brokers limit only the compressed size
// of a fetch, so it sizes each fetch by the compression ratio of the previous one, and stops
// decompressing if the ratio has risen.
type fetchBuffer struct {
	budget *Budget

	mu      sync.Mutex
	brokers int64
	ratio   int64
	// These count what has been fetched since the last poll.
	batches, compressed, uncompressed int64
}

func (f *fetchBuffer) options() []kgo.Opt {
	return []kgo.Opt{kgo.FetchMaxBytes(firstFetchBytes), kgo.WithDecompressor(f), kgo.WithHooks(f)}
}

func (f *fetchBuffer) share() int64 { return f.budget.buffered / max(f.budget.members.Load(), 1) }

// Decompress implements kgo.Decompressor.
func (f *fetchBuffer) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	f.mu.Lock()
	full := f.batches >= max(f.brokers, 1) && f.uncompressed >= f.share()
	f.mu.Unlock()
	if full {
		return nil, errBufferFull
	}
	return f.budget.decompressor.Decompress(src, codec)
}

// OnFetchBatchRead implements kgo.HookFetchBatchRead.
func (f *fetchBuffer) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, m kgo.FetchBatchMetrics) {
	if m.NumRecords == 0 {
		return // skipped or not decompressed
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.batches++
	f.compressed += int64(m.CompressedBytes)
	f.uncompressed += int64(m.UncompressedBytes + m.NumRecords*recordOverhead)
}

// resize sets the size of the next fetch, which starts as soon as the buffer has been drained.
func (f *fetchBuffer) resize(client *kgo.Client) {
	brokers := int64(max(len(client.DiscoveredBrokers()), 1))
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.compressed > 0 {
		f.ratio = (f.uncompressed + f.compressed - 1) / f.compressed
	}
	f.brokers = brokers
	f.batches = 0
	f.compressed = 0
	f.uncompressed = 0
	limit := int32(min(max(f.share()/brokers/max(f.ratio, 1), 1), maxFetchBytes))
	client.UpdateFetchMaxBytes(limit, min(limit, maxPartitionBytes))
}

// The client's defaults, which a large budget does not raise.
const (
	maxFetchBytes     = 50 << 20
	maxPartitionBytes = 1 << 20
)

// take polls up to MaxPoll records within the budget. It waits for the budget after taking only the
// first record, because the client does not fetch more from a broker while the rest is buffered.
func (c *Consumer) take(ctx context.Context) (fetches kgo.Fetches, release func()) {
	b := c.cfg.Budget
	if b == nil {
		return c.fetch(ctx, c.cfg.MaxPoll), func() {}
	}
	fetches = c.fetch(ctx, 1)
	if len(fetches) == 0 {
		return nil, func() {}
	}
	size := sizeOf(fetches.Records())
	more := c.client.BufferedFetchRecords()
	if more > 0 {
		each := recordOverhead + c.client.BufferedFetchBytes()/more
		more = min(more, int64(c.cfg.MaxPoll-1), max(b.handled-size, 0)/each)
		size += more * each
	}
	release, err := b.acquire(ctx, size)
	c.buffer.resize(c.client)
	if err == nil && more > 0 {
		fetches = append(fetches, c.client.PollRecords(nil, int(more))...) //nolint:staticcheck // a nil context does not block
	}
	return fetches, release
}
