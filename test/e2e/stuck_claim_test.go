package e2e

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
)

// TestClaim_OwnerKilledOrFrozen checks that a claim is neither held forever nor released while its
// owner may still be calling (G12). A result is accepted only from the holder of the step's epoch,
// except that a success is accepted from any process (G5).
func TestClaim_OwnerKilledOrFrozen(t *testing.T) {
	t.Parallel()

	t.Run("owner killed while holding the claim", func(t *testing.T) {
		t.Parallel()
		s := start(t, chain().with(simulator.Billing, withShortLease), "")
		s.addFaults(simulator.Fault{Destination: simulator.Billing, Action: simulator.Hang, At: simulator.HangDuring, Next: 1})
		id := s.create()
		s.awaitCall(id, simulator.Billing)
		s.kill()
		lease := s.lease(id, simulator.Billing)
		s.restart()
		s.awaitCompleted(id, 2)
		require.True(t, s.calls(id, simulator.Billing, simulator.Do)[1].At.After(lease),
			"a claim must not be taken over before its lease expires")

		// Lease expiry is running by now. A lease outlasts the call timeout, so a slow call keeps
		// its claim.
		s.addFaults(simulator.Fault{
			Destination: simulator.Billing, Action: simulator.Hang, At: simulator.HangDuring, Duration: 1600 * time.Millisecond, Next: 1,
		})
		slow := s.create()
		s.awaitCompleted(slow, 1)
		require.EqualValues(t, 1, s.step(slow, simulator.Billing, "do").Epoch)
		s.oracle()
	})

	for _, late := range []struct {
		name    string
		fault   simulator.Action
		outcome string
	}{
		{"late success from a frozen owner", "", "SUCCEEDED"},
		{"late failure from a frozen owner", simulator.DropResponse, "UNKNOWN"},
	} {
		t.Run(late.name, func(t *testing.T) {
			t.Parallel()
			s := start(t, chain().with(simulator.Billing, withShortLease), failpoints("worker.after-response.billing=pause@1"))
			other := s.startSecond(simulator.Billing)
			other.Pause() // so that the first instance gets the claim
			if late.fault != "" {
				s.addFaults(simulator.Fault{Destination: simulator.Billing, Action: late.fault, Attempt: 1})
			}
			id := s.create()
			s.ebb.WaitLine("failpoint worker.after-response.billing: pause") // the result exists only in memory
			s.ebb.Pause()
			frozen := s.requireClaimed(id, simulator.Billing)
			other.Resume()
			s.until(func() (bool, string) {
				row := s.step(id, simulator.Billing, "do")
				return row.State == "SUCCEEDED", row.State
			})
			settled := s.step(id, simulator.Billing, "do")
			require.Greater(t, settled.Epoch, frozen.Epoch, "the takeover raised the fence")

			s.ebb.Resume()
			resume(s.ebb)
			const lateRow = `SELECT count(*)::text FROM ebb.calls WHERE destination = 'billing' AND epoch = $2 AND NOT settled
				AND error <> 'worker lease expired' AND outcome = $1 AND fenced = ($1 <> 'SUCCEEDED')`
			s.awaitText("1", lateRow, late.outcome, frozen.Epoch)
			s.awaitCompleted(id, 2)
			require.Equal(t, settled, s.step(id, simulator.Billing, "do"))
			require.Equal(t, "1", s.text(`SELECT count(*)::text FROM ebb.steps WHERE destination = 'billing'`))
			require.Equal(t, "1", s.text(`SELECT count(*)::text FROM ebb.calls WHERE destination = 'billing' AND settled`))
			s.oracle()
		})
	}
}
