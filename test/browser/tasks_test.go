//go:build browser

package browser

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
)

// task opens the home page and performs an on-call task, which must take at most three clicks.
func (b *tab) task(what string, do func()) {
	b.t.Helper()
	b.open("/")
	b.clicks = 0
	started := time.Now()
	do()
	b.t.Log(what, time.Since(started))
	require.LessOrEqual(b.t, b.clicks, 3, "%s takes more than three clicks", what)
}

// find searches for an ID using the search box.
func (b *tab) find(id string) {
	b.t.Helper()
	b.fill("#find", id)
	b.press("Enter")
}

// openDialog clicks the button whose text starts with title, and waits for its dialog.
func (b *tab) openDialog(title string) {
	b.t.Helper()
	b.clicks++
	b.until(fmt.Sprintf("[...document.querySelectorAll('[popovertarget]')].some(e => e.innerText.startsWith(%q) "+
		"&& (e.popoverTargetElement.matches(':popover-open') || !e.click()))", title), title+" is open")
}

// undos returns the destinations at which an order was successfully undone, in ledger order.
func (s stack) undos(id string) (names []string) {
	for _, e := range s.sim.Effects(simulator.Filter{Aggregate: id}) {
		if e.Direction == simulator.Undo {
			names = append(names, e.Destination)
		}
	}
	return names
}

func TestConsole_OnCallTasks(t *testing.T) {
	t.Parallel()
	s := startHotel(t)
	b := openTab(t, s.API())
	ids := s.refundsRejected("ann", "bob")
	charge := s.sim.Effects(simulator.Filter{Aggregate: ids[0], Destination: simulator.Billing})[0]

	b.task("see stuck bookings, their cause and their value", func() {
		b.waitText("h1", "2 bookings need action, with a booking total of 481.00 CHF")
		b.waitText(".problem", "payment returned 422 the account is closed")
	})
	b.task("find a booking by an external ID", func() {
		b.find(charge.Resource)
		b.waitText("#matches", "in a response from payment")
		b.checkPage("search")
		b.click("#matches a")
		b.waitText("h1", "Booking "+ids[0])
		b.waitText("#why", "payment returned 422 the account is closed")
	})
	b.task("inspect a failed call", func() {
		b.clicks++ // to open the menu
		b.click(".problem .oldest")
		b.waitText("details[open] pre", "the account is closed")
		b.waitText("details[open] .exchange > p", "matched: status == 422")
		b.waitText("#same-error", "1 other booking has this error")
		b.waitText("#effects", "Still in effect")
		b.checkPage("order")
	})
	b.task("look up a customer's bookings", func() {
		b.find("ann")
		b.waitText("#matches tbody tr", "customer ID")
		b.waitText("#matches tbody tr", "422 the account is closed")
		b.waitText("#matches tbody tr", "Needs action")
	})
	b.task("retry one", func() {
		s.sim.RemoveFault(ids[0])
		b.find(ids[0])
		b.click("#primary")
		b.waitText("#start", "240.50 CHF")
		b.fill("#confirm [name=reason]", "the account is open again")
		b.click("#start")
		b.waitText("h1 .pill", "Undone")
		b.waitText("#activity", "retry")
	})
	require.Contains(t, s.undos(ids[0]), simulator.Billing)

	b.task("resolve manually", func() {
		b.find(ids[1])
		b.waitText("h1", "Booking "+ids[1])
		s.sim.RemoveFault(ids[1])
		s.refundManually(t, ids[1])
		b.expand("Other options")
		b.openDialog("Record a manual")
		require.Equal(t, []string{"reference"}, b.fields(":popover-open"), "an undo needs no response")
		b.checkPage("dialog")
		b.fill(":popover-open input[name=reference]", "ticket 4711")
		b.press("Enter")
		b.waitText("main", "undo was completed manually (ticket 4711)")
		b.checkPage("confirm")
		b.fill("#confirm [name=reason]", "refunded in the dashboard")
		b.click("#start")
		b.waitText("h1 .pill", "Undone")
		b.waitText("#activity", "manually, ticket 4711")
	})
	refunds := 0
	for _, name := range s.undos(ids[1]) {
		if name == simulator.Billing {
			refunds++
		}
	}
	require.Equal(t, 1, refunds, "only the manual refund")

	id := s.awaitCompleted(s.publish("placed", "cho"))
	var preview []string
	b.task("cancel a booking, with a preview", func() {
		b.find(id)
		b.click("#cancel")
		b.waitText("#undone li", "240.50 CHF")
		preview = b.texts("#undone li")
		b.checkPage("cancel")
		b.fill("#confirm [name=reason]", "customer request")
		b.click("#start")
		b.waitText("h1 .pill", "Undone")
	})
	require.Len(t, s.undos(id), len(preview), "undo calls must match the preview: %q", preview)
	b.expect(http.StatusNotFound)
	b.find("no-such-booking")
	b.waitText("h1", "No results")
	b.checkPage("no-results")
	b.open("/")
	b.waitText(".summary", "No problems found")
	b.checkPage("no-problems")
}

// refundManually simulates a manual refund in the gateway's dashboard by resending the rejected
// request with a different idempotency key.
func (s stack) refundManually(t *testing.T, id string) {
	t.Helper()
	rejected := s.sim.Calls(simulator.Filter{Aggregate: id, Destination: simulator.Billing, Direction: simulator.Undo})[0]
	r := httptest.NewRequestWithContext(t.Context(), rejected.Method, rejected.Target, bytes.NewReader(rejected.Body))
	r.Header = rejected.Header.Clone()
	r.Header.Set("Idempotency-Key", "manual-"+id)
	w := httptest.NewRecorder()
	s.sim.Handler().ServeHTTP(w, r)
	require.Equal(t, http.StatusOK, w.Code, w.Body)
}
