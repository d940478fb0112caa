package monitor

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafkaclient"
	"github.com/ebbline/ebb/internal/sleep"
	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/schemas"
)

// CanaryAggregate is the aggregate type of canary events. Their topic is CanaryTopic, which nothing else reads.
const (
	CanaryAggregate = "canary"
	CanaryTopic     = schemas.TopicPrefix + CanaryAggregate
	canaryType      = "Canary"
)

// CanaryConfig configures a Canary. All fields but KafkaOptions, Every and Late are required.
type CanaryConfig struct {
	Pool *pgxpool.Pool
	// Table is the outbox for canary events.
	Table outbox.Table
	// Brokers are the seed brokers. The topic must exist.
	Brokers []string
	// KafkaOptions are added to the client: TLS, SASL.
	KafkaOptions []kgo.Opt
	// Every is the interval between events. Zero: 10 seconds.
	Every time.Duration
	// Late is how long an event may take before that is a problem. Zero: 1 minute.
	Late       time.Duration
	Registerer prometheus.Registerer
	Logger     *slog.Logger
}

// Canary sends events from an outbox to Kafka and measures how long they take. Create it with NewCanary.
type Canary struct {
	cfg    CanaryConfig
	client *kgo.Client
	// key identifies this process: records of others are skipped.
	key string

	latency prometheus.Histogram

	mu      sync.Mutex
	sent    map[string]time.Time // events that have not arrived, by id
	problem error                // of the last one that has
}

// NewCanary creates the client and registers the metrics.
func NewCanary(cfg CanaryConfig) (*Canary, error) {
	cfg.Every, cfg.Late = cmp.Or(cfg.Every, 10*time.Second), cmp.Or(cfg.Late, time.Minute)
	// From the start of the topic, which is short: the end may be behind the first event by the time that the broker is asked for it.
	client, err := kafkaclient.New(cfg.Brokers, cfg.KafkaOptions,
		kgo.ConsumeTopics(CanaryTopic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	)
	if err != nil {
		return nil, fmt.Errorf("canary: kafka client: %w", err)
	}
	c := &Canary{
		cfg: cfg, client: client, key: uuid.NewString(), sent: map[string]time.Time{},
		latency: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "ebb_commit_to_kafka_seconds",
			Help: "From the commit of an event to its record in Kafka.", Buckets: prometheus.ExponentialBuckets(0.001, 2, 17)}),
	}
	cfg.Registerer.MustRegister(c.latency)
	return c, nil
}

// Run sends and receives until ctx ends.
func (c *Canary) Run(ctx context.Context) error {
	defer c.client.Close()
	var receiving sync.WaitGroup
	receiving.Go(func() { c.receive(ctx) })
	defer receiving.Wait()
	for {
		if err := c.send(ctx); err != nil && ctx.Err() == nil {
			c.cfg.Logger.WarnContext(ctx, "canary: not written", "error", err)
		}
		if !sleep.For(ctx, c.cfg.Every) {
			return nil
		}
	}
}

// Healthy returns an error if events do not arrive or arrive changed.
func (c *Canary) Healthy() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if waited := c.oldest(); c.problem == nil && waited > c.cfg.Late {
		return fmt.Errorf("an event that was committed %s ago is not in Kafka: see the slot (ebb doctor) and the relay or the connector", waited.Round(time.Second))
	}
	return c.problem
}

// oldest returns the age of the oldest event that has not arrived.
func (c *Canary) oldest() (age time.Duration) {
	for _, at := range c.sent {
		age = max(age, time.Since(at))
	}
	return age
}

// payload returns bytes that a text converter would change.
func payload() []byte { return []byte{0x00, 0x01, 0xfe, 0xff, '"', '{'} }

// send commits an event. It records it before the commit, since the event may arrive before the commit returns.
func (c *Canary) send(ctx context.Context) error {
	var id string
	err := pgx.BeginFunc(ctx, c.cfg.Pool, func(tx pgx.Tx) error {
		ids, err := c.cfg.Table.Write(ctx, tx, outbox.Event{
			AggregateType: CanaryAggregate, AggregateID: c.key, Type: canaryType, Payload: payload(), Version: 1, SchemaVersion: 1,
		})
		if err != nil {
			return err
		}
		id = ids[0].String()
		c.mu.Lock()
		defer c.mu.Unlock()
		c.sent[id] = time.Now()
		return nil
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		delete(c.sent, id)
	}
	return err
}

func (c *Canary) receive(ctx context.Context) {
	for {
		fetches := c.client.PollFetches(ctx)
		if ctx.Err() != nil {
			return
		}
		fetches.EachError(func(_ string, _ int32, err error) {
			c.cfg.Logger.WarnContext(ctx, "canary: reading", "error", err)
		})
		fetches.EachRecord(func(r *kgo.Record) { c.arrived(ctx, r) })
	}
}

func (c *Canary) arrived(ctx context.Context, r *kgo.Record) {
	if string(r.Key) != c.key {
		return
	}
	id, problem := inspect(r)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.problem = problem; problem != nil {
		c.cfg.Logger.ErrorContext(ctx, "canary: arrived changed", "topic", r.Topic, "partition", r.Partition, "offset", r.Offset, "error", problem)
	}
	if at, known := c.sent[id]; known { // else a duplicate
		delete(c.sent, id)
		c.latency.Observe(time.Since(at).Seconds())
	}
}

// inspect returns the id in a canary record, and how the record differs from what is expected.
func inspect(r *kgo.Record) (id string, err error) {
	have := map[string]string{}
	for _, h := range r.Headers {
		have[h.Key] = string(h.Value)
	}
	id = have[schemas.HeaderID]
	if parsed, err := uuid.Parse(id); err != nil || parsed.String() != id {
		return id, fmt.Errorf("header %s has %d bytes that are not a UUID as text: set header.converter to SimpleHeaderConverter", schemas.HeaderID, len(id))
	}
	for name, want := range map[string]string{schemas.HeaderEventType: canaryType, schemas.HeaderAggregateVersion: "1", schemas.HeaderSchemaVersion: "1"} {
		if have[name] != want {
			return id, fmt.Errorf("header %s is not %q: compare transforms.outbox.table.fields.additional.placement with debezium/connector.json", name, want)
		}
	}
	if !bytes.Equal(r.Value, payload()) {
		return id, fmt.Errorf("the value has %d bytes and is not the payload: set value.converter to BinaryDataConverter and binary.handling.mode to bytes", len(r.Value))
	}
	return id, nil
}
