package topics

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ProduceTimeout limits [Produce].
const ProduceTimeout = 30 * time.Second

// Produce writes one record and waits for its acknowledgment. Unlike kgo.Client.ProduceSync, which
// waits for a request in flight indefinitely, it returns when ctx ends or after [ProduceTimeout].
// The record may then still be written.
func Produce(ctx context.Context, client *kgo.Client, record *kgo.Record) error {
	ctx, cancel := context.WithTimeout(ctx, ProduceTimeout)
	defer cancel()
	done := make(chan error, 1)
	client.Produce(ctx, record, func(_ *kgo.Record, err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
