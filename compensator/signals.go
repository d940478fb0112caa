package compensator

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// signals handles the records of the compensation topic.
type signals struct {
	cfg Config
	// polledAt is when the records being handled were first tried; zero between polls.
	polledAt time.Time
}

// visibilityWait is how long a poll waits for a saga that is not visible yet. After that the
// request is skipped, and the sweeper finds the saga.
const visibilityWait = 2 * time.Second

func (s *signals) handleRecords(ctx context.Context, ids map[string][16]byte, records []*kgo.Record) error {
	if s.polledAt.IsZero() {
		s.polledAt = time.Now()
	}
	list := make([]sagastore.Signal, len(records))
	decodeCtx, cancel := context.WithTimeout(ctx, inbox.RegistryTimeout)
	defer cancel()
	for i, r := range records {
		list[i] = s.toSignal(decodeCtx, r)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	err := s.cfg.Store.Compensations.Compensate(ctx, sagastore.Reader{Name: s.cfg.Namespace.CompensatorGroup(), TopicIDs: ids}, list)
	if err == nil {
		s.polledAt = time.Time{}
	}
	return err
}

func isTombstone(r *kgo.Record) bool { return r.Value == nil }

// toSignal converts a record to a signal. An undecodable body is tolerated, because the sweeper
// covers a missed compensation request.
func (s *signals) toSignal(ctx context.Context, r *kgo.Record) sagastore.Signal {
	out := sagastore.Signal{Position: inbox.PositionOf(r)}
	if isTombstone(r) {
		return out
	}
	message, err := s.cfg.Decoder.DecodeMessage(ctx, r.Value)
	if err != nil {
		s.cfg.Logger.WarnContext(ctx, "failed to decode record", "topic", r.Topic, "partition", r.Partition, "offset", r.Offset, "error", err)
		return out
	}
	if m, ok := message.(*schemas.CompensationRequested); ok {
		out.Begin = &sagastore.Begin{Saga: saga.ID(m.SagaID), Fresh: time.Since(s.polledAt) < visibilityWait}
	}
	return out
}
