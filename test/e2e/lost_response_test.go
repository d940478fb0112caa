package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
)

// TestRetry_AfterLostResponse checks that every attempt of a step sends the same key and bytes,
// regardless of which process makes it (G4), and that a kill between attempts neither loses nor
// duplicates an effect (G12).
func TestRetry_AfterLostResponse(t *testing.T) {
	t.Parallel()
	lost := simulator.Fault{Destination: simulator.Billing, Direction: simulator.Do, Attempt: 1, Action: simulator.DropResponse}

	t.Run("charge and refund", func(t *testing.T) {
		t.Parallel()
		s := start(t, chain(), "")
		lostUndo := lost
		lostUndo.Direction = simulator.Undo
		s.addFaults(lost, lostUndo)
		id := s.create()
		s.await(id, "CONFIRMED")
		s.cancel(id)
		s.await(id, "CANCELED")

		charges := s.requireSameCalls(id, simulator.Billing, simulator.Do, 2)
		refunds := s.requireSameCalls(id, simulator.Billing, simulator.Undo, 2)
		require.NotEqual(t, charges[0].Key, refunds[0].Key)
		require.Len(t, s.effects(id, simulator.Billing, simulator.Do), 1)
		require.Len(t, s.effects(id, simulator.Billing, simulator.Undo), 1)
		s.requireFirstResponseStored(id)
		s.oracle()
	})

	t.Run("killed between attempts", func(t *testing.T) {
		t.Parallel()
		s := start(t, chain(), failpoints("sagastore.record.after-commit.billing=kill@1"))
		s.addFaults(lost)
		id := s.create()
		s.awaitKilled("sagastore.record.after-commit.billing")
		require.Equal(t, stepRow{State: "READY", InDoubt: true, Attempt: 1, Epoch: 1}, s.step(id, simulator.Billing, "do"))
		s.restart()
		s.await(id, "CONFIRMED")

		s.requireSameCalls(id, simulator.Billing, simulator.Do, 2)
		require.Len(t, s.effects(id, simulator.Billing, simulator.Do), 1)
		s.requireFirstResponseStored(id)
		s.oracle()
	})

	t.Run("retried by another instance", func(t *testing.T) {
		t.Parallel()
		s := start(t, chain(), failpoints("sagastore.record.after-commit.billing=kill@1"))
		other := s.startSecond(simulator.Billing)
		other.Pause() // so that the first instance makes the first attempt
		s.addFaults(lost)
		id := s.create()
		s.awaitKilled("sagastore.record.after-commit.billing")
		other.Resume() // Kafka died with the first instance; claimed or due steps still run
		s.until(func() (bool, string) {
			row := s.step(id, simulator.Billing, "do")
			return row.State == "SUCCEEDED", row.State
		})
		workers := s.text(`SELECT count(DISTINCT worker)::text FROM ebb.calls WHERE destination = 'billing'
			AND outcome IN ('UNKNOWN', 'SUCCEEDED')`)
		require.Equal(t, "2", workers)
		s.restart()
		s.await(id, "CONFIRMED")

		s.requireSameCalls(id, simulator.Billing, simulator.Do, 2)
		require.Len(t, s.effects(id, simulator.Billing, simulator.Do), 1)
		s.requireFirstResponseStored(id)
		s.oracle()
	})
}
