package worker_test

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// destination is the name of the destination under test.
const destination = "billing"

const group = "ebb." + destination

// fixture is a test fixture with a saga store, a Kafka stream and a fake destination.
type fixture struct {
	t            *testing.T
	pool         *pgxpool.Pool
	store        *sagastore.Store
	kafka        *stream.Stream
	fakeEndpoint *fakeEndpoint
	logs         *testkit.Log
}

func setup(t *testing.T, change ...func(*sagastore.Destination)) *fixture {
	t.Helper()
	return setupOn(t, 2, change...)
}

func setupOn(t *testing.T, partitions int32, change ...func(*sagastore.Destination)) *fixture {
	t.Helper()
	dsn := testkit.DB(t, sagastore.Migrate, testkit.OrderSource)
	b := &fixture{t: t, pool: testkit.Pool(t, dsn), kafka: stream.New(t, partitions), fakeEndpoint: newFakeEndpoint(), logs: &testkit.Log{}}
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(b.pool), Encoder: b.kafka.Codec})
	require.NoError(t, err)
	b.store = store
	d := sagastore.Destination{
		Name: destination, Hash: "v1", Source: []byte("destination: billing"), Aggregate: "order",
		EventTypes: []string{"OrderCreated"},
		Rules: saga.Rules{
			Idempotency: saga.SameResponse, MaxAttempts: 4,
			BackoffBase: 5 * time.Millisecond, BackoffMax: 20 * time.Millisecond, MaxElapsed: time.Hour,
		},
	}
	for _, f := range change {
		f(&d)
	}
	_, err = storetest.Replace(t.Context(), store, []sagastore.Destination{d})
	require.NoError(t, err)
	return b
}

// settings configures a process with one destination and its consumer.
type settings struct {
	worker.ProcessConfig
	worker.Destination
	worker.ConsumerConfig
}

func (b *fixture) settings() settings {
	env := testkit.Env(b.pool, b.kafka.Brokers...)
	env.Kafka.Options = []kgo.Opt{kgo.FetchMaxWait(50 * time.Millisecond), kgo.MetadataMinAge(50 * time.Millisecond)}
	env.Logger = slog.New(slog.NewTextHandler(b.logs, &slog.HandlerOptions{Level: slog.LevelDebug}))
	return settings{
		worker.ProcessConfig{Env: env, Store: b.store, Worker: "w1", PollInterval: 200 * time.Millisecond},
		worker.Destination{
			Name: destination, Aggregate: "order", Endpoint: b.fakeEndpoint, Timeout: time.Minute, LeaseMargin: time.Minute,
			Limits: config.Limits{Concurrency: 16, BreakerThreshold: 3, ProbeInterval: 10 * time.Millisecond, ProbeMax: 40 * time.Millisecond},
		},
		worker.ConsumerConfig{Decoder: b.kafka.Codec},
	}
}

// consumer returns a consumer with its own Process, and a function that stops the Process.
func (b *fixture) consumer(ctx context.Context, s settings) (*worker.Consumer, func()) {
	b.t.Helper()
	p := worker.NewProcess(s.ProcessConfig)
	s.ConsumerConfig.Process = p
	s.ConsumerConfig.Destination = s.Destination
	c, err := worker.NewConsumer(s.ConsumerConfig)
	require.NoError(b.t, err)
	return c, p.Start(ctx)
}

// running is a running consumer.
type running struct {
	consumer *worker.Consumer
	t        *testing.T
	stop     context.CancelFunc
	done     chan error
}

// start runs a consumer until the test ends.
func (b *fixture) start(change ...func(*settings)) *running {
	b.t.Helper()
	set := b.settings()
	for _, f := range change {
		f(&set)
	}
	ctx, cancel := context.WithCancel(context.Background())
	c, flush := b.consumer(ctx, set)
	run := &running{c, b.t, cancel, make(chan error, 1)}
	go func() {
		err := c.Run(ctx)
		flush()
		run.done <- err
		close(run.done)
	}()
	b.t.Cleanup(func() {
		b.fakeEndpoint.unblock()
		cancel()
		_ = testkit.Receive(b.t, run.done, "the consumer to exit")
	})
	return run
}

// end stops the consumer and checks that it exits without error.
func (r *running) end() {
	r.t.Helper()
	r.stop()
	require.NoError(r.t, testkit.Receive(r.t, r.done, "the consumer to exit"))
}

// createOrders publishes OrderCreated for each order in [from, to].
func (b *fixture) createOrders(from, to int64) {
	b.t.Helper()
	for n := from; n <= to; n++ {
		b.kafka.Created(n)
	}
}

// count runs a query that returns one integer.
func (b *fixture) count(sql string, args ...any) int {
	b.t.Helper()
	var n int
	require.NoError(b.t, b.pool.QueryRow(context.Background(), sql, args...).Scan(&n))
	return n
}

// sagas counts sagas in a state.
func (b *fixture) sagas(state saga.State) int {
	b.t.Helper()
	return b.count("SELECT count(*) FROM ebb.sagas WHERE state = $1", state.String())
}

func (b *fixture) awaitCompleted(n int) {
	b.t.Helper()
	b.until(func() (bool, string) {
		got := b.sagas(saga.Completed)
		return got == n, fmt.Sprintf("%d sagas completed of %d", got, n)
	})
}

func (b *fixture) until(cond func() (bool, string)) {
	b.t.Helper()
	testkit.Eventually(b.t, cond)
}

// step holds the columns of ebb.steps that tests assert on.
type step struct {
	State, Reason  string
	Attempt, Epoch int
	Maybe          bool
}

func (b *fixture) step(order int64) step {
	b.t.Helper()
	var s step
	err := b.pool.QueryRow(context.Background(), `SELECT state, reason, attempt, epoch, doubt <> '' FROM ebb.steps
		WHERE saga_id = $1 AND destination = $2 AND direction = 'do'`, stream.EventID(order), destination).Scan(&s.State,
		&s.Reason, &s.Attempt, &s.Epoch, &s.Maybe)
	require.NoError(b.t, err)
	return s
}

// storedOffset returns the stored offset of an order topic partition, or -1 if there is none.
func (b *fixture) storedOffset(partition int32) int64 {
	b.t.Helper()
	got, err := b.store.Inbox.Offsets(context.Background(), group)
	require.NoError(b.t, err)
	if at, ok := got[topics.TopicPartition{Topic: testkit.TopicOrder, Partition: partition}]; ok {
		return at.Next
	}
	return -1
}

// endOffsets returns the end offsets of the order topic.
func (b *fixture) endOffsets() map[int32]int64 {
	b.t.Helper()
	got, err := b.kafka.Admin.ListEndOffsets(context.Background(), testkit.TopicOrder)
	require.NoError(b.t, err)
	out := map[int32]int64{}
	for p, o := range got[testkit.TopicOrder] {
		out[p] = o.Offset
	}
	return out
}

// fakeEndpoint is a fake destination. handle determines the result of each attempt; if it is nil,
// every attempt succeeds.
type fakeEndpoint struct {
	mu          sync.Mutex
	calls       []sagastore.Claimed
	flying      int
	limit       int
	effects     map[string]int // by Idempotency-Key
	handle      func(ctx context.Context, c sagastore.Claimed, nth int) sagastore.AttemptResult
	freezeProxy chan struct{}
}

func newFakeEndpoint() *fakeEndpoint {
	return &fakeEndpoint{effects: map[string]int{}, freezeProxy: make(chan struct{})}
}

// TestConditions implements worker.Endpoint. Every condition is false.
func (*fakeEndpoint) TestConditions(v *sagastore.Version, _ sagastore.Claimed, _ map[string]sagastore.Response) saga.Verdict {
	if v.Rules.Conditional {
		return saga.VerdictNoCall
	}
	return saga.VerdictCall
}

// Prepare implements worker.Endpoint.
func (w *fakeEndpoint) Prepare(_ context.Context, c sagastore.Claimed, _ map[string]sagastore.Response) sagastore.Prepared {
	return sagastore.Prepared{Content: []byte("charge " + c.Aggregate.ID)}
}

// Attempt implements worker.Endpoint.
func (w *fakeEndpoint) Attempt(ctx context.Context, c sagastore.Claimed) sagastore.AttemptResult {
	w.mu.Lock()
	w.calls = append(w.calls, c)
	nth := len(w.calls)
	w.flying++
	w.limit = max(w.limit, w.flying)
	handle := w.handle
	w.mu.Unlock()
	if handle == nil {
		handle = func(context.Context, sagastore.Claimed, int) sagastore.AttemptResult { return w.succeed(c) }
	}
	stop := handle(ctx, c, nth)
	stop.Exchange.Started = time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.flying--
	return stop
}

// succeed applies the call idempotently and returns a success.
func (w *fakeEndpoint) succeed(c sagastore.Claimed) sagastore.AttemptResult {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.effects[c.Key] = 1
	return sagastore.AttemptResult{
		Result:   saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned},
		Undo:     []byte("refund " + c.Aggregate.ID),
		Exchange: sagastore.Exchange{Sent: true, Status: 200, Body: []byte(`{"id":"ch-` + c.Aggregate.ID + `"}`)},
	}
}

func (w *fakeEndpoint) on(handle func(ctx context.Context, c sagastore.Claimed, nth int) sagastore.AttemptResult) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.handle = handle
}

// block blocks until open is called or ctx is canceled.
func (w *fakeEndpoint) block(ctx context.Context) error {
	select {
	case <-w.freezeProxy:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// unblock unblocks all calls to held.
func (w *fakeEndpoint) unblock() {
	w.mu.Lock()
	defer w.mu.Unlock()
	select {
	case <-w.freezeProxy:
	default:
		close(w.freezeProxy)
	}
}

func (w *fakeEndpoint) all() []sagastore.Claimed {
	w.mu.Lock()
	defer w.mu.Unlock()
	return append([]sagastore.Claimed(nil), w.calls...)
}

func (w *fakeEndpoint) count() int { return len(w.all()) }

// inFlight returns the current and peak number of attempts in flight.
func (w *fakeEndpoint) inFlight() (now, limit int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.flying, w.limit
}

func (w *fakeEndpoint) done() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.effects)
}

// misconfigured returns a 401 result, which is caused by the destination or its configuration
// rather than by an order.
func misconfigured() sagastore.AttemptResult {
	return sagastore.AttemptResult{
		Result: saga.Result{Outcome: saga.OutcomeMisconfigured, Reason: "status 401"},
		Fault:  true, Exchange: sagastore.Exchange{Sent: true, Status: 401},
	}
}

func orderKey(n int64) []byte { return strconv.AppendInt(nil, n, 10) }

// logged counts the occurrences of text in the log.
func (b *fixture) logged(text string) int { return strings.Count(b.logs.String(), text) }
