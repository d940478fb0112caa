package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/harness"
)

// wrongPlaceholder refers to a field that no response contains.
const wrongPlaceholder = `undo:
  method: POST
  url: /api/domestic-shipping/{{ response.shipmentNumber }}/cancel
  ` + undoResult

// TestUndo_FailsOrIsMissing checks that a saga is not reported as compensated when an undo fails or
// is undefined. The undo is prepared when the step succeeds (G6), a stuck undo blocks only the
// steps that its step depended on (G7), and COMPENSATED requires proof for every step (G9).
func TestUndo_FailsOrIsMissing(t *testing.T) {
	t.Parallel()
	fewAttempts := func(d *file) { d.maxElapsed = "1s" }

	t.Run("shipping cannot be canceled, stock depends on it", func(t *testing.T) {
		t.Parallel()
		s := start(t, chain().with(simulator.Shipping, fewAttempts), "")
		s.addFaults(simulator.Fault{Destination: simulator.Shipping, Direction: simulator.Undo, Action: simulator.Respond, Status: 500})
		s.reject(simulator.Billing, "1")
		id := s.create()
		s.awaitAttention(id, "shipping undo needs action")
		require.Equal(t, "COMPENSATING", s.saga(id).State)
		require.Equal(t, "PENDING", s.order(id).Status)
		require.Equal(t, map[string]string{
			"inventory do": "SUCCEEDED", "fraudCheck do": "SUCCEEDED", "shipping do": "SUCCEEDED", "billing do": "REJECTED",
			"inventory undo": "WAITING", "fraudCheck undo": "SKIPPED", "shipping undo": "PARKED",
		}, s.states(id))
		out := s.exits(0, "saga", "list", "--status", "needs-action", "--json")
		require.Contains(t, out, s.sagaID(id))
		require.Contains(t, out, "Outcome unknown. shipping returned 500")
		require.Contains(t, s.metrics(), `ebb_steps{destination="shipping",state="parked"} 1`)
		tries := len(s.calls(id, simulator.Shipping, simulator.Undo))

		s.clearFaults()
		s.exits(0, "saga", "retry", s.sagaID(id), "--yes", "--reason", "the carrier is back")
		s.await(id, "REJECTED")
		require.Empty(t, s.order(id).Attention)
		require.Equal(t, []simulator.Kind{simulator.StockHold, simulator.Shipment, simulator.ShipmentCancel, simulator.StockRelease}, s.kinds(id))
		s.requireSameCalls(id, simulator.Shipping, simulator.Undo, tries+1)
		s.requireSameCalls(id, simulator.Inventory, simulator.Undo, 1)
		require.Equal(t, "1", s.text(`SELECT count(*)::text FROM ebb.operator_actions WHERE action NOT LIKE 'add %'`))
		s.oracle()
	})

	t.Run("shipping cannot be canceled, stock does not depend on it", func(t *testing.T) {
		t.Parallel()
		s := start(t, flat().with(simulator.Shipping, fewAttempts).with(simulator.Billing, func(d *file) {
			d.after = "[inventory, shipping]"
		}), "")
		s.addFaults(simulator.Fault{Destination: simulator.Shipping, Direction: simulator.Undo, Action: simulator.Respond, Status: 500})
		s.reject(simulator.Billing, "1")
		id := s.create()
		s.awaitAttention(id, "shipping undo needs action")
		s.until(func() (bool, string) { return s.states(id)["inventory undo"] == "SUCCEEDED", "stock is held" })
		require.Equal(t, "COMPENSATING", s.saga(id).State)
		tries := len(s.calls(id, simulator.Shipping, simulator.Undo))
		s.clearFaults()
		s.exits(0, "saga", "retry", s.sagaID(id), "--yes", "--reason", "the carrier is back")
		s.await(id, "REJECTED")
		s.requireSameCalls(id, simulator.Shipping, simulator.Undo, tries+1)
		s.requireSameCalls(id, simulator.Inventory, simulator.Undo, 1)
		require.Len(t, s.effects(id, "", simulator.Undo), 2)
		s.oracle()
	})

	t.Run("the undo is removed from the file", func(t *testing.T) {
		t.Parallel()
		s := start(t, chain(), "")
		id := s.create()
		s.await(id, "CONFIRMED")
		require.Zero(t, s.ebb.Stop())
		s.rewrite(chain().with(simulator.Shipping, func(d *file) { d.undo = "#" }))
		s.restart()
		s.awaitStatus(harness.ExitFailed, `shipping\.yaml.*undo is required`)
		require.Zero(t, s.ebb.Stop())
		s.rewrite(chain().with(simulator.Shipping, func(d *file) { d.undo = "undo: none" }))
		s.restart()
		s.cancel(id)
		s.await(id, "CANCELED")
		require.Equal(t, []simulator.Kind{
			simulator.StockHold, simulator.Shipment, simulator.HighValue, simulator.HighValueCancel,
			simulator.ShipmentCancel, simulator.StockRelease,
		}, s.kinds(id))
		s.oracle()
	})

	t.Run("unresolvable placeholder", func(t *testing.T) {
		t.Parallel()
		s := start(t, chain().with(simulator.Shipping, func(d *file) { d.undo = wrongPlaceholder }), "")
		id := s.create()
		s.await(id, "CONFIRMED") // the step succeeds even if the undo cannot be rendered
		s.cancel(id)
		s.awaitParked(id, simulator.Shipping, "undo", saga.ReasonNoRequest)
		s.until(func() (bool, string) { return s.states(id)["billing undo"] == "SUCCEEDED", "not refunded" })
		out := s.exits(0, "saga", "retry", s.sagaID(id), "--dry-run")
		require.Contains(t, out, "no request to send")
		after := s.create()
		s.awaitCompleted(after, 1)
		require.Equal(t, "COMPENSATING", s.saga(id).State)
		require.Equal(t, "CANCELING", s.order(id).Status)
		require.Empty(t, s.calls(id, simulator.Shipping, simulator.Undo), "the undo must not be sent without its ID")
		require.Equal(t, "WAITING", s.states(id)["inventory undo"])
		s.oracle()
	})

	for _, kills := range []struct {
		begin, between string
		state          string // of shipping's undo at the second kill
		resent         int
	}{
		{"sagastore.compensate.before-commit.begin", "worker.after-response.shipping", "CALLING", 1},
		{"sagastore.compensate.after-commit.begin", "sagastore.record.after-commit.shipping", "SUCCEEDED", 0},
	} {
		t.Run("killed at the start and between two undos, "+kills.between, func(t *testing.T) {
			t.Parallel()
			// After the commit, shipping may claim its undo before the signal arrives. Pause its
			// second call so that the undo is not sent.
			s := start(t, chain().with(simulator.Shipping, withShortLease).with(simulator.Inventory, withShortLease),
				failpoints(kills.begin+"=kill@1", "worker.before-send.shipping=pause@2"))
			s.reject(simulator.Billing, "1")
			id := s.create()
			s.awaitKilled(kills.begin)
			require.Empty(t, s.calls(id, "", simulator.Undo))
			// Shipping's first call is now its undo, with the stock still held. The call may happen
			// before the pipeline reports that it is ready. A process that is still starting may claim
			// the undo too slowly to send it, so the failpoint's first hit need not follow a call.
			s.ebb.Launch("EBB_FAILPOINTS=" + kills.between + "=pause")
			s.ebb.KillWhen(kills.between, func() bool {
				return len(s.effects(id, "", simulator.Undo)) > 0 && s.step(id, simulator.Shipping, "undo").State == kills.state
			})
			sent := len(s.calls(id, simulator.Shipping, simulator.Undo))
			require.Equal(t, simulator.ShipmentCancel, s.effects(id, "", simulator.Undo)[0].Kind)
			s.restart()
			s.await(id, "REJECTED")
			require.Equal(t, []simulator.Kind{simulator.StockHold, simulator.Shipment, simulator.ShipmentCancel, simulator.StockRelease},
				s.kinds(id))
			s.requireSameCalls(id, simulator.Shipping, simulator.Undo, sent+kills.resent)
			s.requireSameCalls(id, simulator.Inventory, simulator.Undo, -1)
			s.oracle()
		})
	}
}
