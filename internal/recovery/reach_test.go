package recovery

import (
	"context"
	"fmt"
	"math/big"
	"testing"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// outage is a bundle whose events pass through Kafka. It has the destination billing.
type outage struct {
	*testBundle
	kafka *stream.Stream
	r     *Recovery
}

func setupOutage(t *testing.T) *outage {
	t.Helper()
	o := &outage{testBundle: setup(t), kafka: stream.New(t, 1)}
	o.codec = o.kafka.Codec
	o.open()
	o.run("billing")
	o.order = &sagastore.Event{ID: saga.ID{1}} // testBundle.call needs one
	var err error
	o.r, err = Open(t.Context(), Config{Env: testkit.Env(o.pool, o.kafka.Brokers...), Store: o.store, Codec: o.codec})
	require.NoError(t, err)
	t.Cleanup(o.r.Close)
	o.runConsumer(nil)
	return o
}

// unread returns the source's topic, and the records that billing's consumer has not stored.
func (o *outage) unread() (sourceTopic, []sagastore.Record) {
	o.t.Helper()
	ctx := o.t.Context()
	list, err := o.r.sourceTopics(ctx)
	require.NoError(o.t, err)
	topic := list[0]
	var unread []*kgo.Record
	require.NoError(o.t, o.r.read(ctx, topic.name, topic.earliestOffset, func(batch []*kgo.Record) error {
		unread = append(unread, batch...)
		return nil
	}))
	records, err := o.r.mappingOf(topic).Records(ctx, unread)
	require.NoError(o.t, err)
	return topic, records
}

// runConsumer starts a process, which stores records for billing, reports and stops.
func (o *outage) runConsumer(records []sagastore.Record) {
	o.t.Helper()
	ctx := o.t.Context()
	checker, err := dbidentity.New(dbidentity.Config{Env: o.r.cfg.Env})
	require.NoError(o.t, err)
	defer checker.Close()
	require.NoError(o.t, checker.Verify(ctx))
	store, err := sagastore.Open(sagastore.Config{Env: o.r.cfg.Env, Encoder: o.codec})
	require.NoError(o.t, err)
	announcer := checker.NewAnnouncer(store)
	defer announcer.Close()
	require.NoError(o.t, announcer.ReplaceEarlier(ctx))
	if len(records) == 0 {
		return
	}
	topic, _ := o.unread()
	ids := map[string][16]byte{topic.name: topic.state.ID}
	reader := sagastore.Reader{Name: topic.readers[0].group, Destination: "billing", TopicIDs: ids}
	_, err = store.Inbox.Ingest(ctx, sagastore.Poll{Reader: reader, Records: records})
	require.NoError(o.t, err)
}

func (o *outage) consume() {
	o.t.Helper()
	_, records := o.unread()
	o.runConsumer(records)
}

// writeCreate writes an order's create with an ID. It is held if holdReason is not empty.
func (o *outage) writeCreate(id string, order int64, holdReason string) {
	o.t.Helper()
	record := o.kafka.Record(id, 1, stream.OrderCreated{OrderID: order, TotalAmount: big.NewRat(1, 1)}, order)
	if holdReason != "" {
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: schemas.HeaderHoldReason, Value: []byte(holdReason)})
	}
	o.kafka.Write(record)
}

// decide dismisses or releases the only held event.
func (o *outage) decide(release bool) {
	o.t.Helper()
	held, err := o.store.DeadLetters.HeldEvents(o.t.Context(), orderKey.Type)
	require.NoError(o.t, err)
	require.Len(o.t, held, 1)
	decision := sagastore.HeldDecision{Aggregate: held[0].Aggregate, Dismiss: []sagastore.HeldID{held[0].HeldID}}
	if release {
		decision = sagastore.HeldDecision{Aggregate: held[0].Aggregate, Release: []sagastore.HeldID{held[0].HeldID}}
	}
	require.NoError(o.t, o.store.DeadLetters.DecideHeld(o.t.Context(), decision, by))
}

// failOver replaces the database with a backup on another timeline. It returns the lost rows of Ebb's outbox, which have
// not reached Kafka.
func (o *outage) failOver(backup snapshot) []*kgo.Record {
	lost := o.restore(backup, o.snapshot())
	o.r.cfg.Store = o.store
	o.query("UPDATE ebb.database_identities SET timeline = 0 RETURNING who")
	return lost
}

// restoreUnfinished begins or continues an automatic recovery, and runs the phases that restore sagas.
func (o *outage) restoreUnfinished() (*Report, *dbidentity.Identity) {
	o.t.Helper()
	ctx := o.t.Context()
	out, err := o.r.inspect(ctx)
	require.NoError(o.t, err)
	out, id, err := o.r.start(ctx, out, Decisions{Automatic: true})
	require.NoError(o.t, err)
	out.Changes = &Changes{}
	phases := []func(context.Context, *Report, *dbidentity.Identity) error{
		o.r.restoreDoubt, o.r.restoreSagas, o.r.restoreDecisions, o.r.restoreResults,
	}
	for _, phase := range phases {
		require.NoError(o.t, phase(ctx, out, id))
	}
	out.Losses = append(out.Losses, out.lost.takeLosses()...)
	return out, id
}

// recoverFully also finishes the recovery, and requires it to have saved its reason for doubting all events.
func (o *outage) recoverFully() *Report {
	o.t.Helper()
	out, id := o.restoreUnfinished()
	require.NoError(o.t, o.r.finish(o.t.Context(), out, id, Decisions{AcceptLoss: true}))
	failovers, err := dbidentity.UnreviewedFailovers(o.t.Context(), o.pool)
	require.NoError(o.t, err)
	require.Len(o.t, failovers, 1)
	require.Equal(o.t, out.Changes.AllInDoubt, failovers[0].AllInDoubt)
	return out
}

// beginCompensations creates the undo steps, as the compensator does.
func (o *outage) beginCompensations() {
	o.t.Helper()
	for _, text := range o.query("SELECT id::text FROM ebb.sagas WHERE state = 'FAILING'") {
		o.signal(sagastore.Signal{Begin: &sagastore.Begin{Saga: saga.ID(uuid.MustParse(text))}})
	}
}

func (o *outage) inDoubt() []string {
	return o.query(`SELECT t.direction || ' ' || s.aggregate_id FROM ebb.steps t JOIN ebb.sagas s ON s.id = t.saga_id
		WHERE t.doubt <> '' AND t.state <> 'SUCCEEDED' ORDER BY 1`)
}

// Order 1 completes in the lost period. During the outage, the service cancels every order, and writes as many new ones.
func TestReach_DoubtDoesNotGrowWithTheCancelsOfAnOutage(t *testing.T) {
	t.Parallel()
	for _, orders := range []int64{2, 8} {
		t.Run(fmt.Sprint(orders, " orders"), func(t *testing.T) {
			t.Parallel()
			o := setupOutage(t)
			for order := int64(2); order <= orders; order++ {
				o.kafka.Created(order)
			}
			o.consume()
			o.drain()
			backup := o.snapshot()
			o.kafka.Created(1)
			o.consume()
			o.drain()
			o.kafka.Write(o.failOver(backup)...)

			o.kafka.Created(1) // a relay that restarts publishes its last events again
			for order := int64(1); order <= orders; order++ {
				o.kafka.Canceled(stream.EventID(100+order), order, 2)
				o.kafka.Created(200 + order)
			}
			out := o.recoverFully()
			o.consume()
			o.beginCompensations()

			require.Empty(t, out.Changes.AllInDoubt)
			require.Equal(t, []string{"undo 1"}, o.inDoubt())
			require.Len(t, o.query("SELECT destination FROM ebb.steps WHERE direction = 'undo'"), int(orders))
		})
	}
}

// The repair of a source has stored the event while the consumers were stopped.
func TestReach_DoesNotLimitHeldEvents(t *testing.T) {
	t.Parallel()
	o := setupOutage(t)
	backup := o.snapshot()
	o.writeCreate(stream.EventID(1), 1, "its age is unknown")
	topic, records := o.unread()
	require.NoError(t, o.store.DeadLetters.Hold(t.Context(), topic.state.ID, records))
	o.decide(false)
	o.kafka.Write(o.failOver(backup)...)

	require.Empty(t, o.recoverFully().Losses)
	o.consume()
	require.Equal(t, []string{"dismissed"}, o.query("SELECT resolution FROM ebb.held_events"))
}

// The restored offsets lie before the new end of the partition, so only the report shows the truncation.
func TestReach_RevealsATruncation(t *testing.T) {
	t.Parallel()
	o := setupOutage(t)
	backup := o.snapshot()
	o.kafka.Created(1)
	o.runConsumer([]sagastore.Record{{Position: sagastore.Position{Topic: testkit.TopicOrder, Offset: 5}, Skip: true}})
	o.failOver(backup)

	out := o.recoverFully()
	requireLosses(t, out, "was truncated at offset 1")
	require.Equal(t, []string{orderKey.Type}, out.SourcesInDoubt)
	require.NotEmpty(t, out.Changes.AllInDoubt)
}

// chargeUnreported charges order 1 without a consumer, whose report would cover its record.
func (o *outage) chargeUnreported() {
	o.run("create call")
	o.writeCreate(o.order.ID.String(), 1, "")
}

func TestReach_StaysDisprovedWhenTheRecoveryIsRerun(t *testing.T) {
	t.Parallel()
	o := setupOutage(t)
	backup := o.snapshot()
	o.chargeUnreported()
	o.kafka.Write(o.failOver(backup)...)
	first, _ := o.restoreUnfinished()
	require.Contains(t, first.Changes.AllInDoubt, o.order.ID.String())

	o.kafka.Created(2) // stands for a record that a killed run had not reached
	require.Equal(t, first.Changes.AllInDoubt, o.recoverFully().Changes.AllInDoubt)
	require.Equal(t, []string{"do 2"}, o.inDoubt())
}

func TestReach_IsNotDisprovedByASagaThatAnOperatorStarted(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(o *outage){
		"replay": func(o *outage) {
			o.chargeUnreported()
			o.checkpointAll()
		},
		"release": func(o *outage) {
			o.writeCreate(stream.EventID(1), 1, "its age is unknown")
			o.consume()
			o.decide(true)
			o.run("call")
			o.writeCreate(stream.EventID(1), 1, "its age is unknown") // the source's repair is repeated
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := setupOutage(t)
			backup := o.snapshot()
			start(o)
			o.kafka.Write(o.failOver(backup)...)
			o.kafka.Created(2)

			out := o.recoverFully()
			require.Empty(t, out.Changes.AllInDoubt)
			require.Empty(t, out.Losses)
			require.Equal(t, []string{"1 COMPLETED"}, o.query("SELECT aggregate_id || ' ' || state FROM ebb.sagas"))
		})
	}
}
