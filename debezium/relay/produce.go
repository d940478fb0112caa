package relay

import (
	"context"
	"errors"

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

// produce sends the record for a row of table and calls promise once. If the payload is too large
// for Kafka, it sends a placeholder instead, so that only the row's aggregate waits.
func produce(ctx context.Context, client *kgo.Client, table string, record *kgo.Record, promise promiseFunc) {
	if !mayOmit(record) {
		client.Produce(ctx, record, promise)
		return
	}
	err := produceAlone(ctx, client, record)
	if errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) {
		client.Produce(ctx, placeholder(table, record), promise)
		return
	}
	promise(record, err)
}

// produceAlone sends a record while no other is in flight, because a rejection fails all buffered
// records of the partition. Unlike ProduceSync, it returns as soon as ctx is canceled.
func produceAlone(ctx context.Context, client *kgo.Client, record *kgo.Record) error {
	if err := client.Flush(ctx); err != nil {
		return err
	}
	done := make(chan error, 1)
	client.Produce(ctx, record, func(_ *kgo.Record, err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
