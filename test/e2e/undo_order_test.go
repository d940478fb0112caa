package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/testkit"
)

// TestUndo_OrderIgnoresClocks checks that steps are undone in reverse order of their recorded
// completion sequence, not of their timestamps (G7).
//
// The steps are independent, so only the sequence determines which completed last. Before
// compensation, the test rewrites the order's stored timestamps as if the clock had moved backward.
func TestUndo_OrderIgnoresClocks(t *testing.T) {
	smoke(t)
	t.Parallel()
	s := start(t, flat(), "")
	// Complete shipping, then billing, then inventory, which differs from name order, plan
	// order and start order.
	for _, d := range []string{simulator.Inventory, simulator.Billing} {
		s.addFaults(simulator.Fault{ID: d, Destination: d, Direction: simulator.Do, Action: simulator.Hang})
	}
	id := s.create()
	for _, next := range []struct{ done, free string }{{simulator.Shipping, simulator.Billing}, {simulator.Billing, simulator.Inventory}} {
		s.until(func() (bool, string) {
			state := s.step(id, next.done, "do").State
			return state == "SUCCEEDED", next.done + " is " + state
		})
		s.removeFault(next.free)
	}
	s.await(id, "CONFIRMED")
	done := s.kinds(id)
	require.Len(t, done, 3)
	require.Equal(t, []simulator.Kind{simulator.Shipment, done[1], simulator.StockHold}, done)

	// seq is the step's position in completion order, starting at 1.
	const at = `now() - seq * interval '1 s'`
	for _, sql := range []string{
		`UPDATE ebb.steps SET created_at = ` + at + `, updated_at = ` + at + `, first_attempt_at = ` +
			at + `, first_sent_at = ` + at + ` WHERE seq > 0`,
		`UPDATE ebb.calls c SET started_at = t.created_at, recorded_at = t.created_at FROM ebb.steps t
			WHERE t.saga_id = c.saga_id AND t.destination = c.destination AND t.direction = c.direction`,
		`UPDATE ebb.requests r SET created_at = t.created_at FROM ebb.steps t WHERE t.saga_id = r.saga_id AND t.destination = r.destination`,
	} {
		_, err := s.ebb.DB().Exec(testkit.Context(t), sql)
		require.NoError(t, err)
	}
	s.cancel(id)
	s.await(id, "CANCELED")
	undone := map[simulator.Kind]simulator.Kind{simulator.HighValue: simulator.HighValueCancel, simulator.Charge: simulator.Refund}[done[1]]
	require.Equal(t, append(done, simulator.StockRelease, undone, simulator.ShipmentCancel), s.kinds(id))
	for _, d := range []string{simulator.Inventory, simulator.Billing, simulator.Shipping} {
		s.requireSameCalls(id, d, simulator.Undo, 1)
	}
	s.oracle()
}
