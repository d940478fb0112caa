//go:build browser

package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

const (
	hotelTable = `CREATE SCHEMA hotel;
CREATE TABLE hotel.journal (entry_no text PRIMARY KEY, booking_ref text, details jsonb, written_at timestamptz DEFAULT now())`
	// %s is the path of the event type.
	hotelSource = `aggregate: booking
outbox: { table: hotel.journal }
fields: { id: entry_no, key: booking_ref, type: "%s", payload: details, time: written_at }
created_by: placed
canceled_by: withdrawn
unique_by: { placed: $, withdrawn: id }
amount: $.price
currency: { const: CHF }
customer: $.guest
`
	roomFile = `destination: room
aggregate: booking
on: placed
base_url: "${env:INVENTORY_URL}"
idempotent: true
request: { method: POST, url: /api/inventory/reserve, body: { guest: "{{ event.guest }}" } }
result: [{ succeeded: response.status == "reserved" }]
undo:
  method: DELETE
  url: /api/inventory/{{ response.reservationId }}/release
  result: [{ succeeded: response.status == "undone" }]
`
	paymentFile = `destination: payment
aggregate: booking
on: placed
after: room
base_url: "${env:BILLING_URL}"
idempotent: true
request: { method: POST, url: /api/billing, body: { amount: "{{ event.price }}", currency: CHF } }
result: [{ succeeded: response.status == "success" }]
undo:
  method: POST
  url: /api/billing/{{ response.transaction.id }}/refund
  body: { amount: "{{ request.amount }}", currency: CHF }
  result: [{ rejected: status == 422 }, { succeeded: response.status == "undone" }]
`
)

// hotel is an installation whose source has its own table, column names and string IDs.
type hotel struct {
	stack
	t       *testing.T
	sources string
}

func startHotel(t *testing.T) hotel { t.Helper(); return startHotelWith(t, "$.what") }

// startHotelWith starts a hotel whose source file reads the event type from the given path. It has any further
// destination files too.
func startHotelWith(t *testing.T, typePath string, further ...string) hotel {
	t.Helper()
	h := hotel{stack: stack{sim: harness.StartSim(t)}, t: t, sources: t.TempDir()}
	dsn := testkit.DB(t, sagastore.Migrate)
	destinations := t.TempDir()
	_, err := testkit.Pool(t, dsn).Exec(t.Context(), hotelTable)
	require.NoError(t, err)
	h.writeSource(typePath)
	h.write(destinations, "room.yaml", roomFile)
	h.write(destinations, "payment.yaml", paymentFile)
	for i, file := range further {
		h.write(destinations, fmt.Sprint("further-", i, ".yaml"), file)
	}
	h.Ebb = harness.Start(t, harness.Options{
		Sim: h.sim, DSN: dsn, Destinations: destinations, Env: []string{"EBB_BY=operator-1"},
		Slot: testkit.Name(t, "slot"), Args: []string{"--sources", h.sources},
	})
	return h
}

func (h hotel) write(dir, name, content string) {
	h.t.Helper()
	require.NoError(h.t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644))
}

func (h hotel) writeSource(typePath string) {
	h.t.Helper()
	h.write(h.sources, "booking.yaml", fmt.Sprintf(hotelSource, typePath))
}

// publish writes an event for the guest's booking and returns the booking's ID.
func (h hotel) publish(what, guest string) string {
	h.t.Helper()
	id := "BK-" + guest
	_, err := h.DB().Exec(h.t.Context(), "INSERT INTO hotel.journal VALUES ($1, $2, $3)",
		what+"-"+id, id, map[string]string{"what": what, "guest": guest, "price": "240.50"})
	require.NoError(h.t, err)
	return id
}

// await waits until a row exists.
func (h hotel) await(from string, args ...any) {
	h.t.Helper()
	testkit.Eventually(h.t, func() (found bool, _ string) {
		require.NoError(h.t, h.DB().QueryRow(h.t.Context(), "SELECT EXISTS (SELECT FROM "+from+")", args...).Scan(&found))
		return found, fmt.Sprint("no row in ", from, args)
	})
}

func (h hotel) awaitCompleted(id string) string {
	h.t.Helper()
	h.await("ebb.sagas WHERE aggregate_id = $1 AND state = 'COMPLETED'", id)
	return id
}

// refundsRejected creates bookings whose cancellation requires operator action because the refund
// is rejected.
func (h hotel) refundsRejected(guests ...string) (ids []string) {
	h.t.Helper()
	for _, guest := range guests {
		id := h.awaitCompleted(h.publish("placed", guest))
		h.sim.AddFaults(simulator.Fault{
			ID: id, Aggregate: id, Destination: simulator.Billing, Direction: simulator.Undo, Action: simulator.Respond,
			Status: 422, Body: []byte(`{"error":"the account is closed"}`),
		})
		h.publish("withdrawn", guest)
		h.await("ebb.sagas WHERE aggregate_id = $1 AND attention <> ''", id)
		ids = append(ids, id)
	}
	return ids
}
