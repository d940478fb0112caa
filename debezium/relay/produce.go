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
// accept outbox.MaxPayload, so the rejection of a smaller payload indicates a misconfigured topic.
func mayOmit(record *kgo.Record) bool { return len(record.Value) > outbox.MaxPayload }

// produce sends the record for a row of table and calls promise once. If the payload is too large
// for Kafka, it sends a placeholder instead, so that only the row's aggregate waits.
func produce(ctx context.Context, client *kgo.Client, table string, record *kgo.Record, promise promiseFunc) {
	if !mayOmit(record) {
		client.Produce(ctx, record, promise)
		return
	}
	id := string(record.Headers[0].Value)
	placeholder := &kgo.Record{
		Topic: record.Topic, Key: record.Key, Headers: record.Headers, Value: schemas.OmittedPayload(table, id, len(record.Value)),
	}
	err := produceAlone(ctx, client, record)
	if errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) {
		client.Produce(ctx, placeholder, promise)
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
