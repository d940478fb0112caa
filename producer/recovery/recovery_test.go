package recovery_test

import (
	"context"
	"encoding/json"
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/producer/order"
	"github.com/ebbline/ebb/producer/outcome"
	"github.com/ebbline/ebb/producer/postgres"
	"github.com/ebbline/ebb/producer/recovery"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/orders"
)

func TestMain(m *testing.M) { testkit.Main(m) }

// jsonDecoder decodes the create and cancel events that orders.Encoder writes.
type jsonDecoder struct{}

func (jsonDecoder) DecodeMessage(_ context.Context, value []byte) (schemas.Event, error) {
	var probe struct{ CustomerID string }
	if err := json.Unmarshal(value, &probe); err != nil {
		return nil, &schemas.DecodeError{Reason: schemas.ReasonFormat}
	}
	var event schemas.Event = &schemas.OrderCreated{}
	if probe.CustomerID == "" {
		event = &schemas.OrderCanceled{}
	}
	return event, json.Unmarshal(value, event)
}

// database is a migrated database of the order service.
type database struct {
	t    *testing.T
	pool *pgxpool.Pool
	recovery.Config
}

// setup returns the original database, and one that is restored to the time before its first order.
func setup(t *testing.T) (original, restored *database, client *kgo.Client) {
	t.Helper()
	kafka := process.Kafka{Brokers: testkit.Kafka(t, map[string]int32{testkit.TopicOrder: 2, testkit.TopicSaga: 1})}
	open := func() *database {
		pool := testkit.Pool(t, testkit.DB(t, postgres.Migrate))
		store := postgres.New(postgres.Config{Pool: pool, Encoder: orders.Encoder{}})
		cfg := recovery.Config{Env: testkit.Env(pool, kafka.Brokers...), Store: store, Decoder: jsonDecoder{}}
		return &database{t: t, pool: pool, Config: cfg}
	}
	client, err := kafka.NewClient()
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return open(), open(), client
}

func (d *database) create(customer string) order.Order {
	d.t.Helper()
	amount, err := order.ParseAmount("99.90", 2)
	require.NoError(d.t, err)
	result, err := d.Store.Create(d.t.Context(), order.New{
		CustomerID: customer, Amount: amount, Currency: "EUR", ShippingType: order.Domestic,
		Lines:    []order.Line{{SKU: "a-1", Name: "Engraved pen", Quantity: 2, Price: amount}},
		Metadata: map[string]string{"phone": "+15005550006"},
	}, order.Request{TraceParent: "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"})
	require.NoError(d.t, err)
	return result.Order
}

func (d *database) cancel(id int64) {
	d.t.Helper()
	_, err := d.Store.Cancel(d.t.Context(), id, "no longer wanted", order.Request{})
	require.NoError(d.t, err)
}

type outboxRow struct {
	ID, Key, Type, TraceParent string
	Version                    int64
	Payload                    []byte
}

func (d *database) outbox() []outboxRow {
	d.t.Helper()
	rows, err := d.pool.Query(d.t.Context(),
		"SELECT id::text, aggregateid, type, coalesce(traceparent, ''), version, payload FROM orders.outbox ORDER BY id")
	require.NoError(d.t, err)
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[outboxRow])
	require.NoError(d.t, err)
	return all
}

func (d *database) run() recovery.Report {
	d.t.Helper()
	report, err := recovery.Run(testkit.Context(d.t), d.Config)
	require.NoError(d.t, err)
	return report
}

func (d *database) verify() error { return recovery.Verify(testkit.Context(d.t), d.Config) }

// publish writes outbox rows to the order topic, as the relay does.
func publish(t *testing.T, client *kgo.Client, rows ...outboxRow) {
	t.Helper()
	for _, row := range rows {
		record := &kgo.Record{Topic: testkit.TopicOrder, Key: []byte(row.Key), Value: row.Payload, Headers: []kgo.RecordHeader{
			{Key: schemas.HeaderID, Value: []byte(row.ID)},
			{Key: schemas.HeaderEventType, Value: []byte(row.Type)},
			{Key: schemas.HeaderAggregateVersion, Value: []byte(strconv.FormatInt(row.Version, 10))},
			{Key: schemas.HeaderTraceParent, Value: []byte(row.TraceParent)},
		}}
		require.NoError(t, client.ProduceSync(t.Context(), record).FirstErr())
	}
}

func TestRun_RestoresOrdersAndOutboxRows(t *testing.T) {
	t.Parallel()
	original, restored, client := setup(t)
	open := original.create("ada")
	canceled := original.create("bob")
	original.cancel(canceled.ID)
	publish(t, client, original.outbox()...)
	publish(t, client, original.outbox()...) // delivery is at least once
	require.NoError(t, original.verify())
	require.ErrorIs(t, restored.verify(), recovery.ErrRequired)

	require.Equal(t, recovery.Report{Orders: 2, Events: 3}, restored.run())
	require.Equal(t, recovery.Report{}, restored.run())

	require.NoError(t, restored.verify())
	require.Equal(t, original.outbox(), restored.outbox())
	got, err := restored.Store.Get(t.Context(), open.ID)
	require.NoError(t, err)
	open.UpdatedAt = open.CreatedAt
	require.Equal(t, open, got)
	got, err = restored.Store.Get(t.Context(), canceled.ID)
	require.NoError(t, err)
	require.Equal(t, order.StatusCanceling, got.Status)
	require.Equal(t, canceled.ID+1001, restored.create("eve").ID, "a second run skips no further IDs")
}

func TestRun_ChangesNoIDsIfNothingWasLost(t *testing.T) {
	t.Parallel()
	d, _, client := setup(t)
	require.NoError(t, d.verify())
	d.create("ada")
	publish(t, client, d.outbox()...)
	require.Equal(t, recovery.Report{}, d.run())
	require.EqualValues(t, 2, d.create("bob").ID)
}

func TestRun_SkipsManyIDsIfTopicIsEmpty(t *testing.T) {
	t.Parallel()
	_, restored, _ := setup(t)
	restored.run()
	require.Greater(t, restored.create("ada").ID, int64(manyIDs))
}

// manyIDs exceeds the number of orders that a restore can lose.
const manyIDs = 1_000_000_000_000

// restart makes the database a new instance, as a restart or a restore does.
func (d *database) restart() {
	d.t.Helper()
	_, err := d.pool.Exec(d.t.Context(), "VACUUM FULL orders.orders")
	require.NoError(d.t, err)
}

func TestVerify_SkipsIDsUnlessTopicShowsHighest(t *testing.T) {
	t.Parallel()
	replaceKafka := func(d *database, topics map[string]int32) *kgo.Client {
		d.Kafka.Brokers = testkit.Kafka(d.t, topics)
		client, err := d.Kafka.NewClient()
		require.NoError(d.t, err)
		d.t.Cleanup(client.Close)
		return client
	}
	for name, test := range map[string]struct {
		change func(*database, *kgo.Client)
		skips  bool
	}{
		"intact": {change: func(*database, *kgo.Client) {}},
		"missing": {skips: true, change: func(d *database, _ *kgo.Client) {
			replaceKafka(d, map[string]int32{testkit.TopicSaga: 1})
		}},
		"refilled from the outbox": {skips: true, change: func(d *database, _ *kgo.Client) {
			publish(d.t, replaceKafka(d, map[string]int32{testkit.TopicOrder: 2}), d.outbox()...)
		}},
		"expired": {skips: true, change: func(d *database, client *kgo.Client) {
			admin := kadm.NewClient(client)
			ends, err := admin.ListEndOffsets(d.t.Context(), testkit.TopicOrder)
			require.NoError(d.t, err)
			_, err = admin.DeleteRecords(d.t.Context(), ends.Offsets())
			require.NoError(d.t, err)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d, _, client := setup(t)
			require.NoError(t, d.verify())
			d.create("ada")
			publish(t, client, d.outbox()...)
			test.change(d, client)
			d.restart()

			require.NoError(t, d.verify())

			id := d.create("bob").ID
			require.Equal(t, test.skips, id > manyIDs, "ID %d", id)
		})
	}
}

func TestVerify_SkipsNoIDsInNewInstallation(t *testing.T) {
	t.Parallel()
	d, _, client := setup(t)
	admin := kadm.NewClient(client)
	_, err := admin.DeleteTopic(t.Context(), testkit.TopicOrder)
	require.NoError(t, err)
	require.NoError(t, d.verify())
	_, err = admin.CreateTopic(t.Context(), 1, 1, nil, testkit.TopicOrder)
	require.NoError(t, err)
	require.NoError(t, d.verify())
	server, err := d.Store.Server(t.Context())
	require.NoError(t, err)
	require.NotEmpty(t, server.TopicID, "a later loss of the topic must be detected")
	d.restart()

	require.NoError(t, d.verify())

	require.EqualValues(t, 1, d.create("ada").ID)
}

func TestRun_RepeatsNoIDsIfSameBackupIsRestoredTwice(t *testing.T) {
	t.Parallel()
	first, second, _ := setup(t)
	first.run()
	used := first.create("ada").ID
	second.run()
	require.Greater(t, second.create("bob").ID, used)
}

func TestRun_RewindsOutcomes(t *testing.T) {
	t.Parallel()
	_, restored, client := setup(t)
	admin := kadm.NewClient(client)
	group := outcome.Group(names.Default)
	require.NoError(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: testkit.TopicSaga}).FirstErr())
	read := kadm.Offsets{}
	read.AddOffset(testkit.TopicSaga, 0, 1, -1)
	require.NoError(t, admin.CommitAllOffsets(t.Context(), group, read))

	restored.run()

	committed, err := admin.FetchOffsets(t.Context(), group)
	require.NoError(t, err)
	require.Zero(t, committed[testkit.TopicSaga][0].At)
}

func TestRun_LeavesOrderWithReusedIDUnchanged(t *testing.T) {
	t.Parallel()
	original, restored, client := setup(t)
	lost := original.create("ada")
	original.cancel(lost.ID)
	publish(t, client, original.outbox()...)
	other := restored.create("bob")

	require.Equal(t, recovery.Report{DeadLetters: 2}, restored.run())

	got, err := restored.Store.Get(t.Context(), lost.ID)
	require.NoError(t, err)
	require.Equal(t, other, got)
	require.NoError(t, restored.Store.MarkVerified(t.Context(), "before a restart", ""))
	require.NoError(t, restored.verify(), "a known loss does not stop the service again")
}

func TestVerify_IgnoresForeignRecords(t *testing.T) {
	t.Parallel()
	original, restored, client := setup(t)
	original.create("ada")
	undecodable := original.outbox()[0]
	undecodable.Payload = []byte("x")
	publish(t, client, undecodable, outboxRow{Key: "9", Payload: []byte("{}")})
	require.NoError(t, restored.verify())
}

func TestRequireVerified_RejectsConnectionsUntilVerified(t *testing.T) {
	t.Parallel()
	d, _, _ := setup(t)
	cfg := d.pool.Config().Copy()
	cfg.AfterConnect = postgres.RequireVerified
	guarded, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	defer guarded.Close()

	var unavailable *order.UnavailableError
	require.ErrorAs(t, guarded.Ping(t.Context()), &unavailable)
	require.NoError(t, d.verify())
	require.NoError(t, guarded.Ping(t.Context()))

	d.Kafka.Brokers = []string{"127.0.0.1:1"}
	require.NoError(t, d.verify(), "a verified instance needs no Kafka")
}
