package relay

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/time/rate"

	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/schemas"
)

// mayOmit reports whether a record's payload is replaced if Kafka rejects its size. Every topic must
// accept outbox.MaxPayload, so the rejection of a smaller record indicates a misconfigured topic.
func mayOmit(record *kgo.Record) bool {
	return len(record.Value) > outbox.MaxPayload || size(record) > outbox.MaxPayload+maxField
}

// maxField is the size of the largest key or header that a placeholder keeps. A source may copy
// whole JSON columns to headers.
const maxField = 64 << 10

// placeholder returns the record without its payload and oversized fields.
func placeholder(table string, record *kgo.Record) *kgo.Record {
	keep := func(v []byte) []byte {
		if len(v) > maxField {
			return nil
		}
		return v
	}
	p := &kgo.Record{Topic: record.Topic, Key: keep(record.Key)}
	for _, h := range record.Headers {
		p.Headers = append(p.Headers, kgo.RecordHeader{Key: h.Key, Value: keep(h.Value)})
	}
	p.Value = schemas.OmittedPayload(table, recordID(p), len(record.Value))
	return p
}

// recordID returns the record's ID header, or "" if it is absent or too long for a message.
func recordID(record *kgo.Record) string {
	const maxID = 200
	if h := record.Headers; len(h) > 0 && h[0].Key == schemas.HeaderID && len(h[0].Value) <= maxID {
		return string(h[0].Value)
	}
	return ""
}

// maxBatchBytes limits a batch of several records. A topic's max.message.bytes applies to whole
// batches, and every consumer group has to buffer at least one.
const maxBatchBytes = 256 << 10

// batchWait is the longest time that a record waits for others. Events that are published together are also fetched
// and stored together, which saves far more CPU in the consumers and PostgreSQL than in the relay.
const batchWait = 25 * time.Millisecond

// producer publishes events. It sends at once when idle, and in batches when busy; see [producer.flushUrgent].
type producer struct {
	*kgo.Client
	// large sends the records that do not fit in a batch, because a client has one size limit for both batches and records.
	large *kgo.Client

	// stepTopic is the topic of the step events. No order waits for those, so they are not urgent.
	stepTopic string
	// urgent has a value if an urgent record was produced since the last flush.
	urgent       chan struct{}
	stopFlushing context.CancelFunc
}

func newProducer(cfg Config) (*producer, error) {
	batched, err := newEventClient(cfg, min(maxBatchBytes, cfg.MaxRecordBytes))
	if err != nil {
		return nil, err
	}
	large, err := newEventClient(cfg, cfg.MaxRecordBytes)
	if err != nil {
		batched.Close()
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	p := &producer{
		Client: batched, large: large,
		stepTopic: cfg.Namespace.Topic(schemas.AggregateStep), urgent: make(chan struct{}, 1), stopFlushing: cancel,
	}
	go p.flushUrgent(ctx)
	return p, nil
}

// flushBurst is how many flushes may follow each other without a wait, after a quiet period.
const flushBurst = 4

// flushUrgent sends the buffered records when there is an urgent one, until ctx is canceled. On average, it does so at most
// once per batchWait.
//
// For example, at 20 urgent records per second, each is sent at once, even if two arrive 5 ms apart. At 200 per second,
// five are sent together every 25 ms.
func (p *producer) flushUrgent(ctx context.Context) {
	flushes := rate.NewLimiter(rate.Every(batchWait), flushBurst)
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.urgent:
		}
		// A flush turns off lingering until all records are acknowledged, which under load is never. Canceling it fails no record.
		brief, cancel := context.WithTimeout(ctx, time.Millisecond)
		_ = p.Flush(brief)
		cancel()
		sleep.For(ctx, flushes.Reserve().Delay())
	}
}

// requestFlush tells flushUrgent that there is an urgent record.
func (p *producer) requestFlush() {
	select {
	case p.urgent <- struct{}{}:
	default:
	}
}

// Close closes both clients.
func (p *producer) Close() {
	p.stopFlushing()
	p.Client.Close()
	p.large.Close()
}

// produce sends the record for a row of table and calls promise once. If the payload is too large
// for Kafka, it sends a placeholder instead, so that only the row's aggregate waits.
func (p *producer) produce(ctx context.Context, table string, record *kgo.Record, promise promiseFunc) {
	if size(record)+batchOverhead*(1+len(record.Headers)) <= maxBatchBytes {
		urgent := record.Topic != p.stepTopic
		p.Produce(ctx, record, promise)
		if urgent {
			p.requestFlush()
		}
		return
	}
	err := p.produceAlone(ctx, record)
	if mayOmit(record) && (errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)) {
		record = placeholder(table, record)
		err = p.produceAlone(ctx, record)
	}
	promise(record, err)
}

// produceAlone sends a record while no other is in flight, which keeps the order across the two
// clients. Unlike ProduceSync, it returns as soon as ctx is canceled.
func (p *producer) produceAlone(ctx context.Context, record *kgo.Record) error {
	if err := p.Flush(ctx); err != nil {
		return err
	}
	done := make(chan error, 1)
	p.large.Produce(ctx, record, func(_ *kgo.Record, err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
