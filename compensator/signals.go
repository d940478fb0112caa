package compensator

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/kafka/topicread"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/sources"
)

var sample = sources.Sample()

// visibilityWait is how long a poll waits for a saga that is not visible yet. After that the
// request is skipped, and the sweeper finds the saga.
const visibilityWait = 2 * time.Second

func (c *Compensator) handleRecords(ctx context.Context, ids map[string][16]byte, records []*kgo.Record) error {
	if c.polledAt.IsZero() {
		c.polledAt = time.Now()
	}
	signals := make([]sagastore.Signal, len(records))
	decodeCtx, cancel := context.WithTimeout(ctx, inbox.RegistryTimeout)
	defer cancel()
	for i, r := range records {
		signals[i] = c.toSignal(decodeCtx, r)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	err := c.cfg.Store.Compensate(ctx, sagastore.Reader{Name: c.cfg.Group, TopicIDs: ids}, signals)
	if err == nil {
		c.polledAt = time.Time{}
	}
	return err
}

// canSkip reports whether a record can be skipped without decoding because it is not a signal.
// Other consumer groups handle such records.
func (c *Compensator) canSkip(r *kgo.Record) bool {
	return r.Value == nil || r.Topic == schemas.TopicOrder && !c.isCancel(r)
}

func (c *Compensator) isCancel(r *kgo.Record) bool {
	return r.Topic == schemas.TopicOrder && sagastore.EventKindOf(sample,
		string(topicread.Header(r, schemas.HeaderEventType))) == saga.Canceling
}

// toSignal converts a record to a signal. An undecodable body is tolerated, because the sweeper
// covers a missed compensation request and a cancel's body supplies only the reason.
func (c *Compensator) toSignal(ctx context.Context, r *kgo.Record) sagastore.Signal {
	out := sagastore.Signal{Position: inbox.PositionOf(r)}
	if c.canSkip(r) {
		out.Skip = true
		return out
	}
	message, err := c.cfg.Decoder.DecodeMessage(ctx, r.Value)
	if err != nil {
		c.cfg.Logger.WarnContext(ctx, "failed to decode record", "topic", r.Topic, "partition", r.Partition, "offset", r.Offset, "error", err)
	}
	if !c.isCancel(r) {
		if m, ok := message.(*schemas.CompensationRequested); ok {
			out.Begin = &sagastore.Begin{Saga: saga.ID(m.SagaID), Fresh: time.Since(c.polledAt) < visibilityWait}
		}
		out.Skip = out.Begin == nil
		return out
	}
	m, fault := inbox.Read(r)
	if fault != "" {
		out.DeadLetter = inbox.DeadLetter(r, fault)
		return out
	}
	out.Cancel = &sagastore.Cancel{
		Event: m.ID, Aggregate: sagastore.Key{Type: schemas.AggregateOrder, ID: m.Key}, Version: m.Version, Reason: "canceled",
	}
	if body, ok := message.(*schemas.OrderCanceled); ok {
		out.Cancel.Reason = body.Why()
	}
	return out
}
