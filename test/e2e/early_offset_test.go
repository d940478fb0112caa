package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// allEventsFile is a destination that subscribes to both events of an order.
const allEventsFile = `destination: notifications
on: [OrderCreated, OrderStatusUpdated]
on_rejected: compensate
base_url: "${env:NOTIFICATIONS_URL}"
auth: { bearer: "${env:FIELD_TOKEN}" }
idempotent: true
timeout: 15s
concurrency: 10
request:
  method: POST
  url: /api/notifications/status-update
  body: { orderId: "{{ event.orderId }}", oldStatus: "BEFORE", newStatus: "AFTER", timestamp: "2026-01-02T03:04:05Z" }
result: [ { succeeded: status == 200 } ]
undo: none
retry: { max_attempts: 4, max_elapsed: 15m, base: 40ms, max: 200ms }
`

// TestOffset_CommittedPastUnfinishedWork checks that a record is stored durably before its offset
// is committed (G2), that an order's events reach a destination in order (G8), and that both hold
// across a kill (G12).
func TestOffset_CommittedPastUnfinishedWork(t *testing.T) {
	t.Parallel()
	s := startFiles(t, map[string]string{"notifications": allEventsFile})
	const orders = 6
	s.addFaults(simulator.Fault{
		Destination: simulator.Notifications, Aggregate: "5", Action: simulator.Hang, At: simulator.HangBefore, Next: 1,
	})
	for range orders {
		s.create()
	}
	s.awaitRows(1, "ebb.sagas WHERE aggregate_id = '5'") // otherwise the second event would arrive first
	second := s.statusUpdated(5)
	for n := 1; n <= orders; n++ {
		if n != 5 {
			s.await(fmt.Sprint(n), "CONFIRMED")
		}
	}
	// The other orders are done, and the committed offset is past order 5, which is still in flight
	// but already stored.
	s.awaitCaughtUp(harness.Group("notifications"))
	require.Equal(t, "CALLING", s.step("5", "notifications", "do").State)
	require.Equal(t, "2", s.text(`SELECT count(*)::text FROM ebb.sagas WHERE aggregate_id = '5'`))
	require.Equal(t, "WAITING", s.text(`SELECT state FROM ebb.steps WHERE saga_id = $1::uuid`, second))
	s.ebb.Kill()
	s.restart()
	s.await("5", "CONFIRMED")
	s.awaitText("COMPLETED", "SELECT state FROM ebb.sagas WHERE id = $1::uuid", second)

	for n := 1; n <= orders; n++ {
		if n != 5 {
			s.requireOneEffect(fmt.Sprint(n), simulator.Notifications, 1)
		}
	}
	calls := s.calls("5", simulator.Notifications, simulator.Do)
	require.Len(t, calls, 3)
	require.Equal(t, calls[0].Key, calls[1].Key)
	require.Equal(t, s.idempotencyKey(second, simulator.Notifications, saga.Do, 1), calls[2].Key)
	require.Equal(t, "true", s.text(`SELECT bool_and(c.recorded_at < t.first_attempt_at)::text FROM ebb.calls c, ebb.steps t
		WHERE c.saga_id = $1::uuid AND t.saga_id = $2::uuid`, s.sagaID("5"), second), "the second event was sent before the first finished")
	require.Len(t, s.effects("5", simulator.Notifications, simulator.Do), 2)
	s.oracle()
}

// statusUpdated publishes a status change as version 2 of an order and returns the event ID. The
// order service would not do this before the first event is processed.
func (s *stack) statusUpdated(order int64) string {
	s.t.Helper()
	a, ok := s.ebb.Addresses()
	require.True(s.t, ok)
	registry, err := schemas.NewClient(schemas.ClientConfig{URLs: a.Registry, Events: schemas.OrderEvents()})
	require.NoError(s.t, err)
	defer registry.Close()
	payload, err := schemas.NewCodec(registry).Encode(testkit.Context(s.t), schemas.OrderStatusUpdated{
		OrderID: order, OldStatus: "PENDING", NewStatus: "CONFIRMED", At: time.Now().UTC(),
	})
	require.NoError(s.t, err)
	id := stream.EventID(1)
	c, _ := s.ebb.Kafka()
	require.NoError(s.t, c.ProduceSync(testkit.Context(s.t), &kgo.Record{
		Topic: testkit.TopicOrder, Key: fmt.Append(nil, order), Value: payload, Headers: stream.Headers(id, schemas.EventOrderStatusUpdated, 2),
	}).FirstErr())
	return id
}
