package e2e

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/testkit"
)

// TestCompensation_RefundsOnce delivers a failure three times, across two partitions and two
// concurrent compensators, and drops the response to the refund. All attempts use one key (G4), and
// redelivered records have no further effect (G11).
func TestCompensation_RefundsOnce(t *testing.T) {
	t.Parallel()
	const hold = "groupconsumer.before-handle.ebb.compensator=pause@1"
	s := startOn(t, flat(), failpoints(hold), 2)
	other := s.service("ebb.compensator", failpoints(hold), "compensator")
	s.addFaults(
		simulator.Fault{ID: "stock", Destination: simulator.Inventory, Action: simulator.Respond, Status: 429}, // until the charge is made
		simulator.Fault{Destination: simulator.Billing, Direction: simulator.Undo, Attempt: 1, Action: simulator.DropResponse},
	)
	s.reject(simulator.Inventory, "1")
	id := s.create()
	s.until(func() (bool, string) { return len(s.effects(id, "", simulator.Do)) == 2, "not charged and shipped" })
	s.removeFault("stock")
	s.duplicateRecord(testkit.TopicCompensation, "CompensationRequested", 2)
	s.until(func() (bool, string) { // a process resumed too early would pause afterward
		const paused = "ebb.compensator: pause"
		return strings.Contains(s.ebb.Output(), paused) && strings.Contains(other.Output(), paused),
			"waiting for both compensators to receive the request"
	})
	resume(s.ebb)
	resume(other)
	s.await(id, "REJECTED")
	s.awaitCaughtUp("ebb.compensator")

	again := strings.Count(s.ebb.Output()+other.Output(), "duplicate compensation request")
	require.GreaterOrEqual(t, again, 2, "duplicate deliveries are logged") // three if the sweeper ran first
	require.Len(t, s.effects(id, simulator.Billing, simulator.Undo), 1)
	s.requireSameCalls(id, simulator.Billing, simulator.Undo, 2)
	require.Equal(t, "1", s.text(`SELECT count(*)::text FROM ebb.steps WHERE destination = 'billing' AND direction = 'undo'`))
	s.oracle()
	s.rerun()
}
