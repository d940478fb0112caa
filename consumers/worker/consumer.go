package worker

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/kafka/groupconsumer"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/schemas"
)

// Default backpressure limits; see ConsumerConfig.
const (
	DefaultMaxDue     = 10_000
	DefaultMaxBlocked = 200
)

// ConsumerConfig says which events a destination gets.
type ConsumerConfig struct {
	// Process does the work. Required.
	Process *Process
	// Destination that gets the events. Required.
	Destination Destination
	// Decoder of record values. Required.
	Decoder inbox.Decoder
	// Brokers and KafkaOptions say how to reach Kafka. Brokers is required.
	Brokers      []string
	KafkaOptions []kgo.Opt
	// Envelope names the headers of the records. The zero value means those of the contract.
	Envelope inbox.Envelope
	// MaxDue is how many steps may be due before reading pauses. Zero means 10,000.
	MaxDue int
	// MaxBlocked is how many steps may wait behind others of their aggregates before reading pauses: the more events wait, the more the next
	// one costs. Zero means 200.
	MaxBlocked int
}

// Consumer reads the events of one destination and makes its forward calls. Make it with NewConsumer, then call Run once.
type Consumer struct {
	cfg    ConsumerConfig
	group  string
	topic  string
	calls  *caller
	reader *groupconsumer.Consumer
	since  intakeSince
	// failing is the error of the last attempt to store records.
	failing atomic.Pointer[error]
}

// NewConsumer checks the configuration; it does not connect.
func NewConsumer(cfg ConsumerConfig) (*Consumer, error) {
	if err := cfg.Envelope.Validate(); err != nil {
		return nil, fmt.Errorf("worker: ConsumerConfig.Envelope: %w", err)
	}
	calls := cfg.Process.caller(cfg.Destination, saga.Do)
	calls.decoder = cfg.Decoder
	cfg.MaxDue = cmp.Or(cfg.MaxDue, DefaultMaxDue)
	cfg.MaxBlocked = cmp.Or(cfg.MaxBlocked, DefaultMaxBlocked)
	c := &Consumer{cfg: cfg, group: "ebb." + cfg.Destination.Name, topic: schemas.TopicPrefix + calls.dest.Aggregate, calls: calls}
	var err error
	c.reader, err = groupconsumer.New(groupconsumer.Config{
		Brokers: cfg.Brokers, Options: cfg.KafkaOptions, Group: c.group, Topics: []string{c.topic}, Logger: calls.log,
		Offsets: c.positions, Since: c.addedAt, StartBy: c.addedOffset, Handle: c.take, Ready: c.ready,
	})
	return c, err
}

// Run works until ctx ends, and then stops in order: it reads no new records, starts no new calls, gives calls in flight the grace period,
// gives back the claims of those that are cut off, and leaves the group. It returns nil after an orderly stop, else the error that ended
// it.
func (c *Consumer) Run(ctx context.Context) error { return c.calls.run(ctx, c.readTopic) }
