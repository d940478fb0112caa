package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
)

// Every response to the reservation is lost, so only the handler's Find can tell Undo what to release.
func TestSampleHandler_ReleasesReservationWhoseResponseWasLost(t *testing.T) {
	t.Parallel()
	s := startStack(t, harness.Options{Sim: harness.StartSim(t)})
	s.addFaults(simulator.Fault{Destination: simulator.Inventory, Direction: simulator.Do, Action: simulator.DropResponse})
	id := s.create()
	s.awaitCall(id, simulator.Inventory)

	s.cancel(id)

	s.await(id, "CANCELED")
	require.Equal(t, []simulator.Kind{simulator.StockHold, simulator.StockRelease}, s.kinds(id))
	s.ebb.AwaitCLI(func(_ string, code int) bool { return code == 0 }, "status")
}
