package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
)

// TestCrash_AroundCall kills the process at each point around a call. An offset is committed only
// after its record is durable (G2), the intent is recorded before the effect (G3), and no kill
// loses or duplicates an effect (G12).
func TestCrash_AroundCall(t *testing.T) {
	t.Parallel()
	t.Run("consumed, not stored", func(t *testing.T) {
		t.Parallel()
		s := start(t, chain(), failpoints("groupconsumer.before-handle.ebb.billing=pause@1"))
		id := s.create()
		s.ebb.WaitLine("failpoint groupconsumer.before-handle.ebb.billing: pause")
		s.awaitCaughtUp("ebb.inventory") // commits offsets at the same interval
		require.Positive(t, s.currentLag("ebb.billing"), "the offset must not be committed before the event is stored")
		s.kill()
		s.restart()
		s.awaitCompleted(id, 1)
		s.oracle()
	})

	// Billing is claimed atomically, in the transaction that records the result of its last
	// dependency.
	for _, at := range []struct {
		name  string
		state string
		lost  []int // dependency results lost; a slow machine may batch both
	}{
		{"sagastore.claim.before-commit.billing", "WAITING", []int{1, 2}},
		{"sagastore.claim.after-commit.billing", "CALLING", []int{0}},
	} {
		t.Run("claimed with the previous result, "+at.name, func(t *testing.T) {
			t.Parallel()
			f := chain().with(simulator.Billing, withShortLease).with(simulator.Shipping, withShortLease).with(simulator.FraudCheck, withShortLease)
			s := start(t, f, failpoints(at.name+"=kill@1"))
			id := s.create()
			s.awaitKilled(at.name)
			require.Equal(t, at.state, s.step(id, simulator.Billing, "do").State)
			require.Empty(t, s.calls(id, simulator.Billing, ""))
			lost := 0
			for _, before := range []string{simulator.Shipping, simulator.FraudCheck} {
				if s.step(id, before, "do").State != "SUCCEEDED" {
					lost++
				}
			}
			require.Contains(t, at.lost, lost)
			s.restart()
			s.awaitCompleted(id, 1)
			calls := append(s.calls(id, simulator.Shipping, simulator.Do), s.calls(id, simulator.FraudCheck, simulator.Do)...)
			require.Len(t, calls, 2+lost, "only the call whose result was rolled back is resent")
			s.oracle()
		})
	}

	t.Run("claimed, not called", func(t *testing.T) {
		t.Parallel()
		s := start(t, chain().with(simulator.Billing, withShortLease), failpoints("worker.before-send.billing=kill@1"))
		id := s.create()
		s.awaitKilled("worker.before-send.billing")
		claimed := s.requireClaimed(id, simulator.Billing)
		require.Empty(t, s.calls(id, simulator.Billing, ""))
		s.restart()
		s.awaitCompleted(id, 1)
		require.Greater(t, s.step(id, simulator.Billing, "do").Epoch, claimed.Epoch, "taken over, not skipped")
		s.oracle()
	})

	t.Run("response received, not recorded", func(t *testing.T) {
		smoke(t)
		t.Parallel()
		s := start(t, chain().with(simulator.Billing, withShortLease), failpoints("worker.after-response.billing=kill@1"))
		id := s.create()
		s.awaitKilled("worker.after-response.billing")
		s.requireClaimed(id, simulator.Billing)
		require.Len(t, s.effects(id, simulator.Billing, simulator.Do), 1)
		s.restart()
		s.awaitCompleted(id, 2)
		s.requireFirstResponseStored(id)
		s.oracle()
	})

	t.Run("recorded, offset not committed", func(t *testing.T) {
		t.Parallel()
		s := start(t, chain(), "")
		before := s.create()
		s.await(before, "CONFIRMED")
		s.awaitCaughtUp("ebb.billing")
		require.Zero(t, s.ebb.Stop())
		s.restart("groupconsumer.after-handle.ebb.billing=pause@1")
		id := s.create()
		s.ebb.WaitLine("failpoint groupconsumer.after-handle.ebb.billing: pause")
		s.await(id, "CONFIRMED")
		end := s.currentLag("ebb.billing")
		require.Positive(t, end, "the group's offset must not have passed the record")
		s.kill()
		s.restart()
		s.awaitCaughtUp("ebb.billing") // the record is redelivered
		after := s.create()
		s.awaitCompleted(after, 1)
		s.awaitCompleted(id, 1)
		s.awaitCompleted(before, 1)
		s.oracle()
	})

	t.Run("offset committed", func(t *testing.T) {
		t.Parallel()
		// The offset may advance past a record with unfinished work because the record is in the
		// store.
		s := start(t, chain().with(simulator.Billing, withShortLease), "")
		s.addFaults(simulator.Fault{Destination: simulator.Billing, Action: simulator.Hang, At: simulator.HangDuring, Next: 1})
		id := s.create()
		s.awaitCall(id, simulator.Billing)
		s.awaitCaughtUp("ebb.billing")
		s.kill()
		s.restart()
		s.awaitCompleted(id, 2)
		s.awaitCaughtUp("ebb.billing")
		s.kill()
		s.restart()
		after := s.create()
		s.awaitCompleted(after, 1)
		s.awaitCompleted(id, 2)
		s.oracle()
	})

	t.Run("third of four calls in flight", func(t *testing.T) {
		t.Parallel()
		f := chain().with(simulator.Shipping, func(d *file) { withShortLease(d); d.after = "[inventory, fraudCheck]" })
		s := start(t, f, failpoints("worker.after-response.shipping=kill@1"))
		id := s.create()
		s.awaitKilled("worker.after-response.shipping")
		s.restart()
		s.awaitCompleted(id, 1)
		s.requireSameCalls(id, simulator.Shipping, simulator.Do, 2)
		s.requireSameCalls(id, simulator.Inventory, simulator.Do, 1)
		s.cancel(id) // requires the stored responses
		s.await(id, "CANCELED")
		require.Equal(t, []simulator.Kind{
			simulator.StockHold, simulator.Shipment, simulator.HighValue, simulator.HighValueCancel,
			simulator.ShipmentCancel, simulator.StockRelease,
		}, s.kinds(id))
		s.oracle()
		s.rerun()
	})
}

// requireClaimed checks that a forward step is claimed, with no earlier attempt in doubt. It may not
// be the step's first claim, because a worker releases a claim that took it too long.
func (s *stack) requireClaimed(id, destination string) stepRow {
	s.t.Helper()
	row := s.step(id, destination, "do")
	require.Equal(s.t, "CALLING", row.State)
	require.False(s.t, row.InDoubt)
	require.Positive(s.t, row.Attempt)
	require.Positive(s.t, row.Epoch)
	return row
}
