//go:build browser

package browser

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
)

const ticketFile = `destination: ticket
aggregate: booking
on: placed
after: payment
labels: { do: ticket, undo: void }
base_url: "${env:SHIPPING_URL}"
idempotent: true
request: { method: POST, url: /api/domestic-shipping, body: { guest: "{{ event.guest }}" } }
result: [{ succeeded: status < 300 }]
undo:
  method: POST
  url: /api/domestic-shipping/{{ response.shipmentId }}/cancel
  result: [{ rejected: status == 409 }, { succeeded: status == 200 }]
`

// A guest cancels after the ticket was scanned, and books again. The hotel keeps the first payment, and takes no second.
func TestConsole_KeepsMoneyWhenUndoIsRefused(t *testing.T) {
	t.Parallel()
	s := startHotelWith(t, "$.what", ticketFile)
	b := openTab(t, s.API())
	id := s.awaitCompleted(s.publish("placed", "ann"))
	s.sim.AddFaults(simulator.Fault{
		ID: id, Aggregate: id, Destination: simulator.Shipping, Direction: simulator.Undo, Action: simulator.Respond,
		Status: 409, Body: []byte(`{"error":"already scanned"}`),
	})
	s.publish("withdrawn", "ann")
	s.await("ebb.sagas WHERE aggregate_id = $1 AND attention <> ''", id)
	_, err := s.DB().Exec(t.Context(), "INSERT INTO hotel.journal VALUES ('again', $1, $2)",
		id, map[string]string{"what": "placed", "guest": "ann", "price": "250.00"})
	require.NoError(t, err)
	s.await("ebb.sagas WHERE aggregate_id = $1 AND state = 'RUNNING'", id)

	b.open("/aggregates/booking/" + id)
	b.waitText("#why", "Retry void")
	b.waitText("#alternative", "Stop undoing")
	b.checkPage("refused-undo")
	b.click("#alternative")
	b.waitText("#plan [data-destination=ticket]", "Stays in effect")
	b.waitText("#plan [data-destination=payment]", "Stays in effect")
	b.waitText("#plan [data-destination=room]", "Stays in effect")
	b.waitText("#plan", "the booking ends Partly undone")
	b.waitText("#plan", "The later attempt is not sent")
	b.checkPage("stop-undo")
	b.fill("#confirm [name=reason]", "the ticket was scanned")
	b.click("#start")

	b.waitText("#why", "Created again after a partial undo")
	b.waitText("#why", "Send the new attempt")
	b.waitText("#primary", "Drop the new attempt")
	b.checkPage("later-attempt")
	b.click("#primary")
	b.fill("#confirm [name=reason]", "the guest has already paid")
	b.click("#start")
	b.waitText("h1 .pill", "Partly undone")

	require.Empty(t, s.undos(id))
	require.Len(t, s.sim.Effects(simulator.Filter{Aggregate: id, Destination: simulator.Billing}), 1, "the guest pays once")
}
