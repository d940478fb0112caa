package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
)

// TestUndo_RetriesAreBounded checks that an undo that always fails is retried a limited number of
// times with backoff, is then parked and counted in the metrics, and does not delay other orders.
func TestUndo_RetriesAreBounded(t *testing.T) {
	t.Parallel()
	failing := map[string]struct { // by order
		status, tries int
		reason        string
	}{
		"1": {500, 4, "undo retries exhausted after 4 attempts"},
		"2": {422, 1, "undo rejected"},
		"3": {400, 1, "status 400: no result rule matches"},
	}
	s := start(t, chain(), "")
	for id, c := range failing {
		s.addFaults(simulator.Fault{
			Destination: simulator.Billing, Direction: simulator.Undo, Aggregate: id, Action: simulator.Respond, Status: c.status,
		})
	}
	const others = 10
	var ids []string
	for range len(failing) + others {
		ids = append(ids, s.create())
	}
	for _, id := range ids {
		s.await(id, "CONFIRMED")
	}
	last := len(ids) - 1
	for _, id := range ids[:last] {
		s.cancel(id)
	}
	// The failures count as an outage unless billing answers another order after the first one.
	s.until(func() (bool, string) {
		return len(s.calls("1", simulator.Billing, simulator.Undo)) > 0, "the first refund was not requested"
	})
	s.cancel(ids[last])
	for _, id := range ids[len(failing):] {
		s.await(id, "CANCELED")
	}
	for id, c := range failing {
		s.awaitAttention(id, "billing undo needs action: "+c.reason)
	}
	require.Equal(t, "3", s.text(`SELECT count(*)::text FROM ebb.steps WHERE state = 'PARKED'`))
	s.until(func() (bool, string) {
		return strings.Contains(s.metrics(), `ebb_steps{destination="billing",state="parked"} 3`), "the parked steps are not counted"
	})

	s.awaitCompleted(s.create(), 1) // a later order succeeds, and the parked undos are not retried
	for id, c := range failing {
		s.requireSameCalls(id, simulator.Billing, simulator.Undo, c.tries)
		require.Equal(t, "COMPENSATING", s.saga(id).State, fmt.Sprint(s.states(id)))
	}
	s.oracle()
}
