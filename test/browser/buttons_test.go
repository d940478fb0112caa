//go:build browser

package browser

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
)

// stage presses a button of the sample's page, and returns the IDs of the orders that it placed.
func (b *tab) stage(name string) (ids []string) {
	b.t.Helper()
	b.open("/sample/incidents")
	b.click("#" + name + "-button")
	b.waitText("#"+name+" .result", "Order ")
	for _, text := range b.texts("#" + name + " .chip") {
		ids = append(ids, strings.Fields(text)[1])
	}
	return ids
}

// TestButtons_CauseIncidentsThatTheConsoleSolves includes the incident that the sample's README walks through.
func TestButtons_CauseIncidentsThatTheConsoleSolves(t *testing.T) {
	t.Parallel()
	ebb := harness.Start(t, harness.Options{BuiltinSim: true, Env: []string{"EBB_BY=operator-1"}})
	b := openTab(t, ebb.API())

	cards := b.stage("decline")
	b.click("#decline-look")
	b.waitText("h1", "Order "+cards[1])
	b.waitText("#why", "422 card_declined")
	b.waitText("h1 .pill", "Undone")

	lost := b.stage("lose")
	b.click("#lose-look")
	b.waitText("h1 .pill", "Completed")
	b.script(`[...document.querySelectorAll(".step .name")].find(e => e.innerText === "billing").click()`)
	b.waitText(".step[open]", "No response")

	refused := b.stage("refuse")
	b.checkPage("buttons")
	b.click("#refuse-look")
	b.waitText("h1", "3 orders need action")
	b.waitText("#needs-action", "Refund blocked")

	delayed := b.stage("outage")
	b.click("#outage-look")
	b.waitText("#retrying", "API down")
	b.waitText("#node-billing", "5 waiting")
	b.screenshot("buttons-status") // the README's picture

	healthy := b.stage("repair")
	b.screenshot("buttons-repaired")
	b.click("#repair-look")
	b.click(problemRow("balance_insufficient") + " a.button")
	b.waitText("#start", "Retry 3 orders with 867.40 EUR in refunds")
	b.fill("#confirm [name=reason]", "the account has money again")
	b.click("#start")
	b.open("/")
	b.waitText("#chart-completed", "8 orders")
	b.waitText("#chart-undone", "4 orders")
	b.waitText(".summary", "No problems found")

	want := map[string]simulator.Count{cards[1]: {}}
	for _, id := range slices.Concat(cards[:1], lost, delayed, healthy) {
		want[id] = simulator.Count{Made: 1, Live: 1}
	}
	for _, id := range refused {
		want[id] = simulator.Count{Made: 1}
	}
	requireCharges(t, ebb, want)
}

// requireCharges checks the simulator's ledger. An order must have stock and a shipment exactly if it is charged.
func requireCharges(t *testing.T, ebb *harness.Ebb, want map[string]simulator.Count) {
	t.Helper()
	addresses, _ := ebb.Addresses()
	effects, err := simulator.NewClient(addresses.Simulator, http.DefaultClient).Effects(t.Context(), simulator.Filter{})
	require.NoError(t, err)
	require.Empty(t, simulator.Check(effects))
	got := map[string]simulator.Count{}
	for _, order := range simulator.Summarize(effects) {
		got[order.Aggregate] = order.Charges
		require.Equal(t, order.Charges.Live, order.Holds.Live, "holds of order %s", order.Aggregate)
		require.Equal(t, order.Charges.Live, order.Shipments.Live, "shipments of order %s", order.Aggregate)
	}
	require.Equal(t, want, got, "charges by order")
}
