package compensator_test

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/compensator"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// groups holds the compensator's consumer groups, by topic.
var groups = map[string]string{testkit.TopicCompensation: "ebb.compensator", testkit.TopicOrder: "ebb.compensator.order"}

// fixture is a fixture with a stream and a saga store whose destinations are stock and then
// billing. The test ingests events and records calls on their behalf.
type fixture struct {
	t      *testing.T
	pool   *pgxpool.Pool
	store  *sagastore.Store
	kafka  *stream.Stream
	offset int64
	// pipeline is the store with the role of the services, so that a missing privilege fails a test.
	pipeline *sagastore.Store
}

func setup(t *testing.T) *fixture {
	t.Helper()
	dsn := testkit.DB(t, sagastore.Migrate, testkit.OrderSource)
	b := &fixture{t: t, pool: testkit.Pool(t, dsn), kafka: stream.New(t, 2)}
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(b.pool), Encoder: b.kafka.Codec})
	require.NoError(t, err)
	b.store = store
	b.pipeline, err = sagastore.Open(sagastore.Config{Env: testkit.Env(testkit.Pool(t, dsn+"&role=ebb_pipeline")), Encoder: b.kafka.Codec})
	require.NoError(t, err)
	rules := saga.Rules{Idempotency: saga.SameResponse, MaxAttempts: 4}
	after := rules
	after.After = []string{"stock"}
	set := []sagastore.Destination{
		{Name: "stock", Hash: "s1", Source: []byte("stock"), Aggregate: "order", EventTypes: []string{"OrderCreated"}, Rules: rules},
		{
			Name: "billing", Hash: "b1", Source: []byte("billing"), Aggregate: "order",
			EventTypes: []string{"OrderCreated"}, Rules: after,
		},
	}
	_, err = storetest.Replace(t.Context(), store, set)
	require.NoError(t, err)
	return b
}

// longInterval is longer than any test, so the sweeper finds nothing.
const longInterval = time.Hour

// env returns an environment whose Kafka clients react quickly.
func (b *fixture) env() process.Env {
	env := testkit.Env(b.pool, b.kafka.Brokers...)
	env.Kafka.Options = []kgo.Opt{kgo.FetchMaxWait(50 * time.Millisecond), kgo.MetadataMinAge(50 * time.Millisecond)}
	return env
}

// start runs a compensator until the test finishes. Its sweeper takes over after failingFor.
func (b *fixture) start(failingFor time.Duration, change ...func(*compensator.Config)) *running {
	b.t.Helper()
	cfg := compensator.Config{
		Env: b.env(), Store: b.pipeline, Process: b.process("compensator"), Decoder: b.kafka.Codec,
		SweepInterval: 10 * time.Millisecond, StalledAfter: failingFor,
	}
	for _, f := range change {
		f(&cfg)
	}
	c, err := compensator.New(cfg)
	require.NoError(b.t, err)
	ctx, cancel := context.WithCancel(context.Background())
	run := &running{c, b.t, cancel, make(chan error, 1)}
	go func() {
		run.done <- c.Run(ctx)
		close(run.done)
	}()
	b.t.Cleanup(func() {
		cancel()
		_ = testkit.Receive(b.t, run.done, "the compensator to exit")
	})
	return run
}

type running struct {
	*compensator.Compensator
	t    *testing.T
	stop context.CancelFunc
	done chan error
}

func (r *running) end() {
	r.t.Helper()
	r.stop()
	require.NoError(r.t, testkit.Receive(r.t, r.done, "the compensator to exit"))
}

// read ingests an order's create event, as the destination's consumer does.
func (b *fixture) read(dest string, order int64) {
	b.t.Helper()
	b.offset++
	var id saga.ID
	id, err := saga.ParseID(stream.EventID(order))
	require.NoError(b.t, err)
	rec := sagastore.Record{
		Position: sagastore.Position{Topic: testkit.TopicOrder, Offset: b.offset},
		Event: &sagastore.Event{
			ID: id, Type: "OrderCreated", Aggregate: key(order), Version: 1, Payload: []byte("{}"), Body: []byte("{}"),
		},
	}
	_, err = b.store.Inbox.Ingest(b.t.Context(),
		sagastore.Poll{Reader: sagastore.Reader{Name: "ebb." + dest, Destination: dest}, Records: []sagastore.Record{rec}})
	require.NoError(b.t, err)
}

func key(order int64) sagastore.Key {
	return sagastore.Key{Type: "order", ID: strconv.FormatInt(order, 10)}
}

// claim waits for a due step with the given destination and direction, and claims it.
func (b *fixture) claim(dest string, dir saga.Direction) sagastore.Claimed {
	b.t.Helper()
	var got sagastore.Claimed
	testkit.Eventually(b.t, func() (bool, string) {
		batch, err := b.store.Steps.Claim(b.t.Context(), sagastore.ClaimRequest{
			Destination: dest, Direction: dir, Worker: "w1", Limit: 1, Lease: time.Minute,
			Prepare: func(context.Context, sagastore.Claimed, map[string]sagastore.Response) sagastore.Prepared {
				return sagastore.Prepared{Content: []byte("do " + dest)}
			},
		})
		require.NoError(b.t, err)
		if len(batch.Claimed) > 0 {
			got = batch.Claimed[0]
		}
		return len(batch.Claimed) > 0, "no step is due for " + dest
	})
	return got
}

// end stores the result of an attempt.
func (b *fixture) end(c sagastore.Claimed, outcome saga.Outcome) {
	b.t.Helper()
	m := sagastore.AttemptResult{
		Claimed: c, Worker: "w1", Result: saga.Result{Outcome: outcome, Reason: "status 422"},
		Exchange: sagastore.Exchange{Sent: true, Status: 200},
	}
	if outcome == saga.OutcomeSucceeded {
		m.Result.Reason = ""
		m.Result.UndoMode = saga.UndoPinned
		m.Undo = []byte("undo " + c.Dest)
	}
	errs, err := b.store.Steps.Record(b.t.Context(), []sagastore.AttemptResult{m})
	require.NoError(b.t, err)
	require.NoError(b.t, errs[0])
}

// do claims the next step with the given destination and direction, and records class as its
// outcome.
func (b *fixture) do(dest string, dir saga.Direction, outcome saga.Outcome) {
	b.t.Helper()
	b.end(b.claim(dest, dir), outcome)
}

// rejected creates an order whose stock step succeeded and whose billing step was rejected.
func (b *fixture) rejected(order int64) {
	b.t.Helper()
	b.read("stock", order)
	b.read("billing", order)
	b.do("stock", saga.Do, saga.OutcomeSucceeded)
	b.do("billing", saga.Do, saga.OutcomeRejected)
	require.Equal(b.t, "FAILING", b.state(order))
}

// completed creates an order whose steps both succeeded.
func (b *fixture) completed(order int64) {
	b.t.Helper()
	b.read("stock", order)
	b.read("billing", order)
	b.do("stock", saga.Do, saga.OutcomeSucceeded)
	b.do("billing", saga.Do, saga.OutcomeSucceeded)
	require.Equal(b.t, "COMPLETED", b.state(order))
}

// relay publishes each CompensationRequested outbox row the given number of times, alternating
// between the two partitions.
func (b *fixture) relay(times int) {
	b.t.Helper()
	rows, err := b.pool.Query(b.t.Context(),
		"SELECT id::text, aggregateid, payload, version FROM ebb.outbox WHERE type = 'CompensationRequested' ORDER BY id")
	require.NoError(b.t, err)
	var id, order string
	var payload []byte
	var version int64
	_, err = pgx.ForEachRow(rows, []any{&id, &order, &payload, &version}, func() error {
		for n := range times {
			b.kafka.Write(&kgo.Record{
				Topic: testkit.TopicCompensation, Partition: int32(n % 2), Key: []byte(order), Value: append([]byte(nil), payload...),
				Headers: stream.Headers(id, schemas.EventCompensationRequested, version),
			})
		}
		return nil
	})
	require.NoError(b.t, err)
}

func (b *fixture) saga(order int64) sagastore.SagaJSON {
	b.t.Helper()
	list, err := b.store.Views.SagasOf(context.Background(), key(order))
	require.NoError(b.t, err)
	if len(list) == 0 {
		return sagastore.SagaJSON{}
	}
	return list[0].JSON()
}

func (b *fixture) state(order int64) string { return b.saga(order).State }

// steps returns the order's steps in the form "stock do SUCCEEDED".
func (b *fixture) steps(order int64) []string {
	var out []string
	for _, s := range b.saga(order).Steps {
		out = append(out, s.Destination+" "+s.Direction+" "+s.State)
	}
	return out
}

func (b *fixture) await(order int64, state string) {
	b.t.Helper()
	testkit.Eventually(b.t, func() (bool, string) {
		v := b.saga(order)
		return v.State == state, fmt.Sprintf("order %d is %s, want %s", order, v.State, state)
	})
}

// awaitConsumed waits until the compensator has processed all records in its topics.
func (b *fixture) awaitConsumed() {
	b.t.Helper()
	testkit.Eventually(b.t, func() (bool, string) {
		ends, err := b.kafka.Admin.ListEndOffsets(context.Background(), testkit.TopicOrder, testkit.TopicCompensation)
		require.NoError(b.t, err)
		for topic, partitions := range ends {
			places, err := b.store.Inbox.Offsets(context.Background(), groups[topic])
			require.NoError(b.t, err)
			for p, end := range partitions {
				if at := places[topics.TopicPartition{Topic: topic, Partition: p}].Next; at < end.Offset {
					return false, fmt.Sprintf("%s/%d is at %d of %d", topic, p, at, end.Offset)
				}
			}
		}
		return true, ""
	})
}

func (b *fixture) count(sql string, args ...any) int {
	b.t.Helper()
	var n int
	require.NoError(b.t, b.pool.QueryRow(context.Background(), sql, args...).Scan(&n))
	return n
}
