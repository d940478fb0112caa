package outcome

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/sleep"
	"github.com/ebbline/ebb/kafka/groupconsumer"
	"github.com/ebbline/ebb/kafka/topicread"
	"github.com/ebbline/ebb/producer/order"
	"github.com/ebbline/ebb/schemas"
)

// Group is the consumer group.
const Group = schemas.GroupOrderService

const (
	// schemaWait is how long records wait for a schema that the registry does not have: a replica of it may lag, or is being restored.
	schemaWait = 10 * time.Minute
	// every is the minimum time between two transactions: the more outcomes share one, the less each costs.
	every = 20 * time.Millisecond
)

// Store applies outcomes.
type Store interface {
	// ApplyOutcomes applies all outcomes or none. An *order.UnstorableError means that one of them can never be stored.
	ApplyOutcomes(ctx context.Context, outcomes []order.Outcome) ([]order.Effect, error)
	// Ping returns an error if the database is unavailable.
	Ping(ctx context.Context) error
}

// Decoder decodes record values, as *schemas.Codec does.
type Decoder interface {
	DecodeMessage(ctx context.Context, value []byte) (schemas.Event, error)
}

// Config of Run. All fields are required, Options aside.
type Config struct {
	Brokers []string
	// Options are added to the Kafka client's, for TLS and SASL.
	Options []kgo.Opt
	Store   Store
	Decoder Decoder
	// DeadLetter stores a record that cannot be processed, with the reason. It may be called again for the same record.
	DeadLetter func(ctx context.Context, r *kgo.Record, why error) error
	Logger     *slog.Logger
}

// Run applies outcomes until ctx ends, then returns nil. It returns an error if it cannot continue.
func Run(ctx context.Context, cfg Config) error {
	c := &consumer{cfg: cfg, missing: map[int]time.Time{}}
	group, err := groupconsumer.New(groupconsumer.Config{
		Brokers: cfg.Brokers, Options: cfg.Options, Group: Group, Topics: []string{schemas.TopicSaga}, Logger: cfg.Logger,
		Handle: c.handle, Skip: irrelevant,
		Ready: func(ctx context.Context) error { sleep.For(ctx, time.Until(c.next)); return ctx.Err() },
		// The offsets are those of the group: applying an outcome again changes nothing.
		Offsets: func(ctx context.Context) (map[groupconsumer.TopicPartition]groupconsumer.Offset, error) {
			return nil, cfg.Store.Ping(ctx)
		},
	})
	if err != nil {
		return fmt.Errorf("outcomes: %w", err)
	}
	return group.Run(ctx)
}

type consumer struct {
	cfg     Config
	next    time.Time         // of the next transaction
	missing map[int]time.Time // when a schema, by id, was first not in the registry
}

// handle applies the outcomes in the records, in one transaction.
func (c *consumer) handle(ctx context.Context, _ map[string][16]byte, records []*kgo.Record) error {
	c.next = time.Now().Add(every)
	var given []*kgo.Record
	var outcomes []order.Outcome
	for _, r := range records {
		if irrelevant(r) {
			continue
		}
		out, err := Read(ctx, c.cfg.Decoder, r)
		if err == nil {
			given, outcomes = append(given, r), append(outcomes, out)
			continue
		}
		if err := c.undecodable(ctx, r, err); err != nil {
			return err
		}
	}
	return c.apply(ctx, given, outcomes)
}

// undecodable stores the record as a dead letter, or returns an error if a later attempt may decode it.
func (c *consumer) undecodable(ctx context.Context, r *kgo.Record, err error) error {
	if _, away := errors.AsType[*schemas.UnavailableError](err); away || ctx.Err() != nil {
		return err
	}
	if unknown, ok := errors.AsType[*schemas.UnknownSchemaError](err); ok {
		if c.missing[unknown.ID].IsZero() {
			c.missing[unknown.ID] = time.Now()
		}
		if time.Since(c.missing[unknown.ID]) < schemaWait {
			return err
		}
	}
	return c.deadLetter(ctx, r, err)
}

func (c *consumer) deadLetter(ctx context.Context, r *kgo.Record, why error) error {
	if failed := c.cfg.DeadLetter(ctx, r, why); failed != nil {
		return fmt.Errorf("store a dead letter: %w", failed)
	}
	c.cfg.Logger.ErrorContext(ctx, "outcomes: a record became a dead letter", "partition", r.Partition, "offset", r.Offset, "error", why)
	return nil
}

// apply stores the outcomes together, or one by one if one of them can never be stored.
func (c *consumer) apply(ctx context.Context, records []*kgo.Record, outcomes []order.Outcome) error {
	if len(outcomes) == 0 {
		return nil
	}
	_, err := c.cfg.Store.ApplyOutcomes(ctx, outcomes)
	if _, never := errors.AsType[*order.UnstorableError](err); !never {
		return err
	}
	if len(outcomes) == 1 {
		return c.deadLetter(ctx, records[0], err)
	}
	for i := range outcomes {
		if err := c.apply(ctx, records[i:i+1], outcomes[i:i+1]); err != nil {
			return err
		}
	}
	return nil
}

// irrelevant reports whether the record is a tombstone or an event that changes no order. Without a type the value decides.
func irrelevant(r *kgo.Record) bool {
	if r.Value == nil {
		return true
	}
	switch order.Trigger(topicread.Header(r, schemas.HeaderEventType)) {
	case "", order.SagaCompleted, order.SagaCompensated, order.SagaParked, order.SagaResumed, order.SagaKept:
		return false
	}
	return true
}

// Read returns the outcome in a record of the saga topic.
func Read(ctx context.Context, d Decoder, r *kgo.Record) (order.Outcome, error) {
	message, err := d.DecodeMessage(ctx, r.Value)
	if err != nil {
		return order.Outcome{}, err
	}
	out, err := Of(message)
	// Saga events share one layout, so a reassigned schema id would turn one outcome into another.
	if header := order.Trigger(topicread.Header(r, schemas.HeaderEventType)); err == nil && header != "" && header != out.Kind {
		return order.Outcome{}, fmt.Errorf("the event type is %s, but the schema id is that of %s", header, out.Kind)
	}
	return out, err
}

// Of returns the outcome in a saga event. If the saga's aggregate is not an order of this service, OrderID is 0, which no order has.
func Of(message schemas.Event) (order.Outcome, error) {
	event, ok := message.(*schemas.SagaEvent)
	if !ok {
		return order.Outcome{}, fmt.Errorf("the value is not a saga event but %T", message)
	}
	id, err := strconv.ParseInt(event.AggregateID, 10, 64)
	if err != nil {
		id = 0
	}
	return order.Outcome{
		OrderID: id, SagaID: event.SagaID.String(), Kind: order.Trigger(event.Type),
		Revision: event.Revision, Reason: event.Reason,
	}, nil
}
