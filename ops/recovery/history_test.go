package recovery

import (
	"math/big"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/ops/retention"
	"github.com/ebbline/ebb/producer/postgres"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/sources"
)

// record returns a record that has the order's key and is not in any outbox.
func (b *testBundle) record(event schemas.Event) *kgo.Record {
	value, err := b.codec.Encode(b.t.Context(), event)
	require.NoError(b.t, err)
	topic := names.Default.Topic(schemas.MessageOf(event).AggregateType)
	return &kgo.Record{Topic: topic, Key: []byte(orderKey.ID), Value: value, Headers: []kgo.RecordHeader{
		{Key: schemas.HeaderID, Value: []byte(uuid.Must(uuid.NewV7()).String())},
		{Key: schemas.HeaderEventType, Value: []byte(event.EventType())},
	}}
}

// compare returns the history of the records that are missing from the database.
func (b *testBundle) compare(records ...*kgo.Record) *history {
	h, r := newHistory(names.Default, sources.Sample()), &Recovery{cfg: Config{Pool: b.pool, Codec: b.codec}}
	unknown, err := r.unknown(b.t.Context(), h, time.Time{}, records)
	require.NoError(b.t, err)
	for _, rec := range unknown {
		require.NoError(b.t, r.addRecord(b.t.Context(), h, rec))
	}
	return h
}

// deliver stores the order as a delivered order of customer c-1.
func (b *testBundle) deliver() {
	b.query(`INSERT INTO orders.orders (customer_id, total_amount, amount_scale, currency, shipping_type, status, created_event)
		VALUES ('c-1', 1, 0, 'JPY', 'domestic', 'DELIVERED', $1)`, [16]byte(b.order.ID))
}

func (b *testBundle) erase() {
	eraser := retention.Eraser{Pool: b.pool, Sample: postgres.Retention{}}
	plan, err := eraser.Plan(b.t.Context(), retention.Selection{Customer: "c-1"})
	require.NoError(b.t, err)
	require.NoError(b.t, eraser.Erase(b.t.Context(), plan, by))
	require.Empty(b.t, plan.Aggregates[0].SkipReason)
}

func TestHistory_OnlyOwnOrderEventsIndicateARestore(t *testing.T) {
	t.Parallel()
	b := setup(t)
	cancel := schemas.OrderCanceled{OrderID: 1, Version: 2, At: time.Now()}
	require.True(t, b.compare(b.record(cancel)).hasOwnEvents())

	otherSchema, otherType, noHeaders := b.record(cancel), b.record(cancel), b.record(cancel)
	otherSchema.Value, otherType.Headers[1].Value, noHeaders.Headers = []byte(`{"id":1}`), []byte("OrderNoted"), nil
	require.False(t, b.compare(otherSchema, otherType, noHeaders).hasOwnEvents())
}

func TestHistory_ErasedEventsAreNotLost(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.run("billing create call")
	b.deliver()
	for range 2 {
		require.NoError(t, b.store.Pause(t.Context(), "billing", 0, sagastore.Action{Who: "ops", Reason: "c-1 was charged twice"}))
	}
	published := b.snapshot().records
	b.erase()
	require.Empty(t, b.compare(published...).all)
	require.NoError(t, b.store.Resume(t.Context(), "billing", by))
	require.Empty(t, b.query("SELECT type FROM ebb.outbox WHERE position('c-1 was' in payload) > 0"))
}

func TestHistory_SkipsRecordsWithBinaryKeys(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for _, key := range []string{"a\x00b", "\xff"} {
		record := b.record(schemas.StepEvent{Type: schemas.EventStepSucceeded, SagaID: uuid.New(), Destination: "billing"})
		record.Key = []byte(key)
		require.Empty(t, b.compare(record).all)
	}
}

func TestRecovery_ErasureDoesNotHideOtherAggregates(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.run("billing create")
	b.deliver()
	backup := b.snapshot()
	b.run("call again call")
	lost := b.snapshot().records[len(backup.records):]
	b.erase()
	invoice := b.record(schemas.StepEvent{Type: schemas.EventStepSucceeded, SagaID: uuid.New(), Destination: "accounting"})
	require.Len(t, b.compare(invoice).all, 1, "even if the invoice's destination was lost")

	_, err := b.store.Apply(t.Context(), []sagastore.Destination{{
		Name: "accounting", Hash: "1", Source: []byte("x"), Aggregate: "invoice", EventTypes: []string{"InvoiceCreated"},
		Rules: saga.Rules{MaxAttempts: 3},
	}}, sagastore.Extend)
	require.NoError(t, err)
	lost = append(lost, b.restore(backup, b.snapshot())...)
	b.order = nil // already ingested
	requireLosses(t, b.recover(append(lost, invoice)), "StepSucceeded .*destination accounting")
}

func TestRebuildService_LeavesOrderWithSameIDUnchanged(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.run("billing create")
	b.deliver()
	orders, err := postgres.New(postgres.Config{Pool: b.pool, Encoder: b.codec})
	require.NoError(t, err)
	created := b.record(schemas.OrderCreated{
		OrderID: 1, CustomerID: "c-2", TotalAmount: big.NewRat(5, 1), Currency: "EUR", ShippingType: "domestic", CreatedAt: time.Now(),
	})
	canceled := b.record(schemas.OrderCanceled{OrderID: 1, Version: 2, At: time.Now()})
	canceled.Offset = 1
	out := &Report{lost: b.compare(created, canceled), Changes: &Changes{}}

	require.NoError(t, (&Recovery{cfg: Config{Service: orders}}).rebuildService(t.Context(), out, nil))
	require.Equal(t, []string{"1"}, out.Changes.ConflictingIDs)
	require.Len(t, out.lost.takeLosses(), 2)
	require.Equal(t, []string{"c-1 DELIVERED"}, b.query("SELECT customer_id || ' ' || status FROM orders.orders"))
}

// The step events in Kafka still hold the requests and responses.
func TestRecovery_RepeatsErasureInPlace(t *testing.T) {
	t.Parallel()
	b := setup(t)
	spec, err := sources.Parse("order.yaml", []byte("aggregate: order\ntopic: Orders\ncreated_by: OrderCreated"))
	require.NoError(t, err)
	_, err = b.store.RegisterSource(t.Context(), spec)
	require.NoError(t, err)
	b.run("billing")
	backup := b.snapshot()
	b.run("create call")
	lost := b.snapshot().records[len(backup.records):]
	eraser := retention.Eraser{Pool: b.pool}
	plan, err := eraser.Plan(t.Context(), retention.Selection{Aggregate: "order/1"})
	require.NoError(t, err)
	require.NoError(t, eraser.Erase(t.Context(), plan, by))

	require.Empty(t, b.recover(append(lost, b.restore(backup, b.snapshot())...)).Losses)
	require.Empty(t, b.query("SELECT 'request' FROM ebb.requests UNION SELECT 'call' FROM ebb.calls "+
		"UNION SELECT 'event' FROM ebb.events WHERE body IS NOT NULL"))
	require.Equal(t, []string{"SUCCEEDED erased"}, b.query("SELECT state || ' ' || undo_mode FROM ebb.steps"))
	require.ErrorIs(t, b.release((*sagastore.Store).ResendAll, "billing", saga.Do), sagastore.ErrErased)
}
