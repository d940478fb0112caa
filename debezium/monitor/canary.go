package monitor

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/loop"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/schemas"
)

// CanaryAggregate is the aggregate type of canary events. Their topic has no other consumers.
const (
	CanaryAggregate = "canary"
	canaryType      = "Canary"
)

// CanaryConfig configures a Canary. The canary's topic must exist.
type CanaryConfig struct {
	process.Env
	// Table is the outbox for canary events.
	Table outbox.Table
	// Interval is the interval between events. Defaults to 10 seconds.
	Interval time.Duration
	// MaxLatency is how long an event may be in flight before the canary is unhealthy. Defaults to 1
	// minute.
	MaxLatency time.Duration
	Registerer prometheus.Registerer
}

// Canary writes test events to an outbox and measures their latency to Kafka. Use NewCanary to
// create one.
type Canary struct {
	cfg    CanaryConfig
	client *kgo.Client
	// key identifies this process. Records with other keys are ignored.
	key string

	latency prometheus.Histogram

	mu      sync.Mutex
	sent    map[string]time.Time // in-flight events by ID
	problem error                // validation error of the last event received
}

// NewCanary creates the client and registers the metrics.
func NewCanary(cfg CanaryConfig) (*Canary, error) {
	cfg.Interval = cmp.Or(cfg.Interval, 10*time.Second)
	cfg.MaxLatency = cmp.Or(cfg.MaxLatency, time.Minute)
	// Consume from the start of the topic, which is small. By the time the client fetched the end
	// offset, it could already be past the first event.
	client, err := cfg.Kafka.NewClient(
		kgo.ConsumeTopics(cfg.Namespace.Topic(CanaryAggregate)), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	)
	if err != nil {
		return nil, fmt.Errorf("canary: kafka client: %w", err)
	}
	c := &Canary{
		cfg: cfg, client: client, key: uuid.NewString(), sent: map[string]time.Time{},
		latency: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "ebb_commit_to_kafka_seconds",
			Help: "Latency from the commit of a canary event to its arrival in Kafka.", Buckets: prometheus.ExponentialBuckets(0.001, 2, 17)}),
	}
	cfg.Registerer.MustRegister(c.latency)
	return c, nil
}

// Run sends and receives canary events until ctx is canceled.
func (c *Canary) Run(ctx context.Context) error {
	defer c.client.Close()
	var receiving sync.WaitGroup
	receiving.Go(func() { c.receive(ctx) })
	defer receiving.Wait()
	sends := loop.Loop{Name: "write a canary event", Interval: c.cfg.Interval, Timeout: time.Minute, LogOnly: true, Logger: c.cfg.Logger}
	sends.Run(ctx, c.send)
	return nil
}

// Healthy returns an error if events are overdue or were altered in transit.
func (c *Canary) Healthy() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if waited := c.oldest(); c.problem == nil && waited > c.cfg.MaxLatency {
		return fmt.Errorf("an event committed %s ago has not reached Kafka: check the slot and the relay or connector with %s",
			waited.Round(time.Second), suggest.StatusAll().Code())
	}
	return c.problem
}

// oldest returns the age of the oldest in-flight event.
func (c *Canary) oldest() (age time.Duration) {
	for _, at := range c.sent {
		age = max(age, time.Since(at))
	}
	return age
}

// payload returns bytes that a text converter would corrupt.
func payload() []byte { return []byte{0x00, 0x01, 0xfe, 0xff, '"', '{'} }

// send commits an event. It marks the event as in flight first, because the record may arrive
// before the commit returns.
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
			c.cfg.Logger.WarnContext(ctx, "canary: fetch failed", "error", err)
		})
		fetches.EachRecord(func(r *kgo.Record) { c.recordArrival(ctx, r) })
	}
}

func (c *Canary) recordArrival(ctx context.Context, r *kgo.Record) {
	if string(r.Key) != c.key {
		return
	}
	id, problem := verifyRecord(r)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.problem = problem
	if problem != nil {
		c.cfg.Logger.ErrorContext(ctx, "canary: record does not match the event", "topic", r.Topic,
			"partition", r.Partition, "offset", r.Offset, "error", problem)
	}
	if at, known := c.sent[id]; known { // otherwise a duplicate
		delete(c.sent, id)
		c.latency.Observe(time.Since(at).Seconds())
	}
}

// verifyRecord returns the ID of a canary record, and an error if its headers or value are not as
// expected.
func verifyRecord(r *kgo.Record) (id string, err error) {
	have := map[string]string{}
	for _, h := range r.Headers {
		have[h.Key] = string(h.Value)
	}
	id = have[schemas.HeaderID]
	if !isCanonicalUUID(id) {
		return id, fmt.Errorf("header %s (%d bytes) is not a UUID string: set header.converter to SimpleHeaderConverter",
			schemas.HeaderID, len(id))
	}
	for name, want := range map[string]string{
		schemas.HeaderEventType: canaryType, schemas.HeaderAggregateVersion: "1", schemas.HeaderSchemaVersion: "1",
	} {
		if have[name] != want {
			return id, fmt.Errorf("header %s is not %q: compare transforms.outbox.table.fields.additional.placement with debezium/connector.json",
				name, want)
		}
	}
	if !bytes.Equal(r.Value, payload()) {
		return id, fmt.Errorf("record value (%d bytes) differs from the payload: "+
			"set value.converter to BinaryDataConverter and binary.handling.mode to bytes", len(r.Value))
	}
	return id, nil
}

func isCanonicalUUID(text string) bool {
	id, err := uuid.Parse(text)
	return err == nil && id.String() == text
}
