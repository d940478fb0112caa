package recovery

import (
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/ops/retention"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// record returns a record that has the order's key and is not in any outbox.
func (b *testBundle) record(event schemas.Event) *kgo.Record {
	value, err := b.codec.Encode(b.t.Context(), event)
	require.NoError(b.t, err)
	topic := names.Default.Topic(schemas.OwnEvents().MessageOf(event).AggregateType)
	return &kgo.Record{Topic: topic, Key: []byte(orderKey.ID), Value: value, Headers: []kgo.RecordHeader{
		{Key: schemas.HeaderID, Value: []byte(uuid.Must(uuid.NewV7()).String())},
		{Key: schemas.HeaderEventType, Value: []byte(event.EventType())},
	}}
}

// compare returns the history of the records that are missing from the database.
func (b *testBundle) compare(records ...*kgo.Record) *history {
	h := newHistory()
	r := &Recovery{cfg: Config{Env: testkit.Env(b.pool), Codec: b.codec}}
	require.NoError(b.t, r.addUnknown(b.t.Context(), h, time.Time{}, records))
	return h
}

func (b *testBundle) erase() {
	eraser := retention.Eraser{Env: testkit.Env(b.pool)}
	plan, err := eraser.Plan(b.t.Context(), retention.Selection{Customer: "c-1"})
	require.NoError(b.t, err)
	require.NoError(b.t, eraser.Erase(b.t.Context(), plan, by))
	require.Empty(b.t, plan.Aggregates[0].SkipReason)
}

func TestHistory_OnlyOwnEventsIndicateARestore(t *testing.T) {
	t.Parallel()
	b := setup(t)
	step := schemas.StepEvent{Type: schemas.EventStepSucceeded, SagaID: uuid.New(), Destination: "billing"}
	require.True(t, b.compare(b.record(step)).hasOwnEvents())

	otherSchema := b.record(step)
	otherSchema.Value = []byte(`{"id":1}`)
	noHeaders := b.record(step)
	noHeaders.Headers = nil
	require.False(t, b.compare(otherSchema, noHeaders).hasOwnEvents())
}

func TestHistory_TruncationDoesNotRevealRestoredEvents(t *testing.T) {
	t.Parallel()
	b := setup(t)
	kafka := stream.New(t, 1)
	r, err := Open(t.Context(), Config{Env: testkit.Env(b.pool, kafka.Brokers...), Store: b.store, Codec: b.codec})
	require.NoError(t, err)
	defer r.Close()
	recoveredAt := time.Now().Add(-time.Minute)
	for _, at := range []time.Time{recoveredAt.Add(-time.Second), recoveredAt.Add(time.Second)} {
		record := b.record(schemas.StepEvent{Type: schemas.EventStepSucceeded, SagaID: uuid.New(), Destination: "billing"})
		record.Timestamp = at
		kafka.Write(record)
	}
	_, err = b.pool.Exec(t.Context(), `INSERT INTO ebb.database_identities (number, token, system_id, timeline, kafka, lost_from, finished_at)
		VALUES (2, gen_random_uuid(), '1', 1, gen_random_uuid(), 'epoch', $1)`, recoveredAt)
	require.NoError(t, err)
	_, err = recordEndOffsets(t.Context(), names.Default, b.store.Inbox, kafka.Client, nil)
	require.NoError(t, err)
	b.query("UPDATE ebb.offsets SET next_offset = next_offset + 5 RETURNING topic") // Kafka has lost five records

	lost, err := r.lost(t.Context())
	require.NoError(t, err)
	require.Equal(t, map[string]int{testkit.TopicStep: 1}, lost.events, "only the later event is lost")
}

func TestHistory_ErasedEventsAreNotLost(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.run("billing create call")
	for range 2 {
		require.NoError(t, b.store.Operator.Pause(t.Context(), "billing", 0, sagastore.Action{Who: "ops", Reason: "c-1 was charged twice"}))
	}
	published := b.snapshot().records
	b.erase()
	require.Empty(t, b.compare(published...).all)
	require.NoError(t, b.store.Operator.Resume(t.Context(), "billing", by))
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
	backup := b.snapshot()
	b.run("call resend call")
	lost := b.snapshot().records[len(backup.records):]
	b.erase()
	invoice := b.record(schemas.StepEvent{Type: schemas.EventStepSucceeded, SagaID: uuid.New(), Destination: "accounting"})
	require.Len(t, b.compare(invoice).all, 1, "even if the invoice's destination was lost")

	_, err := storetest.Add(t.Context(), b.store, []sagastore.Destination{{
		Name: "accounting", Hash: "1", Source: []byte("x"), Aggregate: "invoice", EventTypes: []string{"InvoiceCreated"},
		Rules: saga.Rules{MaxAttempts: 3},
	}})
	require.NoError(t, err)
	lost = append(lost, b.restore(backup, b.snapshot())...)
	requireLosses(t, b.recover(append(lost, invoice)), "StepSucceeded .*destination accounting")
}

// The step events in Kafka still hold the requests and responses.
func TestRecovery_RepeatsErasureInPlace(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.run("billing")
	backup := b.snapshot()
	b.run("create call")
	lost := b.snapshot().records[len(backup.records):]
	eraser := retention.Eraser{Env: testkit.Env(b.pool)}
	plan, err := eraser.Plan(t.Context(), retention.Selection{Aggregate: "order/1"})
	require.NoError(t, err)
	require.NoError(t, eraser.Erase(t.Context(), plan, by))

	require.Empty(t, b.recover(append(lost, b.restore(backup, b.snapshot())...)).Losses)
	require.Empty(t, b.query("SELECT 'request' FROM ebb.requests UNION SELECT 'call' FROM ebb.calls "+
		"UNION SELECT 'event' FROM ebb.events WHERE body IS NOT NULL"))
	require.Equal(t, []string{"SUCCEEDED erased"}, b.query("SELECT state || ' ' || undo_mode FROM ebb.steps"))
	require.ErrorIs(t, b.release((*sagastore.Operator).ResendAll, "billing", saga.Do), sagastore.ErrErased)
}
