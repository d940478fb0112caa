package outcome

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/producer/sample/order"
	"github.com/ebbline/ebb/schemas"
)

const (
	// schemaWait is how long records are retried when their schema is missing from the registry,
	// whose replica may be lagging or being restored.
	schemaWait = 10 * time.Minute
	// After a transaction, the next poll waits delayPerOutcome for each outcome stored beyond the
	// first, up to maxDelay. Outcomes then share transactions under load, and are not delayed otherwise.
	delayPerOutcome = time.Millisecond
	maxDelay        = 20 * time.Millisecond
)

// Store applies outcomes.
type Store interface {
	// ApplyOutcomes applies the outcomes atomically. It returns an *order.UnstorableError if one of
	// them can never be stored.
	ApplyOutcomes(ctx context.Context, outcomes []order.Outcome) ([]order.Effect, error)
	// SaveDeadLetter stores a record that cannot be applied. It may be called more than once for the
	// same record.
	SaveDeadLetter(ctx context.Context, r *kgo.Record, cause error) error
}

// Decoder decodes record values. It is implemented by *schemas.Codec.
type Decoder interface {
	DecodeMessage(ctx context.Context, value []byte) (schemas.Event, error)
}

// Config configures Run. All fields are required.
type Config struct {
	process.Env
	Store   Store
	Decoder Decoder
}

// Group returns the consumer group in which the service reads outcomes.
func Group(ns names.Namespace) string { return ns.Group("producer") }

// Run applies outcomes until ctx is canceled and then returns nil. It returns an error on an
// unrecoverable failure.
func Run(ctx context.Context, cfg Config) error {
	c := &consumer{cfg: cfg, missing: map[int]time.Time{}}
	group, err := groupconsumer.New(groupconsumer.Config{
		Env: cfg.Env, Group: Group(cfg.Namespace), Topics: []string{cfg.Namespace.Topic(schemas.AggregateSaga)},
		Offsets: noStoredOffsets, Handle: c.handle, Skip: irrelevant,
		Ready: func(ctx context.Context, _ bool) error { sleep.For(ctx, time.Until(c.next)); return ctx.Err() },
	})
	if err != nil {
		return fmt.Errorf("outcomes: %w", err)
	}
	return group.Run(ctx)
}

// noStoredOffsets makes the consumer resume from the offsets of its group.
func noStoredOffsets(context.Context) (map[topics.TopicPartition]topics.Position, error) {
	return nil, nil
}

type consumer struct {
	cfg     Config
	next    time.Time         // earliest start of the next transaction
	missing map[int]time.Time // when each schema ID was first found missing
}

// handle applies the records' outcomes in a single transaction.
func (c *consumer) handle(ctx context.Context, _ map[string][16]byte, records []*kgo.Record) error {
	var decoded []*kgo.Record
	var outcomes []order.Outcome
	for _, r := range records {
		if irrelevant(r) {
			continue
		}
		out, err := Read(ctx, c.cfg.Decoder, r)
		if err != nil {
			if err := c.undecodable(ctx, r, err); err != nil {
				return err
			}
		} else if out.OrderID != 0 { // the store would wait for an unknown order to become visible
			decoded = append(decoded, r)
			outcomes = append(outcomes, out)
		}
	}
	c.next = time.Now().Add(min(time.Duration(len(outcomes)-1)*delayPerOutcome, maxDelay))
	return c.apply(ctx, decoded, outcomes)
}

// undecodable dead-letters the record, or returns err if a retry might succeed.
func (c *consumer) undecodable(ctx context.Context, r *kgo.Record, err error) error {
	if _, unavailable := errors.AsType[*schemas.UnavailableError](err); unavailable || ctx.Err() != nil {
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

func (c *consumer) deadLetter(ctx context.Context, r *kgo.Record, cause error) error {
	if failed := c.cfg.Store.SaveDeadLetter(ctx, r, cause); failed != nil {
		return fmt.Errorf("store dead letter: %w", failed)
	}
	c.cfg.Logger.ErrorContext(ctx, "stored a saga outcome in orders.dead_letters",
		"partition", r.Partition, "offset", r.Offset, "error", cause)
	return nil
}

// apply stores the outcomes as a batch, falling back to one at a time if any is unstorable.
func (c *consumer) apply(ctx context.Context, records []*kgo.Record, outcomes []order.Outcome) error {
	if len(outcomes) == 0 {
		return nil
	}
	effects, err := c.cfg.Store.ApplyOutcomes(ctx, outcomes)
	if err == nil {
		return c.deadLetterUnknown(ctx, records, effects)
	}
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

// deadLetterUnknown dead-letters the outcomes of orders that the database does not have.
func (c *consumer) deadLetterUnknown(ctx context.Context, records []*kgo.Record, effects []order.Effect) error {
	for i, effect := range effects {
		if effect != order.UnknownOrder {
			continue
		}
		if err := c.deadLetter(ctx, records[i], errors.New("the order does not exist")); err != nil {
			return err
		}
	}
	return nil
}

// irrelevant reports whether the record is a tombstone or an event that does not affect orders. It
// returns false if the type header is missing, so that the value is decoded.
func irrelevant(r *kgo.Record) bool {
	if r.Value == nil {
		return true
	}
	kind := order.Trigger(topicread.Header(r, schemas.HeaderEventType))
	return kind != "" && !kind.IsOutcome()
}

// Read decodes the outcome from a saga topic record.
func Read(ctx context.Context, d Decoder, r *kgo.Record) (order.Outcome, error) {
	message, err := d.DecodeMessage(ctx, r.Value)
	if err != nil {
		return order.Outcome{}, err
	}
	out, err := FromMessage(message)
	// Saga events share one layout, so a reassigned schema ID would turn one outcome into another.
	if header := order.Trigger(topicread.Header(r, schemas.HeaderEventType)); err == nil && header != "" && header != out.Kind {
		return order.Outcome{}, fmt.Errorf("the event type is %s, but the schema ID refers to %s", header, out.Kind)
	}
	return out, err
}

// FromMessage converts a saga event to an outcome. If the saga's aggregate is not one of this
// service's orders, OrderID is 0, which matches no order.
func FromMessage(message schemas.Event) (order.Outcome, error) {
	event, ok := message.(*schemas.SagaEvent)
	if !ok {
		return order.Outcome{}, fmt.Errorf("expected a saga event, got %T", message)
	}
	return order.Outcome{
		OrderID: orderID(event), SagaID: event.SagaID.String(), Kind: order.Trigger(event.Type),
		Revision: event.Revision, Reason: event.Reason, Canceled: event.Canceled,
		RemainingEffects: strings.Join(event.RemainingEffects, ", "), GivenUp: strings.Join(event.GivenUp, ", "),
	}, nil
}

// orderID returns the ID of the saga's order, or 0 if its aggregate is not an order.
func orderID(event *schemas.SagaEvent) int64 {
	if isForeign(event) {
		return 0
	}
	id, err := strconv.ParseInt(event.AggregateID, 10, 64)
	if err != nil {
		return 0
	}
	return id
}

// isForeign reports whether the event belongs to another source. Events written before the field
// aggregateType existed have none.
func isForeign(event *schemas.SagaEvent) bool {
	return event.AggregateType != "" && event.AggregateType != schemas.AggregateOrder
}
