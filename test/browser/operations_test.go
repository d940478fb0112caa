//go:build browser

package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

const crmFile = `destination: crm
on: OrderCreated
after: billing
base_url: "${env:CRM_URL}"
idempotent: true
request: { method: POST, url: /deals, body: { order: "{{ event.orderId }}", value: "{{ event.totalAmount }}" } }
result:
  - succeeded: has(response.id)
  - rejected: status == 422 && response.code == "customer_unknown"
undo:
  method: DELETE
  url: /deals/{{ response.id }}
  result:
    - succeeded: response.status == "undone"
`

// effects counts an order's effects at a destination in the given direction.
func (s stack) effects(order, destination string, direction simulator.Direction) int {
	return len(s.sim.Effects(simulator.Filter{Aggregate: order, Destination: destination, Direction: direction}))
}

func TestConsole_BulkTasks(t *testing.T) {
	s := start(t)
	b := openTab(t, s.API())
	ids := s.refundsRejected("customer-1", "customer-2", "customer-3")
	b.task("retry a group", func() {
		for _, id := range ids {
			s.sim.RemoveFault(id)
		}
		b.click(`nav a[href="/destinations"]`)
		b.checkPage("destinations")
		b.click("#retry-billing")
		b.waitText("#plan", "Planned changes")
		b.fill("form.bar input[name=reason]", "the accounts are open again")
		b.checkPage("plan")
		b.click("#start")
		b.waitText("h1 .badge", "FINISHED")
		b.waitText("label", "3 of 3 succeeded")
		b.checkPage("operation")
	})
	b.click("label a")
	b.waitText("tbody tr", "order/"+ids[0])
	b.checkPage("items")
	for _, id := range ids {
		require.Equal(t, 1, s.effects(id, simulator.Billing, simulator.Undo), "refunds of order %s", id)
	}

	b.task("pause a destination", func() {
		b.click(`nav a[href="/destinations"]`)
		b.click("#destination-shipping")
		b.waitText("h1", "shipping")
		b.fill("input[name=reason]", "double bookings")
		b.click("#pause")
		b.waitText("h1 .badge", "paused")
	})
	orders := s.Orders()
	id := orders.Create("while-paused", harness.Order{Customer: "customer-4"})
	b.waitText(".alert", "double bookings")
	b.waitText(".alert", "1 order waiting")
	b.checkPage("destination")
	require.Zero(t, s.effects(id, simulator.Shipping, simulator.Do))
	b.task("resume a destination", func() {
		b.click(`nav a[href="/destinations"]`)
		b.click("#destination-shipping")
		b.fill("input[name=reason]", "rolled back")
		b.click("#resume")
		b.waitText("h1 .badge", "ok")
	})
	orders.AwaitOrder(id, "CONFIRMED")
	require.Equal(t, 1, s.effects(id, simulator.Shipping, simulator.Do))

	require.NoError(t, os.WriteFile(filepath.Join(s.Destinations(), "crm.yaml"), []byte(crmFile), 0o644))
	b.task("replay yesterday to one destination", func() {
		b.click(`nav a[href="/destinations"]`)
		b.click("#replay-crm")
		b.waitText("#plan", "Planned changes")
		b.fill("form.bar input[name=reason]", "the CRM is new")
		b.click("#start")
		b.waitText("h1 .badge", "FINISHED")
	})
	require.Equal(t, 1, s.effects(id, simulator.CRM, simulator.Do))
	require.Len(t, s.sim.Effects(simulator.Filter{Destination: simulator.CRM}), 1, "canceled orders are excluded")

	b.open("/destinations/crm")
	b.expand("Edit a draft and compare")
	// typing is slow
	run(b, chromedp.Evaluate[string](fmt.Sprintf("document.querySelector('#file').value = %q",
		strings.NewReplacer("/deals,", "/v2/deals,", "has(response.id)", "has(response.uid)", "/{{ response.id", "/{{ response.uid").
			Replace(crmFile))))
	b.click("#draft button")
	b.waitText("#comparison", "differences found")
	b.waitText("td", "undo fails to render")
	b.waitText(".diff ins", "/v2/deals")
	b.checkPage("comparison")
	require.Equal(t, 1, s.effects(id, simulator.CRM, simulator.Do), "nothing was sent")
}

// The source file names the wrong header for the event ID, and is then corrected.
func TestDeadLetters_Redrive(t *testing.T) {
	s := start(t)
	s.addBookings(t, "id")
	s.book(t, "901", "ann")
	b := openTab(t, harness.StartService(t, s.Ebb, "console").API())
	b.open("/deadletters")
	b.waitText("td", "id")
	s.registerBookings(t, "event_id")
	b.task("redrive", func() {
		b.click(`nav a[href="/deadletters"]`)
		b.waitText("td", "id")
		b.checkPage("deadletters")
		b.click(".redrive")
		b.waitText("h1", "Redrive 1 of 1 record")
		b.checkPage("redrive")
		b.fill("input[name=reason]", "header fixed")
		b.click("#redrive")
		b.waitText(".empty", "No dead letters")
	})
	testkit.Eventually(t, func() (bool, string) {
		return s.effects("901", simulator.CRM, simulator.Do) == 1, "booking 901 was not delivered exactly once"
	})
}

func TestPlan_EditingFiltersDisablesStart(t *testing.T) {
	s := start(t)
	b := openTab(t, s.API())
	b.create("customer-1", "10")
	b.waitText("h1 .badge", "CONFIRMED")
	b.open("/operations/new?action=cancel&from=1h")
	b.waitText("#start:enabled", "Cancel 1 order")
	b.checkPage("plan-cancel")
	b.fill("#selection input[name=customer]", "customer-2")
	b.waitText("#start:disabled", "Cancel 1 order")
	b.waitText("#edited:not([hidden])", "Preview again")
}
