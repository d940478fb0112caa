//go:build browser

package browser

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
)

// spreadSQL moves the sagas of the first $1 orders into the past 57 minutes at a varying rate,
// without changing their latency.
const spreadSQL = `WITH shifts AS (
	SELECT id, created_at - (now() - interval '57 min' * (1 - x - 0.03 * sin(4 * pi() * x))) AS shift
	FROM (SELECT id, created_at, aggregate_id::float / $1::int AS x FROM ebb.events) e WHERE x <= 1
), events AS (UPDATE ebb.events e SET created_at = created_at - shift FROM shifts WHERE e.id = shifts.id)
UPDATE ebb.sagas s SET created_at = created_at - shift, outcome_at = outcome_at - shift FROM shifts WHERE s.id = shifts.id`

// history creates n finished orders in the past hour, and returns the IDs of the rejected ones. The
// last order is rejected and keeps its real times.
func (s stack) history(t *testing.T, n int) (rejected []string) {
	t.Helper()
	orders := s.Orders()
	for i := 1; i <= n; i++ {
		order := harness.Order{Customer: fmt.Sprintf("customer-%d", i), Amount: fmt.Sprintf("%d.90", 20+i*37%180), Currency: "EUR"}
		if i%19 == 7 || i%47 == 12 || i == n {
			rejected = append(rejected, strconv.Itoa(i))
			s.sim.Change(simulator.Settings{Reject: map[string][]string{simulator.Billing: rejected}})
		}
		orders.Create(order.Customer, order)
		if i%4 == 0 || i == n {
			orders.AwaitAllFinished(i)
		}
	}
	_, err := s.DB().Exec(t.Context(), spreadSQL, n-1)
	require.NoError(t, err)
	return rejected
}

func TestOverview_ChartsGraphAndCalls(t *testing.T) {
	t.Parallel()
	dir := harness.ShippedDestinations(t)
	harness.RemoveLookup(t, dir, simulator.Billing)
	s := startWith(t, dir)
	b := openTab(t, s.API())
	b.open("/")
	b.waitText("#chart-completed", "0 orders")
	b.checkPage("overview-empty")
	b.mark()

	const n = 12
	rejected := s.history(t, n)
	s.sim.AddFaults(simulator.Fault{
		ID: "conflict", Destination: simulator.Billing, Direction: simulator.Do, Action: simulator.Respond,
		Status: 422, Body: []byte(`{"code":"account_locked"}`),
	})
	for _, amount := range []string{"129.00", "54.90", "310.50"} {
		s.Orders().Create(amount, harness.Order{Amount: amount, Currency: "EUR"})
	}
	b.waitText("#node-billing", "3 need action")
	b.waitText("#chart-completed", fmt.Sprintf("%d orders", n-len(rejected)))
	b.waitText("#chart-undone", fmt.Sprintf("%d orders", len(rejected)))
	b.waitText("#newest-undone", "customer-12")
	require.True(t, b.marked(), "the charts update without a reload")
	b.until(`document.querySelector("#chart-latency circle") !== null`, "the latency chart has points")
	b.until(`document.getElementById("node-shipping").getBoundingClientRect().right <
		document.getElementById("node-billing").getBoundingClientRect().left`, "billing is drawn after shipping")
	b.checkPage("overview")

	b.click("#range-24h")
	b.waitText(".chip[aria-current]", "24 hours")
	b.click("#chart-undone figcaption a")
	require.Len(t, b.texts("#live tbody tr"), len(rejected))

	b.open("/")
	b.click("#node-billing a")
	b.waitText("#call-list tbody tr:first-child", "account_locked")
	b.checkPage("calls")
	b.click("#calls-rejected")
	b.click("#call-list a")
	b.waitText("h1", "Order "+rejected[len(rejected)-1])
	b.checkPage("rejected-order")
}
