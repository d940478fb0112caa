package recovery

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
	"github.com/ebbline/ebb/test/testkit/stream"
)

func TestMain(m *testing.M) { testkit.Main(m) }

var (
	by       = sagastore.Action{Who: "ops", Reason: "test"}
	orderKey = sagastore.Key{Type: "order", ID: "1"}
)

// testBundle runs one order against a saga store. The outbox stands in for Kafka.
type testBundle struct {
	external
	t     *testing.T
	keys  keyring.Keyring
	pool  *pgxpool.Pool
	codec *schemas.Codec
	store *sagastore.Store
	// writesJSON makes the store encode its events as JSON, and not with codec.
	writesJSON bool
	// watermark is nil unless the test has a topic whose end offsets date new versions.
	watermark func(ctx context.Context, topic string) (*sagastore.Watermark, error)
}

// external is the state that a database restore does not affect.
type external struct {
	order     *sagastore.Event
	later     []*sagastore.Event // the events between the create and the cancel
	canceled  bool
	ledger    []string
	responses map[string]string      // by idempotency key
	results   map[string]saga.Result // result overrides, keyed like "billing do v1"
	// callPadding and undoPadding are appended to the requests.
	callPadding, undoPadding string
}

func (e external) clone() external {
	e.later = slices.Clone(e.later)
	e.ledger = slices.Clone(e.ledger)
	e.responses = maps.Clone(e.responses)
	e.results = maps.Clone(e.results)
	return e
}

func setup(t *testing.T) *testBundle {
	t.Helper()
	return newBundle(t, testkit.DB(t, sagastore.Migrate, testkit.OrderSource), stream.New(t, 1).Codec)
}

func newBundle(t *testing.T, dsn string, codec *schemas.Codec) *testBundle {
	t.Helper()
	b := &testBundle{t: t, pool: testkit.Pool(t, dsn), codec: codec}
	b.responses = map[string]string{}
	b.results = map[string]saga.Result{}
	b.open()
	return b
}

// Encode implements [sagastore.Encoder].
func (b *testBundle) Encode(ctx context.Context, event schemas.Event) ([]byte, error) {
	if b.writesJSON {
		return schemas.EncodeJSON(event)
	}
	return b.codec.Encode(ctx, event)
}

func (b *testBundle) open() {
	var err error
	b.store, err = sagastore.Open(sagastore.Config{Env: testkit.Env(b.pool), Encoder: b, Keyring: b.keys, Watermark: b.watermark})
	require.NoError(b.t, err)
}

func (b *testBundle) query(sql string, args ...any) []string {
	b.t.Helper()
	rows, _ := b.pool.Query(b.t.Context(), sql, args...)
	out, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(b.t, err)
	return out
}

// checkpointAll publishes a checkpoint of every saga.
func (b *testBundle) checkpointAll() {
	b.t.Helper()
	ctx := b.t.Context()
	rows, _ := b.pool.Query(ctx, "SELECT id FROM ebb.sagas")
	ids, err := pgx.CollectRows(rows, pgx.RowTo[saga.ID])
	require.NoError(b.t, err)
	require.NoError(b.t, pgx.BeginFunc(ctx, b.pool, func(tx pgx.Tx) error { return sagastore.PublishCheckpoints(ctx, tx, ids) }))
}

// snapshot is the state of the database, Kafka and the destinations at one moment.
type snapshot struct {
	external
	tables  map[string]string
	records []*kgo.Record
}

func (b *testBundle) snapshot() snapshot {
	s := snapshot{external: b.clone(), tables: map[string]string{}}
	for _, table := range b.query(`SELECT oid::regclass::text FROM pg_class
		WHERE relnamespace = 'ebb'::regnamespace AND relkind IN ('r', 'p') AND NOT relispartition`) {
		s.tables[table] = b.query("SELECT coalesce(jsonb_agg(t), '[]')::text FROM " + table + " t")[0]
	}
	rows, _ := b.pool.Query(b.t.Context(), "SELECT $1 || aggregatetype, aggregateid, payload, id::text, type FROM ebb.outbox ORDER BY id",
		testkit.TopicPrefix)
	var err error
	s.records, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (*kgo.Record, error) {
		r := &kgo.Record{Headers: []kgo.RecordHeader{{Key: schemas.HeaderID}, {Key: schemas.HeaderEventType}}}
		return r, row.Scan(&r.Topic, &r.Key, &r.Value, &r.Headers[0].Value, &r.Headers[1].Value)
	})
	require.NoError(b.t, err)
	return s
}

// restore resets the database to backup and everything else to crash. It returns the lost records.
func (b *testBundle) restore(backup, crash snapshot) []*kgo.Record {
	batch := &pgx.Batch{}
	batch.Queue("SELECT set_config('session_replication_role', 'replica', true)") // disables triggers
	for table, rows := range backup.tables {
		batch.Queue("DELETE FROM " + table)
		batch.Queue(fmt.Sprintf("INSERT INTO %s OVERRIDING SYSTEM VALUE SELECT * FROM jsonb_populate_recordset(NULL::%[1]s, $1)", table), rows)
	}
	require.NoError(b.t, b.pool.SendBatch(b.t.Context(), batch).Close())
	b.external = crash.clone()
	b.open()
	return slices.Clone(crash.records[len(backup.records):])
}

// recover runs the phases that apply events twice, and requires the same losses both times.
func (b *testBundle) recover(records []*kgo.Record) *Report {
	ctx := b.t.Context()
	r := &Recovery{cfg: Config{Env: testkit.Env(b.pool), Store: b.store, Codec: b.codec}}
	id := &dbidentity.Identity{From: time.Now().Add(-time.Hour), Until: time.Now()}
	run := func() *Report {
		out := &Report{lost: newHistory(), Changes: &Changes{}}
		for _, rec := range records {
			require.NoError(b.t, r.addRecord(ctx, out.lost, rec))
		}
		require.NoError(b.t, r.restoreDestinations(ctx, out, id))
		b.ingest(sagastore.Poll{DeferCancels: true})
		if b.canceled {
			b.ingestCancel(sagastore.Poll{DeferCancels: true})
		}
		require.NoError(b.t, r.restoreDecisions(ctx, out, id))
		require.NoError(b.t, r.restoreResults(ctx, out, id))
		out.Losses = out.lost.takeLosses()
		return out
	}
	first := run()
	second := run()
	require.Equal(b.t, first.Losses, second.Losses)
	return second
}

func (b *testBundle) register(name string, rules saga.Rules) {
	b.registerOn("OrderCreated", name, rules)
}

func (b *testBundle) registerOn(eventType, name string, rules saga.Rules) {
	rules.MaxAttempts = 3
	_, err := storetest.Add(b.t.Context(), b.store, []sagastore.Destination{{
		Name: name, Hash: uuid.NewString(), Source: []byte(name), Aggregate: orderKey.Type,
		EventTypes: []string{eventType}, Rules: rules,
	}})
	require.NoError(b.t, err)
}

func (b *testBundle) destinations() []string {
	return b.query("SELECT DISTINCT name FROM ebb.destinations ORDER BY name")
}

func (b *testBundle) create() {
	b.order = &sagastore.Event{
		ID: saga.ID(uuid.Must(uuid.NewV7())), Type: "OrderCreated", Aggregate: orderKey, Version: 1,
		Body: []byte(`{"customerId":"c-1"}`),
	}
	require.NoError(b.t, b.pool.QueryRow(b.t.Context(), "SELECT clock_timestamp()").Scan(&b.order.CreatedAt))
	b.ingest(sagastore.Poll{})
}

// addEvent ingests a further event with the payload of the create.
func (b *testBundle) addEvent(eventType string) {
	e := *b.order
	e.ID = saga.ID(uuid.Must(uuid.NewV7()))
	e.Type = eventType
	e.Version = b.nextVersion()
	require.NoError(b.t, b.pool.QueryRow(b.t.Context(), "SELECT clock_timestamp()").Scan(&e.CreatedAt))
	b.later = append(b.later, &e)
	b.ingest(sagastore.Poll{})
}

func (b *testBundle) nextVersion() int64 { return int64(2 + len(b.later)) }

// ingest ingests the events before the cancel with the options of poll.
func (b *testBundle) ingest(poll sagastore.Poll) {
	if b.order == nil {
		return
	}
	poll.Records = []sagastore.Record{{Event: b.order}}
	for _, e := range b.later {
		poll.Records = append(poll.Records, sagastore.Record{Event: e})
	}
	for _, dest := range b.destinations() {
		poll.Reader = sagastore.Reader{Name: dest, Destination: dest}
		_, err := b.store.Inbox.Ingest(b.t.Context(), poll)
		require.NoError(b.t, err)
	}
}

func (b *testBundle) cancel() {
	b.canceled = true
	b.ingestCancel(sagastore.Poll{})
}

// ingestCancel ingests the order's cancel event with the options of poll.
func (b *testBundle) ingestCancel(poll sagastore.Poll) {
	cancel := &sagastore.Event{ID: saga.ID{15: 2}, Type: "OrderCanceled", Aggregate: orderKey, Version: b.nextVersion(), Body: []byte("{}")}
	poll.Reader = sagastore.Reader{Name: "compensator.order"}
	poll.Records = []sagastore.Record{{Event: cancel}}
	_, err := b.store.Inbox.Ingest(b.t.Context(), poll)
	require.NoError(b.t, err)
}

func (b *testBundle) signal(s sagastore.Signal) {
	require.NoError(b.t, b.store.Compensations.Compensate(b.t.Context(), sagastore.Reader{Name: "compensator"}, []sagastore.Signal{s}))
}

// call sends one due request, and reports whether there was one.
func (b *testBundle) call() bool {
	b.signal(sagastore.Signal{Begin: &sagastore.Begin{Saga: b.order.ID}})
	for _, dest := range b.destinations() {
		for _, dir := range []saga.Direction{saga.Do, saga.Undo} {
			got, err := b.store.Steps.Claim(b.t.Context(), sagastore.ClaimRequest{
				Destination: dest, Direction: dir, Worker: "w", Limit: 1, Lease: time.Minute,
				Prepare: func(_ context.Context, c sagastore.Claimed, _ map[string]sagastore.Response) sagastore.Prepared {
					return sagastore.Prepared{Content: fmt.Appendf(nil, "charge v%d%s", c.SpecVersion, b.callPadding), Route: 1}
				},
			})
			require.NoError(b.t, err)
			if len(got.Claimed) > 0 {
				b.respond(got.Claimed[0])
				return true
			}
		}
	}
	return false
}

func (b *testBundle) respond(c sagastore.Claimed) {
	result, ok := b.results[fmt.Sprintf("%s %s v%d", c.Dest, c.Dir, c.SpecVersion)]
	if !ok {
		result = saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned}
	}
	if (result.Outcome == saga.OutcomeSucceeded || result.InDoubt) && b.responses[c.Key] == "" {
		b.responses[c.Key] = fmt.Sprint("#", len(b.ledger))
		b.ledger = append(b.ledger, fmt.Sprintf("%s: %s, route %d, key %s", c.Dest, c.Content, c.Route, c.Key))
	}
	var exchange sagastore.Exchange
	if result.Status != 0 {
		exchange = sagastore.Exchange{Status: result.Status, Body: []byte(`{"code":"` + result.CodeArg + `"}`)}
	}
	errs, err := b.store.Steps.Record(b.t.Context(),
		[]sagastore.AttemptResult{{Claimed: c, Result: result, Exchange: exchange, Undo: []byte("refund " + b.responses[c.Key] + b.undoPadding)}})
	require.NoError(b.t, err)
	require.NoError(b.t, errs[0])
}

func (b *testBundle) drain() {
	for b.call() {
	}
}

type bulkAction func(
	*sagastore.Operator, context.Context, []sagastore.SelectedStep, int, sagastore.Action, sagastore.BeforeCommitFunc,
) error

// release applies a bulk action to one step, and returns the reason if the step was skipped.
func (b *testBundle) release(action bulkAction, dest string, dir saga.Direction) (skipped error) {
	step := sagastore.SelectedStep{Saga: b.order.ID, Dest: dest, Dir: dir}
	require.NoError(b.t, b.pool.QueryRow(b.t.Context(),
		"SELECT coalesce(max(epoch), 0) FROM ebb.steps WHERE destination = $1 AND direction = $2", dest, dir.String()).Scan(&step.Epoch))
	require.NoError(b.t, action(b.store.Operator, b.t.Context(), []sagastore.SelectedStep{step}, 1, by,
		func(_ context.Context, _ pgx.Tx, results []sagastore.Released) error {
			skipped = results[0].Err
			return nil
		}))
	return skipped
}
