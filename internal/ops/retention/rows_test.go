package retention_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/retention"
	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

type encoder struct{}

func (encoder) Encode(_ context.Context, event schemas.Event) ([]byte, error) {
	return fmt.Appendf(nil, "%+v", event), nil
}

// openStore returns a saga store with a billing destination.
func (b *bundle) openStore() *sagastore.Store {
	b.t.Helper()
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(b.pool), Encoder: encoder{}})
	require.NoError(b.t, err)
	b.exec(`INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules, applied_at)
		VALUES ('billing', 1, '', '', 'order', '{OrderCreated,OrderStatusUpdated}', '{"Idempotency":"same_response"}', 'epoch')
			ON CONFLICT DO NOTHING`)
	return store
}

// oldEvent returns an order event dated the given number of days ago. Version 1 is the create
// event.
func oldEvent(order string, version, days int) *sagastore.Event {
	kind := "OrderStatusUpdated"
	if version == 1 {
		kind = "OrderCreated"
	}
	id := idOf(days)
	return &sagastore.Event{
		ID: saga.ID(id), Type: kind, Aggregate: sagastore.Key{Type: "order", ID: order}, Version: int64(version), Body: []byte("{}"),
		CreatedAt: time.Unix(id.Time().UnixTime()),
	}
}

// read ingests the events as billing's consumer and returns the number of resulting calls.
func (b *bundle) read(store *sagastore.Store, events ...*sagastore.Event) int {
	b.t.Helper()
	var records []sagastore.Record
	for _, e := range events {
		records = append(records, sagastore.Record{Position: sagastore.Position{Topic: "orders"}, Event: e})
	}
	claim := sagastore.ClaimRequest{
		Destination: "billing", Worker: "w", Limit: 1000, Lease: time.Minute,
		Prepare: func(context.Context, sagastore.Claimed, map[string]sagastore.Response) sagastore.Prepared {
			return sagastore.Prepared{Content: []byte("charge")}
		},
	}
	got, err := store.Inbox.Ingest(b.t.Context(),
		sagastore.Poll{Reader: sagastore.Reader{Name: "ebb.billing", Destination: "billing"}, Records: records, Claim: claim})
	require.NoError(b.t, err)
	var results []sagastore.AttemptResult
	for _, c := range got[0].Claimed {
		results = append(results, sagastore.AttemptResult{
			Claimed: c, Result: saga.Result{Outcome: saga.OutcomeSucceeded}, Exchange: sagastore.Exchange{Sent: true, Status: 200},
		})
	}
	_, err = store.Steps.Record(b.t.Context(), results)
	require.NoError(b.t, err)
	return len(results)
}

// age backdates an order's sagas by the given number of days.
func (b *bundle) age(order string, days int) {
	b.t.Helper()
	b.exec("UPDATE ebb.sagas SET updated_at = updated_at - $2 * interval '1 day' WHERE aggregate_id = $1", order, days)
}

func (b *bundle) texts(sql string) []string {
	b.t.Helper()
	rows, err := b.pool.Query(b.t.Context(), sql)
	require.NoError(b.t, err)
	out, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(b.t, err)
	return out
}

// Events of deleted orders cause no calls when their topic is reread (R6).
func TestCleaner_DeletedOrdersAreNotReprocessed(t *testing.T) {
	t.Parallel()
	b := setup(t)
	store := b.openStore()
	day := b.day("ebb.calls", 20)
	old := oldEvent("old", 1, 20)
	changed := oldEvent("changed", 1, 20)
	young := oldEvent("young", 1, 3)
	require.Equal(t, 3, b.read(store, old, changed, young), "a backlog is processed regardless of age")
	b.age("old", 20)
	b.age("changed", 20)
	b.read(store, oldEvent("changed", 2, 1))

	done := b.run()
	require.EqualValues(t, 1, done["ebb.sagas"].Rows)
	require.Equal(t, retention.Held, done[day].Action)
	require.Equal(t, []string{"changed", "changed", "young"}, b.texts("SELECT aggregate_id FROM ebb.sagas ORDER BY 1"),
		"an order's sagas are deleted together")
	for _, table := range []string{"ebb.steps", "ebb.requests", "ebb.calls"} {
		require.Equal(t, []string{"3"}, b.texts("SELECT count(*)::text FROM "+table), table)
	}
	require.Zero(t, b.read(store, old, changed, young))
	require.Equal(t, []string{"1"}, b.texts("SELECT ignored::text FROM ebb.retention"))
	require.Equal(t, 1, b.read(store, oldEvent("new", 1, 6)), "a new event may be late")

	b.age("changed", 20)
	b.exec("UPDATE ebb.events SET created_at = created_at - interval '20 days' WHERE aggregate_id = 'changed'")
	done = b.run()
	require.EqualValues(t, 2, done["ebb.sagas"].Rows)
	require.Equal(t, retention.Dropped, done[day].Action)
}

func TestCleaner_CountsFromTheEndOfADelay(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.exec(`INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules, applied_at)
		VALUES ('billing', 1, '', '', 'order', '{OrderCreated,OrderStatusUpdated}',
			'{"Idempotency":"same_response","Delay":{"Path":"$.at"}}', 'epoch')`)
	store := b.openStore()
	day := b.day("ebb.calls", 20)
	created := oldEvent("1", 1, 20)
	created.Body = []byte(`{"at":"2020-01-01T00:00:00Z"}`)
	require.Equal(t, 1, b.read(store, created))
	sleeping := oldEvent("1", 2, 20)
	sleeping.Body = fmt.Appendf(nil, `{"at":%q}`, time.Now().Add(time.Hour).Format(time.RFC3339))
	require.Zero(t, b.read(store, sleeping))
	b.age("1", 20)
	requireKept := func() {
		t.Helper()
		require.Equal(t, retention.Held, b.run()[day].Action)
		require.Len(t, b.texts("SELECT type FROM ebb.events JOIN ebb.sagas USING (id)"), 2)
		require.NotEmpty(t, b.texts("SELECT outcome FROM ebb.calls"))
	}
	requireKept()

	b.exec("UPDATE ebb.steps SET not_before = now(), next_attempt_at = now() WHERE asleep")
	batch, err := store.Steps.Claim(t.Context(), sagastore.ClaimRequest{
		Destination: "billing", Direction: saga.Do, Worker: "w", Limit: 1, Lease: time.Minute,
		Prepare: func(context.Context, sagastore.Claimed, map[string]sagastore.Response) sagastore.Prepared {
			return sagastore.Prepared{Outcome: saga.OutcomeSkipped}
		},
	})
	require.NoError(t, err)
	require.Equal(t, 1, batch.Settled)
	requireKept()

	b.age("1", 20)
	require.EqualValues(t, 2, b.run()["ebb.sagas"].Rows)
}

const (
	crashEnv = "EBB_TEST_RETENTION"
	eraseEnv = "EBB_TEST_ERASE"
)

// If the cleaner is killed after advancing the horizon or between transactions, the next run
// resumes and no order is charged twice.
func TestCleaner_ResumesAfterKill(t *testing.T) {
	t.Parallel()
	b := setup(t)
	store := b.openStore()
	var events []*sagastore.Event
	for i := range 600 {
		events = append(events, oldEvent(fmt.Sprint(i), 1, 20))
	}
	require.Equal(t, 600, b.read(store, events...))
	b.exec("UPDATE ebb.sagas SET updated_at = updated_at - interval '20 days'")
	for _, at := range []string{"retention.remembered=kill", "retention.deleted=kill", "retention.deleted=kill"} {
		b.killed(at)
		require.Zero(t, b.read(store, events...))
	}
	require.EqualValues(t, 100, b.run()["ebb.sagas"].Rows)
	require.Zero(t, b.read(store, events...))
	require.Empty(t, b.texts("SELECT saga_id::text FROM ebb.steps UNION ALL SELECT id::text FROM ebb.events"))
}

// killed runs retention in a process that kills itself at the failpoint.
func (b *bundle) killed(at string, env ...string) {
	b.t.Helper()
	cmd := exec.CommandContext(testkit.Context(b.t), os.Args[0])
	cmd.Env = append(append(os.Environ(), crashEnv+"="+b.pool.Config().ConnString(), failpoint.EnvVar+"="+at), env...)
	var exit *exec.ExitError
	require.ErrorAs(b.t, cmd.Run(), &exit)
	require.Equal(b.t, syscall.SIGKILL, exit.Sys().(syscall.WaitStatus).Signal())
}

// crashChild runs retention, or an erasure, in a process that kills itself.
func crashChild(dsn string) int {
	pool, err := pgxpool.New(context.Background(), dsn)
	if err != nil {
		panic(err)
	}
	defer pool.Close()
	if customer := os.Getenv(eraseEnv); customer != "" {
		_, _ = planAndErase(context.Background(), pool, customer, sagastore.Action{Who: "ops", Reason: "request 114"})
		return 1
	}
	c, err := retention.New(retention.Config{Env: testkit.Env(pool), Keep: 7 * 24 * time.Hour})
	if err != nil {
		panic(err)
	}
	_, _ = c.Run(context.Background())
	return 1
}

// Sagas whose event IDs are not UUIDv7 belong to no daily partition, so their calls are deleted
// along with them.
func TestCleaner_DeletesNonUUIDv7Sagas(t *testing.T) {
	t.Parallel()
	b := setup(t)
	store := b.openStore()
	foreign := oldEvent("foreign", 2, 20)
	foreign.ID = saga.ID(uuid.MustParse("f0000000-0000-8000-8000-000000000001"))
	require.Equal(t, 1, b.read(store, foreign))
	b.age("foreign", 20)
	require.NoError(t, store.Inbox.StoreEvents(t.Context(), []*sagastore.Event{oldEvent("without a saga", 2, 20)}))
	require.EqualValues(t, 1, b.run()["ebb.sagas"].Rows)
	require.Equal(t, []string{"0"}, b.texts("SELECT count(*)::text FROM ebb.events"))
	require.Equal(t, []string{"0"}, b.texts("SELECT count(*)::text FROM ebb.calls"))
	require.Zero(t, b.read(store, foreign))
}

func TestCleaner_DeletesOtherExpiredRows(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.exec("INSERT INTO ebb.operator_actions (at, who, action, target, reason) VALUES (now() - interval '8 days', " +
		"'', '', '', 'old'), (now(), '', '', '', 'young')")
	b.exec(`INSERT INTO ebb.operations (action, selection, who, reason, rate, finished_at)
		VALUES ('retry', '', '', '', 0, now() - interval '8 days'),
		('retry', '', '', '', 0, now()), ('retry', '', '', '', 0, NULL)`)
	b.exec("INSERT INTO ebb.operation_items (operation, number, saga_id, destination, direction, " +
		"epoch) SELECT id, 1, gen_random_uuid(), '', '', 0 FROM ebb.operations")
	b.exec("INSERT INTO ebb.cancel_markers (aggregate_type, aggregate_id, version, cancel_event, " +
		"created_at) VALUES ('order', '1', 2, gen_random_uuid(), now() - interval '8 days')")
	b.run()
	require.Equal(t, []string{"young"}, b.texts("SELECT reason FROM ebb.operator_actions"))
	require.Equal(t, []string{"2 1", "3 1"},
		b.texts("SELECT o.id || ' ' || i.number FROM ebb.operations o JOIN ebb.operation_items i ON i.operation = o.id ORDER BY 1"))
	require.Empty(t, b.texts("SELECT aggregate_id FROM ebb.cancel_markers"))
}
