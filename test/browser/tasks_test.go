//go:build browser

package browser

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/embedded/simulator"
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
	s := startHotel(t)
	b := openTab(t, s.API())
	ids := s.refundsRejected("ann", "bob")
	charge := s.sim.Effects(simulator.Filter{Aggregate: ids[0], Destination: simulator.Billing})[0]

	b.task("see stuck bookings, their cause and their value", func() {
		b.waitText("h1", "2 bookings need action, with 481.00 CHF at stake")
		b.waitText(".problem", "payment returned 422 the account is closed")
	})
	b.task("find a booking by an external ID", func() {
		b.find(charge.Resource)
		b.waitText("#matches", "in a response from payment")
		b.checkPage("search")
		b.click("#matches a")
		b.waitText("h1", "Booking "+ids[0])
		b.waitText("#why", "status 422: no result rule matches")
	})
	b.task("inspect a failed call", func() {
		b.clicks++ // to open the menu
		b.click(".problem .oldest")
		b.waitText("details[open] pre", "the account is closed")
		b.waitText("details[open] pre", "X-Undo-Destination: payment")
		b.checkPage("order")
	})
	b.task("look up a customer's bookings", func() {
		b.find("ann")
		b.waitText("h1", "Aggregates of customer ann")
		b.waitText("tbody tr", "status 422: no result rule matches")
		b.waitText("tbody tr", "COMPENSATING")
	})
	b.task("retry one", func() {
		s.sim.RemoveFault(ids[0])
		b.find(ids[0])
		b.click(".action.first button")
		b.waitText("h1", "Retry 1 step")
		b.fill("#reason", "the account is open again")
		b.click("main button[type=submit]")
		b.waitText("h1 .badge", "COMPENSATED")
		b.waitText("#actions + .log", "retry")
	})
	require.Contains(t, s.undos(ids[0]), simulator.Billing)

	b.task("resolve manually", func() {
		b.click(".problem a.button")
		b.waitText("h1", "Booking "+ids[1])
		s.sim.RemoveFault(ids[1])
		s.refundManually(t, ids[1])
		b.expand("Mark as undone manually at payment")
		require.Equal(t, []string{"reference"}, b.fields("details.action[open]"), "an undo needs no response")
		b.fill("details[open] input[name=reference]", "ticket 4711")
		b.press("Enter")
		b.waitText("main", "the undo was completed manually (ticket 4711)")
		b.checkPage("confirm")
		b.fill("#reason", "refunded in the dashboard")
		b.click("main button[type=submit]")
		b.waitText("h1 .badge", "COMPENSATED")
		b.waitText("#actions + .log", "manually, ticket 4711")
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
		b.fill("#reason", "customer request")
		b.click("main button[type=submit]")
		b.waitText("h1 .badge", "COMPENSATED")
	})
	require.Len(t, s.undos(id), len(preview), "undo calls must match the preview: %q", preview)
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
