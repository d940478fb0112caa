package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
)

// A machine that freezes or disappears mid-transaction holds its locks for seconds rather than
// until TCP times out. Its orders continue elsewhere, and processes waiting for the same lock
// proceed (G9). When it resumes, its transaction has been aborted and it causes no duplicate
// effects (G12).
func TestG12_FrozenInTransaction(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, failpointName string
		calls               int // only one has an effect
	}{
		{"while ingesting an event, blocking destination changes", "sagastore.ingest.before-commit.billing", 1},
		{"while recording a charge", "sagastore.record.before-commit.billing", 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			f := flat().with(simulator.Billing, withShortLease)
			delete(f.files, "inventory")
			delete(f.files, "shipping")
			a := startSplit(t, f, 1)
			first := a.consumers[simulator.Billing][0]
			require.Zero(t, first.Stop())
			first.Restart("EBB_FAILPOINTS=" + c.failpointName + "=pause@1")
			id := a.create()
			first.WaitLine("failpoint " + c.failpointName + ": pause")
			first.Pause()

			a.consumer(simulator.Billing).AwaitReady()
			a.ebb.ApplyDestinations()
			a.await(id, "CONFIRMED")
			a.requireOneEffect(id, simulator.Billing, c.calls)

			resume(first) // the signal is delivered when the process continues
			first.Resume()
			next := a.create()
			a.await(next, "CONFIRMED")
			a.requireOneEffect(next, simulator.Billing, 1)
			a.requireOneEffect(id, simulator.Billing, c.calls)
		})
	}
}
