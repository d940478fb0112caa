//go:build browser

package browser

import (
	"fmt"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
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

var orderPath = regexp.MustCompile(`/sample/orders/([0-9]+)$`)

// create submits the new order form, as a user would, and returns the order ID.
func (b *tab) create(customer, amount string) string {
	b.t.Helper()
	b.open("/sample/")
	b.click(`main a[href="/sample/orders/new"]`)
	b.fill("#customerId", customer)
	b.fill("#totalAmount", amount)
	b.click(`main button[type="submit"]`)
	b.waitText("h1", "Order ")
	id := orderPath.FindStringSubmatch(b.url())
	require.NotNil(b.t, id, "not on an order's page: %s", b.url())
	return id[1]
}

// followToConsole follows the link from an order's page to the console, once Ebb has read the order.
func (s stack) followToConsole(b *tab, id string) {
	b.t.Helper()
	testkit.Eventually(b.t, func() (found bool, _ string) {
		require.NoError(b.t, s.DB().QueryRow(b.t.Context(), "SELECT EXISTS (SELECT FROM ebb.sagas WHERE aggregate_id = $1)", id).Scan(&found))
		return found, "order " + id + " has no saga"
	})
	b.click("#sagas")
	b.waitText(".event h3", "OrderCreated")
}

func TestOrder_CreateAndCancel(t *testing.T) {
	t.Parallel()
	s := start(t)
	b := openTab(t, s.API())
	b.open("/sample/")
	b.waitText(".empty", "No orders found")
	b.checkPage("sample-empty")
	b.expect(404)
	for name, path := range map[string]string{"sample-not-found": "/sample/orders/0", "not-found": "/nowhere"} {
		b.open(path)
		b.waitText("h1", "Page not found")
		b.checkPage(name)
	}

	// so the page loads before the order completes
	s.sim.AddFaults(simulator.Fault{ID: "hang", Destination: simulator.Shipping, Direction: simulator.Do, Action: simulator.Hang})
	id := b.create("customer-1", "99.90")
	b.waitText("#order-status", "Pending")
	b.mark()
	s.sim.RemoveFault("hang")
	b.waitText("#order-status", "Confirmed")
	b.waitText("dl", "99.90 EUR")
	require.True(t, b.marked(), "the page updates without a reload")
	b.checkPage("sample-order")

	s.followToConsole(b, id)
	b.waitText("h1 .pill", "Completed")
	b.waitText(".facts", "99.90 EUR")
	b.checkPage("completed")
	b.click("#cancel")
	b.waitText("h1", "Cancel order "+id)
	b.checkPage("cancel")
	b.fill("#confirm [name=reason]", "changed my mind")
	b.click("#start")
	b.waitText("h1 .pill", "Undone")
	b.checkPage("canceled")

	done := b.texts("ol.do .name")
	undone := b.texts("ol.undo .name")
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

	b.open("/sample/")
	b.waitText("#live tbody tr", "Canceled") // the service learns of an operator's cancel from its outcome
	b.checkPage("sample-list")
}

func TestOrder_ShowsRejectingDestination(t *testing.T) {
	t.Parallel()
	s := start(t)
	b := openTab(t, s.API())
	id := b.create("customer-2-reject-billing", "10")
	b.waitText("#order-status", "Rejected")
	s.followToConsole(b, id)
	b.waitText(".step[open] .name", "billing")
	b.waitText(".step[open] .status", "rejected")
	b.waitText("#why", "Undone")
	b.checkPage("rejected")
}

func TestOrder_ShowsWaitsAndAttention(t *testing.T) {
	t.Parallel()
	s := start(t)
	b := openTab(t, s.API())
	s.sim.AddFaults(simulator.Fault{ID: "hang", Destination: simulator.Shipping, Direction: simulator.Do, Action: simulator.Hang})
	id := b.create("customer-3", "10")
	s.followToConsole(b, id)
	b.waitText(".step", "waits for shipping")
	b.checkPage("waiting")
	b.mark()
	s.sim.RemoveFault("hang")
	b.waitText("h1 .pill", "Completed")
	require.True(t, b.marked(), "the page updates without a reload")
	b.waitText("#announcement", "Completed")

	s.sim.AddFaults(simulator.Fault{
		ID: "reject", Destination: simulator.Billing, Direction: simulator.Undo, Action: simulator.Respond,
		Status: 422, Body: []byte(`{"error":"closed"}`),
	})
	b.open("/sample/orders/" + id)
	b.waitText("#order-status", "Confirmed")
	b.fill("#reason", "customer request")
	b.click("#cancel")
	b.waitText("#attention", "status 422")
	b.checkPage("sample-attention")
	s.followToConsole(b, id)
	b.waitText("#why", "422 closed")
	b.expand("Other options")
	b.waitText(".options", "ebb saga retry")
	b.checkPage("attention")
	b.open("/sample/?attention=true")
	b.waitText("#live tbody tr", "Needs action")
	b.checkPage("sample-attention-list")

	s.sim.RemoveFault("reject")
	b.click("#order-" + id)
	out, code := s.CLI("saga", "retry", id, "--yes", "--reason", "the account is open again")
	require.Zero(t, code, out)
	b.waitText("#order-status", "Canceled")
	b.waitGone("#attention")
}

func TestOrderForm_ShowsValidationErrors(t *testing.T) {
	t.Parallel()
	s := start(t)
	b := openTab(t, s.API())
	b.open("/sample/orders/new")
	b.fill("#customerId", `<img src=x onerror=alert(1)>`)
	b.fill("#totalAmount", "1.999")
	b.expect(400)
	b.click(`main button[type="submit"]`)
	b.waitText("#totalAmount-problem", "3 decimal places, the limit is 2")
	require.Equal(t, `<img src=x onerror=alert(1)>`, b.value("#customerId"))
	b.checkPage("sample-invalid")
	b.fill("#totalAmount", "1.99")
	b.click(`main button[type="submit"]`)
	b.waitText("dl", `<img src=x onerror=alert(1)>`)
	b.waitText("#order-status", "Confirmed")
}

func TestPages_WorkWithoutJavaScript(t *testing.T) {
	t.Parallel()
	s := start(t)
	b := openTab(t, s.API())
	b.disableScripts()
	id := b.create("customer-4", "10")
	b.waitText("#order-status", "Confirmed")
	s.followToConsole(b, id)
	b.click("#cancel")
	b.fill("#confirm [name=reason]", "customer request")
	b.click("#start")
	b.waitGone("#start")
	// While an undo is open, the page has a form with fields, so it does not reload by itself.
	testkit.Eventually(t, func() (bool, string) {
		b.open("/aggregates/order/" + id)
		status := b.texts("h1 .pill")
		return slices.Contains(status, "Undone"), fmt.Sprint("the status is ", status)
	})
}

func TestPages_KeyboardNavigation(t *testing.T) {
	t.Parallel()
	s := start(t)
	b := openTab(t, s.API())
	b.open("/sample/")
	b.tabTo("New order")
	b.press("Enter")
	b.waitText("h1", "New order")
	b.tabTo("customerId")
	b.typeText("customer-5")
	b.tabTo("totalAmount")
	b.typeText("10")
	b.press("Enter")
	b.waitText("#order-status", "Confirmed")
	b.tabTo("View its steps in Ebb")
	b.press("Enter")
	b.waitText("h1 .pill", "Completed")
	b.tabTo("Skip to content")
	b.tabTo("Ebb")
	b.tabTo("Cancel order…")
	b.press("Enter")
	b.waitText("h1", "Cancel order")
	b.tabTo("Undo requests, in the order they are sent")
	b.press("Tab") // to the reason
	b.typeText("customer request")
	b.press("Enter")
	b.waitText("h1 .pill", "Undone")
}

func TestLive_UpdatesListAndKeepsFocus(t *testing.T) {
	t.Parallel()
	s := start(t)
	orders := s.Orders()
	first := orders.Create("first", harness.Order{})
	orders.AwaitOrder(first, "CONFIRMED")
	b := openTab(t, s.API())
	for _, list := range []struct{ path, link, customer, status string }{
		{"/sample/", "Order " + first, "customer-2", "Confirmed"},
		{"/aggregates", first, "customer-3", "Completed"},
	} {
		b.open(list.path)
		b.tabTo(list.link)
		orders.Create(list.customer, harness.Order{Customer: list.customer})
		b.waitText("#live tbody tr:first-child", list.customer)
		b.waitText("#live tbody tr:first-child", list.status)
		b.until(`document.activeElement.innerText.trim() === "`+list.link+`"`, "the link keeps the focus")
		b.press("Enter")
		b.waitText("h1", "Order "+first)
	}
}

func TestOrderPage_KeepsTypedReasonDuringUpdate(t *testing.T) {
	t.Parallel()
	s := start(t)
	b := openTab(t, s.API())
	s.sim.AddFaults(simulator.Fault{ID: "hang", Destination: simulator.Shipping, Direction: simulator.Do, Action: simulator.Hang})
	b.create("customer-1", "10")
	b.fill("#reason", "changed")
	s.sim.RemoveFault("hang")
	b.waitText("#order-status", "Confirmed")
	b.typeText(" my mind")
	require.Equal(t, "changed my mind", b.value("#reason"))
}

func TestLive_DetectsUnresponsiveService(t *testing.T) {
	t.Parallel()
	s := start(t)
	b := openTab(t, s.API())
	for name, path := range map[string]string{"sample-stale": "/sample/", "stale": "/aggregates"} {
		b.open(path)
		b.until(`document.getElementById("stale").hidden`, "the stale banner is hidden")
		s.Pause()
		b.until(`!document.getElementById("stale").hidden`, "the stale banner is shown")
		b.checkPage(name)
		s.Resume()
		b.until(`document.getElementById("stale").hidden`, "the stale banner is hidden again")
	}
}

func TestOrder_ShipAndDeliver(t *testing.T) {
	t.Parallel()
	s := start(t)
	b := openTab(t, s.API())
	id := b.create("customer-4", "10")
	b.click("#ship")
	b.waitText("#order-status", "Shipped")
	b.click("#deliver")
	b.waitText("#order-status", "Delivered")
	s.Orders().AwaitOrder(id, "DELIVERED")
}

func TestSimulator_SetRateAndReadLedger(t *testing.T) {
	t.Parallel()
	ebb := harness.Start(t, harness.Options{BuiltinSim: true})
	b := openTab(t, ebb.API())
	b.open("/sample/")
	b.click(`nav a[href="/sample/simulator"]`)
	b.expand("Set failure rates")
	b.checkPage("sample-rates")
	b.fill(`[name="rejection:billing"]`, "1")
	b.click("#save")
	id := b.create("customer-1", "10")
	b.waitText("#order-status", "Rejected")

	b.click(`nav a[href="/sample/simulator"]`)
	b.waitText("#ledger", simulator.Inventory)
	b.checkPage("sample-simulator")
	b.click("#ledger a")
	b.waitText("h1", "Order "+id)
	b.waitText("#why", "Undone")
}
