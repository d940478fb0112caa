package e2e

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
)

// TestStatusUpdates_EachNotifiesOnce checks that, with the shipped files, each status change sends
// the customer a separate notification even though the events have the same type. Consuming the
// topics again sends none (G8, G11).
func TestStatusUpdates_EachNotifiesOnce(t *testing.T) {
	t.Parallel()
	s := startStack(t, harness.Options{Sim: harness.StartSim(t), Partitions: 2})
	// Drop the first response so that the second event arrives while the first is unresolved.
	s.addFaults(simulator.Fault{
		Destination: simulator.Notifications, Direction: simulator.Do, Attempt: 1, Next: 1, Action: simulator.DropResponse,
	})
	id := s.create()
	s.await(id, "CONFIRMED")
	for _, status := range []string{"SHIPPED", "DELIVERED"} {
		require.Equal(t, status, s.orders.SetStatus(harness.ClientKey(status, 1), id, status).Status)
	}
	s.until(func() (bool, string) {
		n := len(s.effects(id, simulator.Notifications, simulator.Do))
		return n == 2, fmt.Sprintf("%d notifications", n)
	})
	s.awaitRows(0, "ebb.sagas WHERE state <> 'COMPLETED'")
	var sent []string
	for _, c := range s.calls(id, simulator.Notifications, simulator.Do) {
		sent = append(sent, c.Target)
	}
	require.Equal(t, []string{
		"/api/notifications/shipping-confirmation", "/api/notifications/shipping-confirmation", "/api/notifications/review-request",
	}, sent)
	harness.Oracle(t, s.ebb, s.sim)
	harness.Rerun(t, s.ebb, s.sim)
}
