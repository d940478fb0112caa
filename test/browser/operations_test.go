//go:build browser

package browser

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
)

// effects counts an order's effects at a destination in the given direction.
func (s stack) effects(order, destination string, direction simulator.Direction) int {
	return len(s.sim.Effects(simulator.Filter{Aggregate: order, Destination: destination, Direction: direction}))
}

func TestConsole_BulkTasks(t *testing.T) {
	t.Parallel()
	s := startHotel(t)
	b := openTab(t, s.API())
	ids := s.refundsRejected("ann", "bob", "cho")
	b.task("retry a group", func() {
		for _, id := range ids {
			s.sim.RemoveFault(id)
		}
		b.click(`nav a[href="/destinations"]`)
		b.checkPage("destinations")
		b.click("#retry-payment")
		b.waitText("#plan tfoot", "Total for 3 bookings")
		b.fill("#confirm input[name=reason]", "the accounts are open again")
		b.checkPage("plan")
		b.click("#start")
		b.waitText("#state", "Finished")
		b.waitText("label", "3 of 3 succeeded")
		b.checkPage("operation")
	})
	b.click(".totals a")
	b.waitText("h1", "Items of operation 1")
	b.waitText("tbody", ids[0])
	b.checkPage("items")
	b.click(`nav a[href="/operations"]`)
	b.waitText("#operation-1", "Operation 1")
	b.checkPage("operations")
	b.click(`nav a[href="/audit"]`)
	require.Equal(t, []string{"Operation 1"}, b.texts(`tbody a:not([href^="/destinations/"])`), "the items have no rows of their own")
	b.checkPage("audit-operation")
	for _, id := range ids {
		require.Equal(t, 1, s.effects(id, simulator.Billing, simulator.Undo), "refunds of booking %s", id)
	}

	b.task("pause a destination", func() {
		b.click("#node-room a")
		b.expand("Pause…")
		b.fill("input[name=reason]", "double bookings")
		b.click("#pause")
		b.waitText("#health", "Paused")
	})
	id := s.publish("placed", "dee")
	b.waitText(".problem", "double bookings")
	b.waitText(".problem", "1 booking")
	b.checkPage("destination")
	b.expand("Resume…")
	b.checkPage("destination-resume")
	require.Equal(t, []string{"reason"}, b.fields(".destination form"), "resuming takes no duration")
	require.Zero(t, s.effects(id, simulator.Inventory, simulator.Do))
	b.task("resume a destination", func() {
		b.click("#node-room a")
		b.expand("Resume…")
		b.fill("input[name=reason]", "rolled back")
		b.click("#resume")
		b.waitText("#health", "Up")
	})
	s.awaitCompleted(id)
	require.Equal(t, 1, s.effects(id, simulator.Inventory, simulator.Do))

	s.write(s.Destinations(), "crm.yaml", crmFile)
	b.task("replay yesterday to one destination", func() {
		b.click(`nav a[href="/destinations"]`)
		b.click("#replay-crm")
		b.waitText("#start", "Replay 1 booking")
		b.fill("#confirm input[name=reason]", "the CRM is new")
		b.click("#start")
		b.waitText("#state", "Finished")
	})
	require.Equal(t, 1, s.effects(id, simulator.CRM, simulator.Do))
	require.Len(t, s.sim.Effects(simulator.Filter{Destination: simulator.CRM}), 1, "canceled bookings are excluded")
}

// The source file has the wrong path for the event type, and is then corrected.
func TestDeadLetters_RetryAfterFixingSource(t *testing.T) {
	t.Parallel()
	s := startHotelWith(t, "$.kind")
	id := s.publish("placed", "ann")
	b := openTab(t, harness.StartService(t, s.Ebb, "console").API())
	b.open("/deadletters")
	b.waitText(".cause", "$.kind")
	var letter string // both consumers try to store it, and the one that loses may have taken the first ID
	require.NoError(t, s.DB().QueryRow(t.Context(), "SELECT id::text FROM ebb.dead_letters").Scan(&letter))
	b.click("#letter-" + letter)
	b.waitText("h1", "Dead letter "+letter)
	b.checkPage("deadletter")
	b.click(".head .button")
	b.waitText("#plan", "$.kind")
	b.waitGone("#retry:enabled")

	s.writeSource("$.what")
	s.await("ebb.sources WHERE version = 2")
	b.task("retry dead letters", func() {
		b.click(`nav a[href="/deadletters"]`)
		b.waitText(".cause", "$.kind")
		b.checkPage("deadletters")
		b.click(".retry")
		b.waitText("#plan", "booking/"+id)
		b.waitText("#retry", "Retry 1 dead letter worth 240.50 CHF")
		b.checkPage("deadletters-retry")
		b.fill("input[name=reason]", "mapping fixed")
		b.submitTwice("#retry")
		b.waitText("h1", "1 dead letter delivered")
	})
	s.awaitCompleted(id)
	b.script("location.reload()")
	b.waitText(`#result a[href="/aggregates/booking/`+id+`"]`, id)
	b.checkPage("deadletters-result")
	b.backTo("/deadletters/retry")
	if len(b.texts("#retry")) > 0 { // the browser has restored the preview from memory
		b.click("#retry")
	}
	b.waitText("h1", "1 dead letter delivered")
	s.await("ebb.operator_actions WHERE reason = 'mapping fixed' HAVING count(*) = 1")
	require.Equal(t, 1, s.effects(id, simulator.Billing, simulator.Do))
}

func TestPlan_ShowsOnlyApplicableFields(t *testing.T) {
	t.Parallel()
	b := openTab(t, startHotel(t).API())
	b.open("/operations/new")
	b.checkPage("plan-new")
	for action, hasError := range map[string]bool{"retry": true, "cancel": true, "replay": false, "resend": false, "redo": false} {
		b.script(fmt.Sprintf(`{ const e = document.querySelector("[name=action]"); e.value = %q; e.dispatchEvent(new Event("change")) }`, action))
		require.Equal(t, hasError, slices.Contains(b.fields("#selection"), "error"), action)
		b.until(fmt.Sprintf(`new FormData(document.querySelector("#selection")).has("error") === %t`, hasError), "hidden fields are not sent")
	}
}

func TestPlan_EditingFiltersDisablesStart(t *testing.T) {
	t.Parallel()
	s := start(t)
	b := openTab(t, s.API())
	b.create("customer-1", "10")
	b.waitText("#order-status", "Confirmed")
	b.open("/operations/new?action=cancel&since=1h")
	b.waitText("#start:enabled", "Cancel 1 order")
	b.checkPage("plan-cancel")
	b.expand("Change selection")
	b.fill("#selection input[name=customer]", "customer-2")
	b.waitText("#start:disabled", "Cancel 1 order")
	b.waitText("#edited:not([hidden])", "Preview again")
}

func TestPlan_SkippedRefundsLeaveAnEffect(t *testing.T) {
	t.Parallel()
	s := startHotel(t)
	b := openTab(t, s.API())
	ids := s.refundsRejected("ann", "bob")
	b.open("/operations/new?action=resolve&resolution=skip&destination=payment&direction=undo")
	b.waitText("#start:enabled", "Skip 2 steps for 2 bookings")
	b.waitText("main", "Any effect remains")
	b.waitText("#plan tfoot", "2 undos")
	b.checkPage("plan-resolve")
	b.fill("#confirm input[name=reason]", "the guests accept a voucher")
	b.click("#start")
	b.waitText("#state", "Finished")

	b.open("/aggregates/booking/" + ids[0])
	b.waitText("#why", "Partly undone")
	b.checkPage("effect-remains")
	b.open("/aggregates?status=partly-undone")
	b.waitText("tbody", "payment is still in effect")
	b.checkPage("list-effect-remains")
	require.NotContains(t, s.undos(ids[0]), simulator.Billing)
}

// fields returns the names of the visible fields within an element.
func (b *tab) fields(selector string) []string {
	b.t.Helper()
	return run(b, chromedp.Evaluate[[]string](fmt.Sprintf(
		"[...document.querySelectorAll(%q)].filter(e => e.checkVisibility()).map(e => e.name)", selector+" :is(input, select, textarea)")))
}
