//go:build browser

package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/orders"
)

const (
	bookingTopic  = "Hotel.events"
	bookingSource = `aggregate: booking
topic: Hotel.events
fields: { id: event_id, type: { const: placed } }
created_by: placed
unique_by: { placed: id }
amount: $.price
currency: { const: CHF }
customer: $.guest
`
	crmFile = `destination: crm
aggregate: booking
on: placed
base_url: "${env:CRM_URL}"
idempotent: true
request: { method: POST, url: /deals, body: { order: "{{ meta.aggregateId }}", value: "{{ event.price }}" } }
result:
  - succeeded: has(response.id)
  - rejected: status == 422 && response.code == "customer_unknown"
undo:
  method: DELETE
  url: /deals/{{ response.id }}
  result:
    - succeeded: response.status == "undone"
`
)

// addBookings adds a source that reads a topic, and a destination for it.
func (s stack) addBookings(t *testing.T) {
	t.Helper()
	_, admin := s.Kafka()
	_, err := admin.CreateTopic(t.Context(), 1, 1, nil, bookingTopic)
	require.NoError(t, err)
	s.registerBookings(t)
	require.NoError(t, os.WriteFile(filepath.Join(s.Destinations(), "crm.yaml"), []byte(crmFile), 0o644))
	testkit.Eventually(t, func() (found bool, _ string) {
		require.NoError(t, s.DB().QueryRow(t.Context(), "SELECT EXISTS (SELECT FROM ebb.destinations WHERE name = 'crm')").Scan(&found))
		return found, "crm is not registered"
	})
}

func (s stack) registerBookings(t *testing.T) {
	t.Helper()
	spec, err := sources.Parse("booking.yaml", []byte(bookingSource))
	require.NoError(t, err)
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(s.DB()), Encoder: orders.Encoder{}})
	require.NoError(t, err)
	_, err = store.Definitions.RegisterSource(t.Context(), spec)
	require.NoError(t, err)
}

// book publishes a booking with its event ID in the header event_id.
func (s stack) book(t *testing.T, id, guest string) {
	t.Helper()
	client, _ := s.Kafka()
	require.NoError(t, client.ProduceSync(t.Context(), &kgo.Record{
		Topic: bookingTopic, Key: []byte(id), Value: fmt.Appendf(nil, `{"price":"240.50","guest":%q}`, guest),
		Headers: []kgo.RecordHeader{{Key: "event_id", Value: []byte("placed-" + id)}},
	}).FirstErr())
}

func TestAggregates_ListAndCancel(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.addBookings(t)
	s.Orders().AwaitOrder(s.Orders().Create("one", harness.Order{}), "CONFIRMED")
	b := openTab(t, s.API())
	b.open("/")
	b.waitText("#sources", "Bookings")
	b.checkPage("sources")
	b.open("/aggregates")
	b.waitText("#live tbody tr", "order/1")
	s.book(t, "1", "ann")
	b.waitText("#live tbody tr:first-child", "240.50 CHF")
	b.waitText("#live tbody tr:first-child", "Completed")
	b.checkPage("aggregates")

	b.click(`main a[href="/aggregates/booking/1"]`)
	b.waitText("h1", "Booking 1")
	b.waitText(".facts", "ann")
	b.checkPage("booking")
	b.click("#cancel")
	b.waitText("#undone li", "DELETE /deals/")
	b.fill("#confirm [name=reason]", "the guest called")
	b.click("#start")
	b.waitText("h1 .pill", "Undone")
	require.Equal(t, []string{simulator.CRM}, s.undos("1"), "order 1 must not be undone")
}
