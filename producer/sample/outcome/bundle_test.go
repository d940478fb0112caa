package outcome_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/producer/sample/order"
	"github.com/ebbline/ebb/producer/sample/outcome"
	"github.com/ebbline/ebb/producer/sample/postgres"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/orders"
)

const (
	topic = "outbox.event.saga"
	group = "ebb.producer"
)

func TestMain(m *testing.M) {
	if os.Getenv(crashEnv) != "" {
		os.Exit(crashChild())
	}
	testkit.Main(m)
}

// decoder decodes JSON-encoded saga events. Any other value fails permanently.
type decoder struct {
	mu      sync.Mutex
	failure func(value string) error // returns nil to decode normally
	calls   int
}

func (d *decoder) failWith(failure func(string) error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failure = failure
}

func (d *decoder) DecodeMessage(_ context.Context, value []byte) (schemas.Event, error) {
	d.mu.Lock()
	d.calls++
	failure := d.failure
	d.mu.Unlock()
	if failure != nil {
		if err := failure(string(value)); err != nil {
			return nil, err
		}
	}
	var event schemas.SagaEvent
	return &event, json.Unmarshal(value, &event)
}

// gate wraps the real store with fault injection. It counts effects and failed attempts.
type gate struct {
	*postgres.Store
	mu      sync.Mutex
	failure func([]order.Outcome) error
	seen    map[order.Effect]int
	// deadLetterOutages is the number of attempts to store a dead letter that are still to fail.
	deadLetterOutages int
}

const failed order.Effect = "failed"

func (g *gate) failWith(failure func([]order.Outcome) error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.failure = failure
}

func (g *gate) ApplyOutcomes(ctx context.Context, outcomes []order.Outcome) ([]order.Effect, error) {
	err := g.check(outcomes)
	var effects []order.Effect
	if err == nil {
		effects, err = g.Store.ApplyOutcomes(ctx, outcomes)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.seen == nil {
		g.seen = map[order.Effect]int{}
	}
	if err != nil {
		g.seen[failed]++
	}
	for _, e := range effects {
		g.seen[e]++
	}
	return effects, err
}

func (g *gate) SaveDeadLetter(ctx context.Context, r *kgo.Record, cause error) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.deadLetterOutages > 0 {
		g.deadLetterOutages--
		return errors.New("dead letters are down")
	}
	return g.Store.SaveDeadLetter(ctx, r, cause)
}

func (g *gate) check(outcomes []order.Outcome) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.failure == nil {
		return nil
	}
	return g.failure(outcomes)
}

type bundle struct {
	*testing.T
	brokers []string
	client  *kgo.Client
	dsn     string
	store   *gate
	decoder *decoder
	pool    *pgxpool.Pool
}

type deadLetter struct {
	Partition  int32
	Offset     int64
	Key, Value []byte
	Reason     string
}

func setup(t *testing.T) *bundle {
	t.Helper()
	return setupOn(t, testkit.Kafka(t, map[string]int32{topic: 3}))
}

// setupOn is like setup but uses the given brokers.
func setupOn(t *testing.T, brokers []string) *bundle {
	t.Helper()
	dsn := testkit.DB(t, postgres.Migrate)
	pool := testkit.Pool(t, dsn)
	store := postgres.New(postgres.Config{Pool: pool, Encoder: orders.Encoder{}})
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return &bundle{T: t, brokers: brokers, client: client, dsn: dsn, store: &gate{Store: store}, decoder: &decoder{}, pool: pool}
}

func (b *bundle) config() outcome.Config {
	env := testkit.Env(nil, b.brokers...)
	env.Kafka.Options = []kgo.Opt{kgo.MetadataMinAge(10 * time.Millisecond), kgo.FetchMaxWait(100 * time.Millisecond)}
	return outcome.Config{Env: env, Store: b.store, Decoder: b.decoder}
}

func (b *bundle) deadLetters() []deadLetter {
	b.Helper()
	rows, err := b.pool.Query(b.Context(), "SELECT partition, record_offset, key, value, reason FROM orders.dead_letters")
	require.NoError(b.T, err)
	letters, err := pgx.CollectRows(rows, pgx.RowToStructByPos[deadLetter])
	require.NoError(b.T, err)
	return letters
}

// start runs the consumer and returns a function that stops it and verifies a clean exit.
func (b *bundle) start(cfg outcome.Config) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- outcome.Run(ctx, cfg) }()
	var once sync.Once
	stop = func() {
		once.Do(func() {
			cancel()
			require.NoError(b.T, testkit.Receive(b.T, done, "the consumer to exit"))
		})
	}
	b.Cleanup(stop)
	return stop
}

func (b *bundle) create() order.Order {
	b.Helper()
	amount, err := order.ParseAmount("5", 2)
	require.NoError(b.T, err)
	result, err := b.store.Create(b.Context(), order.New{CustomerID: "c", Amount: amount, Currency: "EUR", ShippingType: order.Domestic},
		order.Request{})
	require.NoError(b.T, err)
	return result.Order
}

func (b *bundle) produce(key, eventType string, value []byte) *kgo.Record {
	b.Helper()
	record := &kgo.Record{Topic: topic, Key: []byte(key), Value: value}
	if eventType != "" {
		record.Headers = []kgo.RecordHeader{{Key: "eventType", Value: []byte(eventType)}}
	}
	require.NoError(b.T, b.client.ProduceSync(b.Context(), record).FirstErr())
	return record
}

func (b *bundle) send(o order.Order, kind order.Trigger, revision int64) *kgo.Record {
	b.Helper()
	return b.produce(o.Number(), string(kind), b.value(o.Number(), o.CreatedEvent, kind, revision))
}

func (b *bundle) value(number, sagaID string, kind order.Trigger, revision int64) []byte {
	b.Helper()
	value, err := json.Marshal(schemas.SagaEvent{Type: string(kind), AggregateID: number, SagaID: uuid.MustParse(sagaID), Revision: revision})
	require.NoError(b.T, err)
	return value
}

func (b *bundle) status(id int64) order.Status {
	o, err := b.store.Get(b.Context(), id)
	require.NoError(b.T, err)
	return o.Status
}

func (b *bundle) waitFor(id int64, want order.Status) {
	b.Helper()
	testkit.Eventually(b.T, func() (bool, string) {
		got := b.status(id)
		return got == want, fmt.Sprintf("order %d is %s", id, got)
	})
}

func (b *bundle) waitSeen(what order.Effect, n int) {
	b.Helper()
	testkit.Eventually(b.T, func() (bool, string) {
		b.store.mu.Lock()
		defer b.store.mu.Unlock()
		return b.store.seen[what] >= n, fmt.Sprint(b.store.seen)
	})
}

// waitCommitted waits until the group has committed all offsets.
func (b *bundle) waitCommitted() {
	b.Helper()
	testkit.Eventually(b.T, func() (bool, string) {
		committed, end := b.offsets()
		return committed == end, fmt.Sprintf("committed %d of %d", committed, end)
	})
}

// offsets returns the group's committed offsets and the topic's end offsets, each summed across
// partitions.
func (b *bundle) offsets() (committed, end int64) {
	b.Helper()
	admin := kadm.NewClient(b.client)
	ends, err := admin.ListEndOffsets(b.Context(), topic)
	require.NoError(b.T, err)
	ends.Each(func(o kadm.ListedOffset) { end += o.Offset })
	fetched, err := admin.FetchOffsets(b.Context(), group)
	if errors.Is(err, kerr.GroupIDNotFound) {
		return 0, end // the group has no member yet
	}
	require.NoError(b.T, err)
	fetched.Each(func(o kadm.OffsetResponse) { committed += max(0, o.At) })
	return committed, end
}
