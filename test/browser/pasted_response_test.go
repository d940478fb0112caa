//go:build browser

package browser

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
)

func TestConsole_ChecksPastedResponse(t *testing.T) {
	t.Parallel()
	file := strings.NewReplacer("aggregate: booking\n", "", "after: room\n", "", "on: placed", "on: OrderCreated",
		"event.price", "event.totalAmount", "idempotent: true", "idempotent: false").Replace(paymentFile)
	s := startWith(t, harness.WriteDestinations(t, map[string]string{"payment": file}))
	s.sim.AddFaults(simulator.Fault{ID: "lost", Aggregate: "2", Direction: simulator.Do, Action: simulator.DropResponse})
	orders := s.Orders()
	paid := orders.Create(harness.ClientKey("order", 1), harness.Order{})
	orders.Await(paid, "confirmed", func(v harness.OrderView) bool { return v.Status == "CONFIRMED" })
	lost := orders.Create(harness.ClientKey("order", 2), harness.Order{})
	orders.Await(lost, "in doubt", func(v harness.OrderView) bool { return v.Attention != nil })
	chargeOf := func(order string) string { return s.sim.Effects(simulator.Filter{Aggregate: order})[0].Resource }

	b := openTab(t, s.API())
	paste := func(order string) {
		b.open("/aggregates/order/" + lost)
		b.until("[...document.querySelectorAll('[type=radio][value=happened]')].some(e => !e.click())", "Yes is chosen")
		b.fill(".if-yes textarea", fmt.Sprintf(`{"transaction":{"id":%q}}`, chargeOf(order)))
		b.click("#primary")
	}
	b.expect(http.StatusBadRequest)
	paste(paid)
	b.waitText("main", "already recorded for order/"+paid)
	b.checkPage("foreign-response")

	paste(lost)
	b.waitText("#stored-undos", chargeOf(lost))
	b.checkPage("stored-undo")
	b.fill("#confirm [name=reason]", "found in the dashboard")
	b.click("#start")
	b.waitText("h1 .pill", "Completed")
	require.Len(t, s.sim.Effects(simulator.Filter{Aggregate: lost}), 1)
}
