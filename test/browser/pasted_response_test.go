//go:build browser

package browser

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
)

// loseSecondResponse places two orders, and leaves the charge of the second in doubt.
func loseSecondResponse(t *testing.T) (s stack, paid, lost string) {
	file := strings.NewReplacer("aggregate: booking\n", "", "after: room\n", "", "on: placed", "on: OrderCreated",
		"event.price", "event.totalAmount", "idempotent: true", "idempotent: false").Replace(paymentFile)
	s = startWith(t, harness.WriteDestinations(t, map[string]string{"payment": file}))
	s.sim.AddFaults(simulator.Fault{ID: "lost", Aggregate: "2", Direction: simulator.Do, Action: simulator.DropResponse})
	orders := s.Orders()
	paid = orders.Create(harness.ClientKey("order", 1), harness.Order{})
	orders.Await(paid, "confirmed", func(v harness.OrderView) bool { return v.Status == "CONFIRMED" })
	lost = orders.Create(harness.ClientKey("order", 2), harness.Order{})
	orders.Await(lost, "in doubt", func(v harness.OrderView) bool { return v.Attention != nil })
	return s, paid, lost
}

func TestConsole_ChecksPastedResponse(t *testing.T) {
	t.Parallel()
	s, paid, lost := loseSecondResponse(t)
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

func TestConsole_AnswersWithSheet(t *testing.T) {
	t.Parallel()
	s, _, lost := loseSecondResponse(t)
	charge := s.sim.Effects(simulator.Filter{Aggregate: lost})[0].Resource

	b := openTab(t, s.API())
	b.open("/operations/sheet?destination=billing")
	answer := fmt.Sprintf(`,happened,"{""transaction"":{""id"":""%s""}}"`, charge)
	b.until(fmt.Sprintf(`(() => {
		const form = document.querySelector("[aria-label=Download]"), request = new XMLHttpRequest();
		form.elements.format.value = "csv";
		request.open("GET", form.action + "?" + new URLSearchParams(new FormData(form)), false);
		request.setRequestHeader("Accept", "application/xhtml+xml"); // as when the browser submits the form
		request.send();
		const chosen = new DataTransfer(), input = document.getElementById("sheet-file");
		chosen.items.add(new File([request.responseText.replace(/,,\n$/, %q)], "sheet.csv"));
		input.files = chosen.files;
		return true;
	})()`, answer), "the file is chosen")
	b.checkPage("sheet")
	b.click("main .button.primary")
	b.waitText("main", "1 happened")
	b.checkPage("sheet-preview")
	b.fill("#confirm [name=reason]", "the provider's report")
	b.click("#start")

	s.Orders().Await(lost, "confirmed", func(v harness.OrderView) bool { return v.Status == "CONFIRMED" })
	require.Len(t, s.sim.Effects(simulator.Filter{Aggregate: lost}), 1)
}
