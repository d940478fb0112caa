package e2e

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
)

// withLookup configures billing as a non-idempotent destination with a lookup.
func withLookup(d *file) {
	d.idempotent = "false"
	d.lookup = `lookup:
  url: /api/billing/by-key/{{ key }}
  consistency_delay: 3s
  result:
    - succeeded: response.status == "done"
    - rejected: response.status == "rejected"
    - pending: response.status == "in_progress"
    - not_found: status == 404 && response.code == "not_found"`
}

// withQuickLookup is like withLookup but with a short timeout, because "not found" counts only after the
// timeout has elapsed.
func withQuickLookup(d *file) {
	withLookup(d)
	d.timeout = "3s"
}

// lookups returns the number of inconclusive lookups.
func lookups(s *stack) int {
	n, err := strconv.Atoi(s.text(`SELECT count(*)::text FROM ebb.calls WHERE destination = 'billing' AND status = 503`))
	require.NoError(s.t, err)
	return n
}

// pastConsistencyDelay reports whether the period in which the order's billing call could still
// take effect has passed.
func pastConsistencyDelay(s *stack, id string) bool {
	return s.text(`SELECT count(*)::text FROM ebb.steps t JOIN ebb.sagas s ON s.id = t.saga_id
		WHERE s.aggregate_id = $1 AND t.destination = 'billing' AND t.direction = 'do' AND t.sent_until < clock_timestamp()`, id) == "1"
}

// TestInDoubt_ResolvedByLookup covers an unknown outcome at a destination that is unsafe to retry
// but supports lookups (G3).
func TestInDoubt_ResolvedByLookup(t *testing.T) {
	t.Parallel()

	t.Run("effect applied, response lost", func(t *testing.T) {
		t.Parallel()
		s := start(t, chain().with(simulator.Billing, withLookup), "")
		s.addFaults(simulator.Fault{Destination: simulator.Billing, Direction: simulator.Do, Action: simulator.DropResponse})
		id := s.create()
		s.await(id, "CONFIRMED")
		s.requireSameCalls(id, simulator.Billing, simulator.Do, 1)
		s.requireFirstResponseStored(id)
		s.clearFaults()
		s.cancel(id) // the lookup response is sufficient for the undo
		s.await(id, "CANCELED")
		s.requireSameCalls(id, simulator.Billing, simulator.Undo, 1)
		s.oracle()
	})

	for name, c := range map[string]struct {
		fault simulator.Fault
		calls int
	}{
		"effect applied late":  {simulator.Fault{Action: simulator.Hang, At: simulator.HangBefore, Duration: 4 * time.Second}, 1},
		"effect never applied": {simulator.Fault{Action: simulator.Respond, Status: 500, Next: 1}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := start(t, chain().with(simulator.Billing, withQuickLookup), "")
			c.fault.Destination = simulator.Billing
			c.fault.Direction = simulator.Do
			s.addFaults(c.fault)
			id := s.create()
			s.until(func() (bool, string) { return pastConsistencyDelay(s, id), "not looked up" })
			s.await(s.create(), "CONFIRMED") // finding a later call proves that the lookup works
			s.await(id, "CONFIRMED")
			s.requireSameCalls(id, simulator.Billing, simulator.Do, c.calls)
			require.Len(t, s.effects(id, simulator.Billing, ""), 1)
			s.oracle()
		})
	}

	t.Run("saga compensated during the lookup", func(t *testing.T) {
		t.Parallel()
		s := start(t, chain().with(simulator.Billing, withLookup), "")
		s.addFaults(
			simulator.Fault{Destination: simulator.Billing, Direction: simulator.Do, Action: simulator.DropResponse},
			simulator.Fault{ID: "blind", Destination: simulator.Billing, Direction: simulator.Lookup, Action: simulator.Respond, Status: 503},
		)
		id := s.create()
		s.until(func() (bool, string) { return lookups(s) > 0, "not looked up" })
		s.cancel(id)
		s.until(func() (bool, string) { return s.saga(id).State == "COMPENSATING", s.saga(id).State })
		before := lookups(s)
		s.until(func() (bool, string) { return lookups(s) > before, "not looked up again" })
		require.Empty(t, s.effects(id, simulator.Shipping, simulator.Undo), "dependencies must not be undone while the charge is in doubt")
		s.removeFault("blind")
		s.await(id, "CANCELED")
		s.requireSameCalls(id, simulator.Billing, simulator.Do, 1)
		s.requireSameCalls(id, simulator.Billing, simulator.Undo, 1)
		s.oracle()
	})
}
