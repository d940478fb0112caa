package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
)

// A compensator that is killed during an undo call neither repeats nor skips an undo (G12, G7).
// Other orders proceed while it is down.
func TestG12_CompensatorKilledDuringUndo(t *testing.T) {
	t.Parallel()
	a := startSplit(t, chain().with(simulator.Shipping, withShortLease).with(simulator.Inventory, withShortLease), 1)
	a.reject(simulator.Billing, "1", "2", "3", "4")
	undone := []simulator.Kind{simulator.StockHold, simulator.Shipment, simulator.ShipmentCancel, simulator.StockRelease}
	for _, c := range []struct {
		failpointName string
		calls         int // expected undo calls
	}{
		{"sagastore.claim.after-commit.shipping", 1}, // claimed but not sent
		{"worker.before-send.shipping", 1},
		{"worker.after-response.shipping", 2}, // canceled, but the result is not recorded
		{"sagastore.record.after-commit.shipping", 1},
	} {
		a.compensator.Stop() // leave the group to avoid waiting for the session timeout
		a.compensator.Launch("EBB_FAILPOINTS=" + c.failpointName + "=kill@1")
		id := a.create()
		a.compensator.AwaitKilled(c.failpointName)
		a.compensator.Restart()
		a.await(id, "REJECTED")
		require.Equal(t, undone, a.kinds(id), c.failpointName)
		a.requireSameCalls(id, simulator.Shipping, simulator.Undo, c.calls)
	}

	a.compensator.Kill()
	a.reject(simulator.Billing, "5")
	rejected := a.create()
	next := a.create()
	a.await(next, "CONFIRMED")
	a.until(func() (bool, string) { return a.saga(rejected).State == "FAILING", "not rejected" })
	require.Empty(t, a.calls(rejected, "", simulator.Undo), "consumers must not run undo steps")
	a.compensator.Restart()
	a.await(rejected, "REJECTED")
	require.Equal(t, undone, a.kinds(rejected))
	a.oracle()
}
