package bulk

import (
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

func TestMain(m *testing.M) {
	if dsn := os.Getenv(crashEnv); dsn != "" {
		os.Exit(crashChild(dsn))
	}
	testkit.Main(m)
}

type encoder struct{}

func (encoder) Encode(_ context.Context, event schemas.Event) ([]byte, error) {
	return fmt.Appendf(nil, "%T", event), nil
}

var by = sagastore.Action{Who: "ops", Reason: "the gateway is back"}

// bundle is a saga store with a billing destination. The test simulates the destinations.
type bundle struct {
	testing.TB
	dsn   string
	pool  *pgxpool.Pool
	store *sagastore.Store

	mu    sync.Mutex
	calls map[string]int // requests, by destination and saga

	idempotency saga.Idempotency // applies to all destinations
	isHandler   bool
	delay       saga.Delay
	events      []string // subscribed event types
}

func open(t testing.TB, dsn string) (*pgxpool.Pool, *sagastore.Store) {
	t.Helper()
	pool := testkit.Pool(t, dsn)
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(pool), Encoder: encoder{}})
	require.NoError(t, err)
	return pool, store
}

func setup(t testing.TB) *bundle {
	t.Helper()
	b := &bundle{
		TB: t, dsn: testkit.DB(t, sagastore.Migrate, testkit.OrderSource), calls: map[string]int{},
		idempotency: saga.Idempotent, events: []string{"OrderCreated"},
	}
	b.pool, b.store = open(t, b.dsn)
	b.apply("billing")
	return b
}

func (b *bundle) config() inspect.StatusConfig {
	return inspect.StatusConfig{Env: testkit.Env(b.pool), Store: b.store}
}

// apply registers destinations that subscribe to b.events.
func (b *bundle) apply(names ...string) { b.applyVersion("1", names...) }

func (b *bundle) applyVersion(hash string, names ...string) {
	b.Helper()
	var set []sagastore.Destination
	for _, name := range names {
		set = append(set, sagastore.Destination{
			Name: name, Hash: hash, Source: fmt.Appendf(nil, source, name), Aggregate: "order", EventTypes: b.events,
			Rules: saga.Rules{Idempotency: b.idempotency, Handler: b.isHandler, MaxAttempts: 4, BackoffBase: time.Hour, Delay: b.delay},
		})
	}
	_, err := storetest.Replace(b.Context(), b.store, set)
	require.NoError(b, err)
}

const source = `destination: %s
on: OrderCreated
base_url: http://partner.example
idempotent: true
request: { method: POST, url: /calls, body: { orderId: "{{ event.orderId }}" } }
result: [{ succeeded: status == 200 }]
undo: none
rate_limit: { per_second: 10 }
`

func eventID(n int) saga.ID {
	id := saga.ID{6: 0x70, 8: 0x80}
	binary.BigEndian.PutUint32(id[12:], uint32(n))
	return id
}

// parked creates orders 1 to n, each with its billing step parked after a timeout.
func (b *bundle) parked(n int) {
	b.Helper()
	for first := 1; first <= n; first += 500 {
		b.read("billing", first, min(first+500, n+1))
		for b.claim("billing", saga.Do, sagastore.Prepared{Outcome: saga.OutcomeParked, Code: saga.ReasonTimeout}).Settled > 0 {
		}
	}
	require.Equal(b, n, b.count("SELECT count(*) FROM ebb.steps WHERE state = 'PARKED'"))
}

// read ingests the create events of orders in [first, end) as dest's consumer group.
func (b *bundle) read(dest string, first, end int) {
	b.Helper()
	var records []sagastore.Record
	for i := first; i < end; i++ {
		records = append(records, sagastore.Record{
			Position: sagastore.Position{Topic: testkit.TopicOrder, Offset: int64(i)},
			Event: &sagastore.Event{
				ID: eventID(i), Type: "OrderCreated",
				Aggregate: sagastore.Key{Type: "order", ID: strconv.Itoa(i)}, Version: 1,
				Payload: []byte("{}"), Body: fmt.Appendf(nil, `{"customerId":"c-%d","totalAmount":9.90,"currency":"USD"}`, i%2),
			},
		})
	}
	reader := sagastore.Reader{Name: "ebb." + dest, Destination: dest}
	_, err := b.store.Inbox.Ingest(b.Context(), sagastore.Poll{Reader: reader, Records: records})
	require.NoError(b, err)
}

func (b *bundle) claim(dest string, dir saga.Direction, p sagastore.Prepared) sagastore.ClaimBatch {
	got, err := b.store.Steps.Claim(context.WithoutCancel(b.Context()), sagastore.ClaimRequest{
		Destination: dest, Direction: dir, Worker: "w", Limit: 200, Lease: time.Minute,
		Prepare: func(context.Context, sagastore.Claimed, map[string]sagastore.Response) sagastore.Prepared { return p },
	})
	require.NoError(b, err)
	return got
}

// serve responds to all calls until the test finishes. answer receives the number of earlier calls.
func (b *bundle) serve(respond func(before int) saga.Result) {
	b.Helper()
	before := 0
	b.respond(func(c sagastore.Claimed) (saga.Result, []byte) {
		before++
		return respond(before - 1), refund(fmt.Sprintf("TXN-%d", c.Saga[15]))
	})
}

// refund returns the stored undo request for a charge.
func refund(transaction string) []byte {
	return fmt.Appendf(nil, `["POST","","/charges/%s/refund",null,{},{"amount":9.90,"currency":"USD"}]`, transaction)
}

// respond responds to every call with a result and an undo request until the test finishes.
func (b *bundle) respond(respond func(sagastore.Claimed) (saga.Result, []byte)) {
	b.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	b.Cleanup(func() { cancel(); all.Wait() })
	all.Go(func() {
		for ctx.Err() == nil {
			_, err := b.store.Compensations.Sweep(context.WithoutCancel(ctx), 0, 100) // starts compensations, as the compensator does
			require.NoError(b, err)
			var results []sagastore.AttemptResult
			var due []sagastore.Claimed
			for _, dest := range []string{"billing", "shipping"} {
				due = append(due, b.claim(dest, saga.Do, sagastore.Prepared{Content: []byte("charge")}).Claimed...)
				due = append(due, b.claim(dest, saga.Undo, sagastore.Prepared{}).Claimed...)
			}
			for _, c := range due {
				b.mu.Lock()
				b.calls[c.Dest+" "+c.Saga.String()]++
				b.mu.Unlock()
				result, undo := respond(c)
				results = append(results, sagastore.AttemptResult{
					Claimed: c, Worker: "w", Result: result, Undo: undo, Exchange: sagastore.Exchange{Sent: true, Status: 200, Duration: time.Millisecond},
				})
			}
			if len(results) == 0 {
				sleep.For(ctx, 5*time.Millisecond)
				continue
			}
			_, err = b.store.Steps.Record(context.WithoutCancel(ctx), results)
			require.NoError(b, err)
		}
	})
}

func succeed(int) saga.Result {
	return saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned}
}

func reject(int) saga.Result {
	return saga.Result{Outcome: saga.OutcomeRejected, Reason: "status 422", Status: 422}
}

// cancel delivers the cancel event of an order.
func (b *bundle) cancel(order int) {
	b.Helper()
	event := &sagastore.Event{
		ID: eventID(2_000_000 + order), Type: "OrderCanceled", Aggregate: sagastore.Key{Type: "order", ID: strconv.Itoa(order)},
		Version: 2, Body: []byte("{}"),
	}
	poll := sagastore.Poll{Reader: sagastore.Reader{Name: "ebb.compensator.order"}, Records: []sagastore.Record{{Event: event}}}
	_, err := b.store.Inbox.Ingest(b.Context(), poll)
	require.NoError(b, err)
	_, err = b.store.Compensations.Sweep(b.Context(), 0, 100)
	require.NoError(b, err)
}

// run executes operations until the test finishes or stop is called.
func (b *bundle) run() (stop func()) {
	b.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	runner := New(Config{
		Env: testkit.Env(b.pool), Store: b.store, PollInterval: 5 * time.Millisecond,
	})
	go func() { done <- runner.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		require.NoError(b, testkit.Receive(b, done, "the runner to exit"))
	})
	b.Cleanup(stop)
	return stop
}

// start plans and starts an operation. Unlike Preview, it accepts a selection without filters.
func (b *bundle) start(s Selection, rate int) (int64, error) {
	b.Helper()
	plan, err := NewPlan(b.Context(), b.config(), s, rate)
	if err != nil {
		return 0, err
	}
	if plan.Items == 0 {
		return 0, ErrEmptyPlan
	}
	require.NoError(b, plan.save(b.Context(), b.pool, plan.items))
	return Start(b.Context(), b.pool, plan.ID, by)
}

func (b *bundle) retry(s Selection) int64 {
	b.Helper()
	s.Action = Retry
	id, err := b.start(s, 0)
	require.NoError(b, err)
	return id
}

func (b *bundle) plan(s Selection) Plan {
	b.Helper()
	p, err := NewPlan(b.Context(), b.config(), s, 0)
	require.NoError(b, err)
	return p
}

func (b *bundle) operation(id int64) Operation {
	b.Helper()
	o, err := Get(context.WithoutCancel(b.Context()), b.pool, id)
	require.NoError(b, err)
	require.Equal(b, o.Items, o.Pending+o.Released+o.Succeeded+o.Failed+o.Skipped, "item counts must always add up")
	return o
}

// await waits until the operation satisfies the predicate.
func (b *bundle) await(id int64, is func(Operation) bool) (o Operation) {
	b.Helper()
	testkit.Eventually(b, func() (bool, string) {
		o = b.operation(id)
		return is(o), fmt.Sprintf("%+v", o)
	})
	return o
}

func finished(o Operation) bool { return o.EndedAt != nil }

// called returns the number of distinct destination and order pairs called, and the total number of
// calls.
func (b *bundle) called() (orders, calls int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, n := range b.calls {
		calls += n
	}
	return len(b.calls), calls
}

func (b *bundle) count(sql string, args ...any) (n int) {
	b.Helper()
	require.NoError(b, b.pool.QueryRow(context.WithoutCancel(b.Context()), sql, args...).Scan(&n))
	return n
}
