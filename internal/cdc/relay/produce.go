package relay

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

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

// linger is the longest time that a step event waits for a request to share. No order waits for those events.
const linger = 25 * time.Millisecond

// producer publishes events. Batches form from the records that arrive while a request is in flight.
type producer struct {
	*kgo.Client
	// large sends the records that do not fit in a batch, because a client has one size limit for both batches and records.
	large *kgo.Client

	// stepTopic is the topic of the step events. All other records are urgent.
	stepTopic string
	// hasUrgent is set if an urgent record was produced since the last call of sendUrgent.
	hasUrgent bool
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
	return &producer{Client: batched, large: large, stepTopic: cfg.Namespace.Topic(schemas.AggregateStep)}, nil
}

// sendUrgent starts to send the buffered records if one of them is urgent. It does not wait for Kafka.
func (p *producer) sendUrgent() {
	if !p.hasUrgent {
		return
	}
	p.hasUrgent = false
	// A flush starts the request before it waits. Canceling it fails no record.
	canceled, cancel := context.WithCancel(context.Background())
	cancel()
	_ = p.Flush(canceled)
}

// Close closes both clients.
func (p *producer) Close() {
	p.Client.Close()
	p.large.Close()
}

// produce sends the record for a row of table and calls promise once. If the payload is too large
// for Kafka, it sends a placeholder instead, so that only the row's aggregate waits.
func (p *producer) produce(ctx context.Context, table string, record *kgo.Record, promise promiseFunc) {
	if size(record)+batchOverhead*(1+len(record.Headers)) <= maxBatchBytes {
		p.hasUrgent = p.hasUrgent || record.Topic != p.stepTopic
		p.Produce(ctx, record, promise)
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
