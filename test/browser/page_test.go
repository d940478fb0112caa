//go:build browser

package browser

import (
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

// stack is a running pipeline with its simulated external systems.
type stack struct {
	*harness.Ebb
	sim *harness.Sim
}

func start(t *testing.T) stack {
	t.Helper()
	return startWith(t, harness.ShippedDestinations(t))
}

// startWith is like start but reads the destination files from dir.
func startWith(t *testing.T, dir string) stack {
	t.Helper()
	s := harness.StartSim(t)
	return stack{harness.Start(t, harness.Options{Sim: s, Destinations: dir, Env: []string{"EBB_BY=operator-1"}}), s}
}

var orderPath = regexp.MustCompile(`/aggregates/order/([0-9]+)$`)

// create submits the new order form, as a user would, and returns the order ID.
func (b *tab) create(customer, amount string) string {
	b.t.Helper()
	b.open("/orders")
	b.click(`main a[href="/orders/new"]`)
	b.fill("#customerId", customer)
	b.fill("#totalAmount", amount)
	b.click(`main button[type="submit"]`)
	b.waitText("h1", "Order ")
	id := orderPath.FindStringSubmatch(b.url())
	require.NotNil(b.t, id, "not on an order's page: %s", b.url())
	return id[1]
}

func TestOrder_CreateAndCancel(t *testing.T) {
	s := start(t)
	b := openTab(t, s.API())
	b.open("/orders")
	b.waitText(".empty", "No orders found")
	b.checkPage("empty")

	// so the page loads before the order completes
	s.sim.AddFaults(simulator.Fault{ID: "hang", Destination: simulator.Shipping, Direction: simulator.Do, Action: simulator.Hang})
	id := b.create("customer-1", "99.90")
	b.waitText("h1 .badge", "PENDING")
	b.mark()
	s.sim.RemoveFault("hang")
	b.waitText("h1 .badge", "CONFIRMED")
	b.waitText(".facts", "99.90 EUR")
	b.waitText("section.saga h2 .badge", "COMPLETED")
	require.True(t, b.marked(), "the page updates without a reload")
	b.waitText("#announcement", "CONFIRMED")
	b.checkPage("confirmed")

	b.click("#cancel")
	b.waitText("h1", "Cancel order "+id)
	b.checkPage("cancel")
	b.fill("#reason", "changed my mind")
	b.click(`main button[type="submit"]`)
	b.waitText("h1 .badge", "CANCELED")
	b.waitText("section.saga h2 .badge", "COMPENSATED")
	b.checkPage("canceled")

	done := b.texts("ol.lanes:not(.undone) .destination")
	undone := b.texts("ol.lanes.undone .destination")
	require.ElementsMatch(t, []string{"inventory", "fraudCheck", "shipping", "billing"}, done)
	require.Equal(t, []string{"billing", "shipping"}, undone[:2], "steps are undone in reverse completion order")
	require.ElementsMatch(t, done, undone)
	var calls []string
	for _, c := range s.sim.Calls(simulator.Filter{Aggregate: id}) {
		if c.Direction == simulator.Undo {
			calls = append(calls, c.Destination)
		}
	}
	require.Equal(t, slices.DeleteFunc(undone, func(d string) bool { return d == "fraudCheck" }),
		calls, "the page shows the order of the calls")

	b.click(`nav a[href="/orders"]`)
	b.waitText("#live tbody tr", "CANCELED")
	b.checkPage("list")
}

func TestOrder_ShowsRejectingDestination(t *testing.T) {
	s := start(t)
	b := openTab(t, s.API())
	b.create("customer-2-reject-billing", "10")
	b.waitText("h1 .badge", "REJECTED")
	b.waitText("section.saga", "billing")
	b.waitText("section.saga .badge.rejected", "REJECTED")
	b.waitText("#why", "was compensated at")
	b.checkPage("rejected")
}

func TestOrder_ShowsWaitsAndAttention(t *testing.T) {
	s := start(t)
	b := openTab(t, s.API())
	s.sim.AddFaults(simulator.Fault{ID: "hang", Destination: simulator.Shipping, Direction: simulator.Do, Action: simulator.Hang})
	id := b.create("customer-3", "10")
	b.waitText("p.wait", "runs after shipping")
	b.checkPage("waiting")
	s.sim.RemoveFault("hang")
	b.waitText("h1 .badge", "CONFIRMED")

	s.sim.AddFaults(simulator.Fault{
		ID: "reject", Destination: simulator.Billing, Direction: simulator.Undo, Action: simulator.Respond,
		Status: 422, Body: []byte(`{"error":"closed"}`),
	})
	b.click("#cancel")
	b.fill("#reason", "customer request")
	b.click(`main button[type="submit"]`)
	b.waitText("#why", "status 422")
	b.waitText(".action.first", "ebb saga retry")
	b.checkPage("attention")
	b.open("/orders?attention=true")
	b.waitText("#live tbody tr", "needs attention")
	b.checkPage("attention-list")

	s.sim.RemoveFault("reject")
	b.click("#order-" + id)
	out, code := s.CLI("saga", "retry", id, "--yes", "--reason", "the account is open again")
	require.Zero(t, code, out)
	b.waitText("h1 .badge", "CANCELED")
	b.waitGone(".why.unhealthy")
}

func TestOrderForm_ShowsValidationErrors(t *testing.T) {
	s := start(t)
	b := openTab(t, s.API())
	b.open("/orders/new")
	b.fill("#customerId", `<img src=x onerror=alert(1)>`)
	b.fill("#totalAmount", "1.999")
	b.expect(400)
	b.click(`main button[type="submit"]`)
	b.waitText("#totalAmount-problem", "3 decimal places, the limit is 2")
	require.Equal(t, `<img src=x onerror=alert(1)>`, b.value("#customerId"))
	b.checkPage("invalid")
	b.fill("#totalAmount", "1.99")
	b.click(`main button[type="submit"]`)
	b.waitText(".facts", `<img src=x onerror=alert(1)>`)
	b.waitText("h1 .badge", "CONFIRMED")
}

func TestConsole_WorksWithoutJavaScript(t *testing.T) {
	s := start(t)
	b := openTab(t, s.API())
	b.disableScripts()
	b.create("customer-4", "10")
	b.waitText("h1 .badge", "CONFIRMED")
	b.click("#cancel")
	b.fill("#reason", "customer request")
	b.click(`main button[type="submit"]`)
	b.waitText("h1 .badge", "CANCELED")
}

func TestConsole_KeyboardNavigation(t *testing.T) {
	s := start(t)
	b := openTab(t, s.API())
	b.open("/")
	b.tabTo("Skip to content")
	b.tabTo("Ebb")
	b.tabTo("Orders")
	b.press("Enter")
	b.waitText("h1", "Orders")
	b.tabTo("New order")
	b.press("Enter")
	b.waitText("h1", "New order")
	b.tabTo("customerId")
	b.typeText("customer-5")
	b.tabTo("totalAmount")
	b.typeText("10")
	b.press("Enter")
	b.waitText("h1 .badge", "CONFIRMED")
	b.tabTo("Cancel order…")
	b.press("Enter")
	b.waitText("h1", "Cancel order")
	b.tabTo("reason")
	b.typeText("customer request")
	b.press("Enter")
	b.waitText("h1 .badge", "CANCELED")
}

func TestLive_UpdatesListAndKeepsFocus(t *testing.T) {
	s := start(t)
	orders := s.Orders()
	first := orders.Create("one", harness.Order{})
	orders.AwaitOrder(first, "CONFIRMED")
	b := openTab(t, s.API())
	b.open("/orders")
	b.tabTo(first)
	second := orders.Create("two", harness.Order{Customer: "customer-2"})
	b.waitText("#live tbody tr", "customer-2")
	b.waitText("#live tbody tr:first-child", "CONFIRMED")
	require.Equal(t, "order-"+first, b.focused())
	b.press("Enter")
	b.waitText("h1", "Order "+first)
	require.NotEqual(t, first, second)
}

func TestLive_DetectsUnresponsiveService(t *testing.T) {
	s := start(t)
	b := openTab(t, s.API())
	b.open("/orders")
	b.until(`document.getElementById("stale").hidden`, "the stale banner is hidden")
	s.Pause()
	b.until(`!document.getElementById("stale").hidden`, "the stale banner is shown")
	b.checkPage("stale")
	s.Resume()
	b.until(`document.getElementById("stale").hidden`, "the stale banner is hidden again")
}
