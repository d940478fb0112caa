package e2e

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// TestNumbers_KeepPrecision checks that large IDs and amounts never pass through a float on their
// way into a URL, body, condition or undo request.
func TestNumbers_KeepPrecision(t *testing.T) {
	t.Parallel()
	w := startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response {
		switch {
		case c.Destination == "late":
			return respondWith(422, `{}`)
		case strings.HasPrefix(c.Target, "/charges/"):
			return respondWith(200, `{"charge":{"id":634866135153775564}}`)
		}
		return respondWith(200, `{}`)
	})
	charge := destinationFile("charge", "[OrderCreated, Charged]", `request:
  body:
    orderId: "{{ event.orderId }}"
    amount: "{{ event.amount }}"
    jpy: "{{ event.jpy }}"
    kwd: "{{ event.kwd }}"
    text: "of {{ event.amount }}"
routes:
  - when: event.orderId == 9007199254740992
    url: /wrong/{{ event.orderId }}
    undo: none
  - when: has(event.amount) && event.amount == 12345678.9
    url: /charges/{{ event.orderId }}
    undo:
      method: POST
      url: /charges/{{ response.charge.id }}/refunds
      body: { charge: "{{ response.charge.id }}", amount: "{{ request.amount }}", jpy: "{{ request.jpy }}", kwd: "{{ request.kwd }}" }
      result: [ { succeeded: status == 200 } ]
  - url: /charges/{{ event.orderId }}
    body: { amount: "{{ event.totalAmount }}", currency: "{{ event.currency }}" }
    undo:
      method: POST
      url: /charges/{{ response.charge.id }}/refunds
      body: { charge: "{{ response.charge.id }}", amount: "{{ request.amount }}" }
      result: [ { succeeded: status == 200 } ]
`)
	late := destinationFile("late", "Charged", "after: charge\nrequest: { url: /late }\nundo: none\n")
	s := w.pipeline(t, map[string]string{"charge": charge, "late": late})

	id := s.event("34", "Charged", `{"orderId":9007199254740993,"amount":12345678.90,"jpy":5800,"kwd":1.234}`)
	s.awaitSagaState(id, "COMPENSATED")
	calls := w.Calls("34", "charge")
	require.Equal(t, []string{"POST /charges/9007199254740993", "POST /charges/634866135153775564/refunds"}, w.targets("34", "charge"))
	require.Equal(t, `{"orderId":9007199254740993,"amount":12345678.90,"jpy":5800,"kwd":1.234,"text":"of 12345678.90"}`, calls[0].Body)
	require.Equal(t, `{"charge":634866135153775564,"amount":12345678.90,"jpy":5800,"kwd":1.234}`, calls[1].Body)

	// Repeat the check end to end from the order API, where amounts have their currency's scale.
	_, err := s.ebb.OrdersDB().Exec(testkit.Context(t), `ALTER TABLE orders.orders ALTER COLUMN id RESTART WITH 9007199254740993`)
	require.NoError(t, err)
	for _, c := range []struct{ amount, currency, sent string }{
		{"12345678.90", "USD", "12345678.90"}, {"5800", "JPY", "5800"}, {"1.234", "KWD", "1.234"}, {"10000000", "USD", "10000000.00"},
	} {
		order := s.orders.Create("amount-"+c.currency+c.amount, harness.Order{Amount: c.amount, Currency: c.currency})
		require.Len(t, order, 16, "beyond 2^53")
		s.await(order, "CONFIRMED")
		s.cancel(order)
		s.await(order, "CANCELED")
		calls := w.Calls(order, "charge")
		require.Equal(t, []string{"POST /charges/" + order, "POST /charges/634866135153775564/refunds"}, w.targets(order, "charge"))
		require.Equal(t, `{"amount":`+c.sent+`,"currency":"`+c.currency+`"}`, calls[0].Body)
		require.Equal(t, `{"charge":634866135153775564,"amount":`+c.sent+`}`, calls[1].Body)
	}
}
