package traces

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/schemas"
)

const (
	// exportInterval is the minimum interval between exports. Batching lowers the cost per saga.
	exportInterval = 100 * time.Millisecond
	// lookback is how far back the initial export starts.
	lookback = time.Hour
)

// Decoder decodes record values, as *schemas.Codec does.
type Decoder interface {
	DecodeMessage(ctx context.Context, value []byte) (schemas.Event, error)
}

// Config configures Run. All fields are required. The database is only read.
type Config struct {
	process.Env
	Collector *Collector
	Decoder   Decoder
}

// Run exports traces until ctx is canceled, then returns nil. It returns an error if it cannot
// continue.
func Run(ctx context.Context, cfg Config) error {
	var next time.Time
	started := time.Now()
	group, err := groupconsumer.New(groupconsumer.Config{
		Env: cfg.Env, Skip: isNonTerminal,
		Group: cfg.Namespace.TracesGroup(), Topics: []string{cfg.Namespace.Topic(schemas.AggregateSaga)},
		Handle: func(ctx context.Context, _ map[string][16]byte, records []*kgo.Record) error {
			next = time.Now().Add(exportInterval)
			return cfg.export(ctx, records)
		},
		Ready: func(ctx context.Context, _ bool) error { sleep.For(ctx, time.Until(next)); return ctx.Err() },
		Since: func(context.Context) (time.Time, error) { return started.Add(-lookback), nil },
		// use the committed offsets
		Offsets: func(context.Context) (map[topics.TopicPartition]topics.Position, error) { return nil, nil },
		// all members share the collector
		FailureTimeout: math.MaxInt64,
	})
	if err != nil {
		return fmt.Errorf("traces: %w", err)
	}
	return group.Run(ctx)
}

// isNonTerminal reports whether the record is anything other than a saga's terminal event.
func isNonTerminal(r *kgo.Record) bool {
	kind := string(topicread.Header(r, schemas.HeaderEventType))
	return r.Value == nil || !schemas.EndsSaga(kind)
}

// end is a saga's terminal event with its commit time.
type end struct {
	*schemas.SagaEvent
	at time.Time
}

// export exports the sagas whose terminal events are in records.
func (c Config) export(ctx context.Context, records []*kgo.Record) error {
	var ends []end
	for _, r := range records {
		if isNonTerminal(r) {
			continue
		}
		message, err := c.Decoder.DecodeMessage(ctx, r.Value)
		if _, unavailable := errors.AsType[*schemas.UnavailableError](err); unavailable {
			return err
		}
		event, ok := message.(*schemas.SagaEvent)
		if !ok {
			c.Logger.WarnContext(ctx, "skipped trace: failed to decode the saga's final event",
				"partition", r.Partition, "offset", r.Offset, "error", err)
			continue
		}
		ends = append(ends, end{event, committedAt(r)})
	}
	if len(ends) == 0 {
		return nil
	}
	spans, err := readSpans(ctx, c.Pool, ends)
	if err != nil {
		return err
	}
	return c.Collector.send(ctx, spans, c.Logger)
}

// committedAt returns the timestamp in the event ID, which does not change when a record is
// republished.
func committedAt(r *kgo.Record) time.Time {
	id, err := uuid.ParseBytes(topicread.Header(r, schemas.HeaderID))
	if err != nil {
		return r.Timestamp
	}
	return uuidTime(id, r.Timestamp)
}

// uuidTime returns the timestamp of id if it is a UUIDv7, or else other.
func uuidTime(id uuid.UUID, fallback time.Time) time.Time {
	if id.Version() != 7 {
		return fallback
	}
	return time.Unix(id.Time().UnixTime())
}
