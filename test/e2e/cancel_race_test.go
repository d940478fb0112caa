package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
)

// TestCancel_RacesForwardCalls checks that an order has a single outcome when a cancellation races
// the forward path (G9).
func TestCancel_RacesForwardCalls(t *testing.T) {
	t.Parallel()
	done := []simulator.Kind{simulator.StockHold, simulator.Shipment, simulator.HighValue}
	undone := append(done[:3:3], simulator.HighValueCancel, simulator.ShipmentCancel, simulator.StockRelease)

	t.Run("while billing is in flight", func(t *testing.T) {
		t.Parallel()
		s := start(t, chain(), failpoints("worker.after-response.billing=pause@1"))
		id := s.create()
		s.ebb.WaitLine("failpoint worker.after-response.billing: pause") // Ebb still considers the call in flight
		s.cancel(id)
		s.until(func() (bool, string) { return s.saga(id).State == "COMPENSATING", s.saga(id).State })
		require.Equal(t, "CALLING", s.step(id, simulator.Billing, "do").State, "the cancel must arrive during the call")
		require.Empty(t, s.calls(id, "", simulator.Undo), "nothing is undone before the call finishes")
		resume(s.ebb)
		s.await(id, "CANCELED")
		require.Equal(t, undone, s.kinds(id))
		for _, d := range []string{simulator.Billing, simulator.Shipping, simulator.Inventory} {
			s.requireSameCalls(id, d, simulator.Do, 1)
			s.requireSameCalls(id, d, simulator.Undo, 1)
		}
		s.oracle()
	})

	t.Run("before any consumer reads the order", func(t *testing.T) {
		t.Parallel()
		s := start(t, chain(), failpoints(
			"groupconsumer.before-handle.ebb.inventory=pause@1", "groupconsumer.before-handle.ebb.fraudCheck=pause@1",
			"groupconsumer.before-handle.ebb.shipping=pause@1", "groupconsumer.before-handle.ebb.billing=pause@1"))
		id := s.create()
		s.cancel(id)
		s.awaitRows(1, "ebb.cancel_markers")
		require.Equal(t, "0", s.text(`SELECT count(*)::text FROM ebb.sagas`))
		for _, d := range []string{"inventory", "fraudCheck", "shipping", "billing"} {
			s.ebb.WaitLine("failpoint groupconsumer.before-handle.ebb." + d + ": pause")
		}
		resume(s.ebb)
		s.await(id, "CANCELED")
		after := s.create()
		s.awaitCompleted(after, 1)
		require.Empty(t, s.calls(id, "", ""), "an order consumed after its cancel must not be processed")
		require.Equal(t, "COMPENSATED", s.saga(id).State)
		s.oracle()
	})

	t.Run("before shipping reads the order", func(t *testing.T) {
		t.Parallel()
		s := start(t, flat(), failpoints("groupconsumer.before-handle.ebb.shipping=pause@1"))
		id := s.create()
		s.until(func() (bool, string) {
			return len(s.effects(id, "", simulator.Do)) == 2, "the other steps have not finished"
		})
		s.cancel(id)
		s.await(id, "CANCELED")
		s.ebb.WaitLine("failpoint groupconsumer.before-handle.ebb.shipping: pause")
		resume(s.ebb)
		s.awaitCaughtUp("ebb.shipping")
		after := s.create()
		s.awaitCompleted(after, 1)
		require.Empty(t, s.calls(id, simulator.Shipping, ""))
		require.Len(t, s.effects(id, "", simulator.Undo), 2)
		s.oracle()
	})
}
