package compensator_test

import (
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/compensator"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

func TestNew_ReportsAllConfigErrors(t *testing.T) {
	t.Parallel()
	_, err := compensator.New(compensator.Config{SweepInterval: -1, StalledAfter: -1})
	for _, field := range []string{"Store", "Process", "Decoder", "Kafka.Brokers", "SweepInterval", "StalledAfter"} {
		require.ErrorContains(t, err, "Config."+field)
	}
}

// G11: A saga is compensated once, even if the message is duplicated across partitions and
// compensators.
func TestG11_DuplicateRequestsCompensateOnce(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.rejected(1)
	b.start(longInterval)
	b.start(longInterval)
	b.relay(6)
	b.await(1, "COMPENSATING")
	b.awaitConsumed()
	require.Equal(t, []string{"stock do SUCCEEDED", "billing do REJECTED", "stock undo READY"}, b.steps(1))
	b.do("stock", saga.Undo, saga.OutcomeSucceeded)
	b.await(1, "COMPENSATED")
	b.relay(4)
	b.awaitConsumed()
	require.Equal(t, []string{"stock do SUCCEEDED", "billing do REJECTED", "stock undo SUCCEEDED"}, b.steps(1))
	require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.outbox WHERE type = 'SagaCompensated'"))
	require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.outbox WHERE type = 'StepUndone'"))
}

// G9: A lost message only delays compensation.
func TestG09_SweeperRecoversLostRequest(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.rejected(1)
	b.start(time.Millisecond)
	b.await(1, "COMPENSATING")
	b.do("stock", saga.Undo, saga.OutcomeSucceeded)
	b.await(1, "COMPENSATED")
	b.relay(1) // the message arrives late
	b.awaitConsumed()
	require.Equal(t, "COMPENSATED", b.state(1))
	require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.outbox WHERE type = 'SagaCompensated'"))
}

// The sweeper ignores sagas that are not overdue, leaving them to the message handler.
func TestSweeper_SkipsRecentFailures(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.rejected(1)
	b.rejected(2)
	_, err := b.pool.Exec(t.Context(), "UPDATE ebb.sagas SET failing_since = failing_since - interval '2 hours' WHERE aggregate_id = '2'")
	require.NoError(t, err)
	b.start(longInterval)
	b.await(2, "COMPENSATING")
	require.Equal(t, "FAILING", b.state(1))
}

// A cancel that arrives before the order is consumed leaves a cancel marker, so the order is never
// executed.
func TestG09_CancelBeforeIngest(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.start(longInterval)
	b.kafka.Canceled(stream.EventID(101), 1, 2)
	b.awaitConsumed()
	require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.cancel_markers WHERE aggregate_id = '1' AND version = 3"))
	b.read("stock", 1)
	b.read("billing", 1)
	require.Equal(t, "COMPENSATED", b.state(1))
	require.Equal(t, []string{"billing do ABANDONED", "stock do ABANDONED"}, b.steps(1))
	require.Equal(t, "canceled before the event was consumed", b.saga(1).Reason)
}

// Canceling a running saga waits for in-flight calls, abandons unstarted steps and undoes completed
// ones.
func TestG07_CancelWithCallInFlight(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.start(longInterval)
	b.read("stock", 1)
	b.read("billing", 1)
	b.do("stock", saga.Do, saga.OutcomeSucceeded)
	out := b.claim("billing", saga.Do)
	b.kafka.Canceled(stream.EventID(101), 1, 2)
	b.await(1, "FAILING")
	b.relay(1)
	b.await(1, "COMPENSATING")
	require.Equal(t, []string{"stock do SUCCEEDED", "billing do CALLING", "stock undo WAITING"}, b.steps(1))
	b.end(out, saga.OutcomeSucceeded)
	require.Equal(t, []string{"stock do SUCCEEDED", "billing do SUCCEEDED", "billing undo READY", "stock undo WAITING"}, b.steps(1))
	b.do("billing", saga.Undo, saga.OutcomeSucceeded)
	b.do("stock", saga.Undo, saga.OutcomeSucceeded)
	b.await(1, "COMPENSATED")
	require.Equal(t, "canceled: changed their mind", b.saga(1).Reason)
}

// G11: Canceling a completed order undoes its steps in reverse. Duplicate cancels during or after
// compensation are no-ops.
func TestG11_DuplicateCancel(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.completed(1)
	b.start(longInterval)
	for range 3 {
		b.kafka.Canceled(stream.EventID(101), 1, 2)
	}
	b.await(1, "FAILING")
	b.relay(2)
	b.await(1, "COMPENSATING")
	b.kafka.Canceled(stream.EventID(101), 1, 2)
	b.awaitConsumed()
	b.do("billing", saga.Undo, saga.OutcomeSucceeded)
	b.do("stock", saga.Undo, saga.OutcomeSucceeded)
	b.await(1, "COMPENSATED")
	b.kafka.Canceled(stream.EventID(101), 1, 2)
	b.relay(1)
	b.awaitConsumed()
	require.Equal(t, "COMPENSATED", b.state(1))
	require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.outbox WHERE type = 'CompensationRequested'"))
	require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.outbox WHERE type = 'SagaCompensated'"))
	require.Equal(t, 2, b.count("SELECT count(*) FROM ebb.outbox WHERE type = 'StepUndone'"))
}

// Malformed records do not block the partition. A cancel does not need its body, and other events
// are reported by other consumer groups.
func TestCompensator_PoisonRecordsDoNotBlock(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.rejected(1)
	h := stream.Headers(stream.EventID(50), schemas.EventCompensationRequested, 1)
	cancel := b.kafka.Record(stream.EventID(52), 2, stream.OrderCanceled{OrderID: 9}, 9)
	list := []*kgo.Record{
		{Topic: testkit.TopicCompensation, Key: []byte("1"), Headers: h},
		{Topic: testkit.TopicCompensation, Key: []byte("1"), Value: []byte("{"), Headers: h},
		{Topic: testkit.TopicCompensation, Key: []byte("1"), Value: []byte{0, 0, 0, 0xff, 0xff, 1}, Headers: h},
		{
			Topic: testkit.TopicOrder, Key: []byte("1"), Value: []byte("{"),
			Headers: stream.Headers(stream.EventID(53), "OrderCreated", 1),
		},
		// a cancel
		{
			Topic: testkit.TopicOrder, Key: []byte("8"), Value: []byte("{"),
			Headers: stream.Headers(stream.EventID(54), "OrderCanceled", 3),
		},
		// dead letter: no ID
		{Topic: testkit.TopicOrder, Key: cancel.Key, Value: cancel.Value, Headers: cancel.Headers[1:]},
		b.kafka.Record(stream.EventID(55), 1, schemas.CompensationRequested{ // unknown saga: skipped
			SagaID: uuid.MustParse(stream.EventID(4000)), AggregateID: "4000", Destination: "billing",
			Outcome: "REJECTED", FailedAt: time.Now().UTC(),
		}, 4000),
	}
	b.kafka.Write(list...)
	b.relay(1)
	b.start(longInterval)
	b.await(1, "COMPENSATING")
	b.awaitConsumed()
	require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.dead_letters"))
	require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.cancel_markers WHERE aggregate_id = '8' AND version = 4"))
	require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.cancel_markers"))
	require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.sagas"))
}

// G10: Compensation and cancellation continue during a schema registry outage.
func TestG10_CompensatesDuringRegistryOutage(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.rejected(1)
	b.completed(2)
	b.relay(1)
	b.kafka.Fail(503)
	b.start(time.Millisecond, func(c *compensator.Config) { c.Decoder = b.kafka.NewCodec() })
	b.kafka.Canceled(stream.EventID(102), 2, 2)
	b.await(1, "COMPENSATING")
	b.await(2, "COMPENSATING")
	require.Zero(t, b.count("SELECT count(*) FROM ebb.dead_letters"))
}

// G2, G11: Replaying the topics after a consumer group reset has no effect.
func TestG11_ReplayIsNoOp(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.rejected(1)
	b.completed(2)
	b.kafka.Canceled(stream.EventID(102), 2, 2)
	run := b.start(longInterval)
	b.await(2, "FAILING")
	b.relay(1)
	b.await(1, "COMPENSATING")
	b.await(2, "COMPENSATING")
	b.do("billing", saga.Undo, saga.OutcomeSucceeded)
	b.do("stock", saga.Undo, saga.OutcomeSucceeded)
	b.do("stock", saga.Undo, saga.OutcomeSucceeded)
	b.awaitConsumed()
	run.end()
	published := b.count("SELECT count(*) FROM ebb.outbox")

	for _, group := range groups {
		_, err := b.kafka.Admin.DeleteGroups(t.Context(), group)
		require.NoError(t, err)
		_, err = b.pool.Exec(t.Context(), "DELETE FROM ebb.offsets WHERE consumer_group = $1", group)
		require.NoError(t, err)
	}
	run = b.start(longInterval)
	b.awaitConsumed()
	run.end()
	require.Equal(t, []string{"COMPENSATED", "COMPENSATED"}, []string{b.state(1), b.state(2)})
	require.Equal(t, published, b.count("SELECT count(*) FROM ebb.outbox"))
	require.Zero(t, b.count("SELECT count(*) FROM ebb.steps WHERE state IN ('READY', 'WAITING', 'CALLING')"))
}

func TestCompensator_FutureTimestampDoesNotBlockPartition(t *testing.T) {
	t.Parallel()
	b := setup(t)
	request := b.kafka.Record(stream.EventID(101),
		1, schemas.CompensationRequested{SagaID: uuid.New(), Outcome: "REJECTED", FailedAt: time.Now()}, 1)
	request.Timestamp = time.Now().Add(50 * time.Minute)
	b.kafka.Write(request)
	b.start(longInterval)
	b.awaitConsumed()
}
