package e2e

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// TestUndo_SurvivesDefinitionChange changes a destination's definition between a step and its undo.
// The undo is unaffected because it is prepared when the step succeeds (G6).
func TestUndo_SurvivesDefinitionChange(t *testing.T) {
	t.Parallel()
	s := start(t, chain(), "")
	id := s.create()
	s.awaitCompleted(id, 1)
	done := s.kinds(id)
	require.Len(t, done, 3)

	// Version 2 changes the refund paths and removes shipping.
	require.Zero(t, s.ebb.Stop())
	files := chain().with(simulator.Billing, func(d *file) { d.after = "[fraudCheck]" }).texts()
	delete(files, "shipping.yaml")
	v2 := strings.NewReplacer("/refund", "/reversal", "/cancel", "/reversal")
	files["billing.yaml"] = v2.Replace(files["billing.yaml"])
	require.Equal(t, 2, strings.Count(files["billing.yaml"], "/reversal"))
	harness.RewriteDestinations(t, s.dir, files)
	s.ebb.Restart()
	s.prune()
	require.Equal(t, "true", s.text(`SELECT removed::text FROM ebb.destinations WHERE name = 'shipping' ORDER BY version DESC LIMIT 1`))

	s.cancel(id)
	s.await(id, "CANCELED")
	undo := map[simulator.Kind]simulator.Kind{simulator.HighValue: simulator.HighValueCancel, simulator.Charge: simulator.Refund}[done[2]]
	require.Equal(t, append(done, undo, simulator.ShipmentCancel, simulator.StockRelease), s.kinds(id))
	refund := s.requireSameCalls(id, simulator.Billing, simulator.Undo, 1)[0]
	require.NotContains(t, refund.Target, "reversal")
	s.requireSameCalls(id, simulator.Shipping, simulator.Undo, 1) // undone even though it was removed
	s.requireSameCalls(id, simulator.Inventory, simulator.Undo, 1)

	// New orders use the new plan.
	after := s.create()
	s.await(after, "CONFIRMED")
	require.Equal(t, map[string]string{"inventory do": "SUCCEEDED", "fraudCheck do": "SUCCEEDED", "billing do": "SUCCEEDED"}, s.states(after))

	// A removed destination can still have a dedicated consumer.
	s.startSecond(simulator.Shipping)

	// A version cannot go missing, because the database retains the versions that steps are pinned
	// to.
	_, err := s.ebb.DB().Exec(testkit.Context(t), `DELETE FROM ebb.destinations WHERE name = 'shipping'`)
	require.ErrorContains(t, err, "immutable")
	s.oracle()
}
