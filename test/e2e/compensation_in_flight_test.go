package e2e

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
)

// TestCompensation_WithCallInFlight starts compensation while a forward call is in flight. The
// call's late success is undone (G5), and nothing is undone until its outcome is known (G7). It
// also covers G9.
func TestCompensation_WithCallInFlight(t *testing.T) {
	t.Parallel()
	timesOut := func(d *file) {
		d.timeout = "500ms"
		d.attempts = 100 // on a busy machine, calls without a fault time out too
	}
	// Shipping does not consume the event until the saga has finished.
	s := start(t, flat().with(simulator.Billing, timesOut), failpoints("groupconsumer.before-handle.ebb.shipping=pause@1"))
	s.addFaults(
		// until the billing call is in flight
		simulator.Fault{ID: "stock", Destination: simulator.Inventory, Action: simulator.Respond, Status: 429},
		simulator.Fault{
			ID: "charge", Destination: simulator.Billing, Direction: simulator.Do, Action: simulator.Hang,
			At: simulator.HangDuring, Duration: time.Hour,
		},
	)
	s.reject(simulator.Inventory, "1")
	id := s.create()
	s.awaitCall(id, simulator.Billing)
	s.removeFault("stock")
	s.until(func() (bool, string) {
		return s.saga(id).State != "RUNNING" && s.step(id, simulator.Billing, "do").InDoubt, "the saga has not failed with its charge in doubt"
	})
	require.Empty(t, s.kinds(id))
	s.removeFault("charge")
	s.await(id, "REJECTED")

	require.Equal(t, []simulator.Kind{simulator.HighValue, simulator.HighValueCancel}, s.kinds(id))
	s.requireSameCalls(id, simulator.Billing, simulator.Do, -1)
	s.requireSameCalls(id, simulator.Billing, simulator.Undo, -1)

	s.ebb.WaitLine("failpoint groupconsumer.before-handle.ebb.shipping: pause")
	resume(s.ebb)
	s.awaitCaughtUp("ebb.shipping")
	s.reject(simulator.Inventory)
	after := s.create()
	s.awaitCompleted(after, -1) // a busy machine may need more than 500 ms
	require.Empty(t, s.calls(id, simulator.Shipping, ""), "shipping finds the order stopped")
	require.Equal(t, "COMPENSATED", s.saga(id).State)
	s.oracle()
}
