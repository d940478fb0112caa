//go:build browser

package browser

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// The templates of the incident's files. In each, %[1]s is the source.
const (
	incidentTable = `CREATE TABLE public.%[1]s_outbox (
	id bigserial PRIMARY KEY, ref text, type text, payload jsonb, created_at timestamptz DEFAULT now())`
	incidentSource = `aggregate: %[1]s
outbox: { table: public.%[1]s_outbox }
fields: { key: ref, type: type, time: created_at }
created_by: %[1]s.placed
canceled_by: %[1]s.canceled
unique_by: { %[1]s.placed: $, %[1]s.canceled: id }
amount: $.price
currency: $.currency
customer: $.guest
`
	// %[2]s is the destination, and %[3]s holds its other keys.
	incidentDestination = `destination: %[2]s
aggregate: %[1]s
on: %[1]s.placed
base_url: "${env:API}/%[2]s"
%[3]s
request:
  url: /orders
  body: { ref: "{{ event.ref }}", amount: "{{ event.price }}", currency: "{{ event.currency }}" }
result:
  - pending: status == 202
  - rejected: status == 402 || status == 422
  - succeeded: response.status == "ok"
pending_timeout: 24h
callback:
  id: response.id
  result: [{ succeeded: response.status == "ok" }, { rejected: response.status == "no" }]
undo:
  method: POST
  url: /reversals
  body: { id: "{{ response.id }}", ref: "{{ request.ref }}", amount: "{{ request.amount }}", currency: "{{ request.currency }}" }
  result:
    - rejected: status == 409
    - succeeded: response.status == "ok"
`
)

var incidentDestinations = map[string]map[string]string{
	"booking": {
		"fraud":     "idempotent: true",
		"rooms":     "idempotent: true\nafter: fraud",
		"payments":  "idempotent: true\nafter: rooms\nlabels: { do: charge, undo: refund, effect: charged }",
		"insurance": "idempotent: true\nafter: payments\ncompensation_hold: { count: 2 }",
		"loyalty":   "idempotent: false\nafter: payments",
	},
	"voucher": {
		"giftpay": "idempotent: true",
		"email":   "idempotent: true\nafter: giftpay",
	},
}

// idPrefixes has the start of each source's IDs.
var idPrefixes = map[string]string{"booking": "BK", "voucher": "GC", "tour": "TR", "gift": "GF", "policy": "PL"}

// A reply is how one path answers the requests for an order. The status 0 closes the connection.
type reply struct {
	path   string
	status int
	code   string // of the error, or ""
}

// fault implements [fakeapi.Fault].
func (r reply) fault(request fakeapi.Request, accept fakeapi.Handler) fakeapi.Response {
	if r.code != "" {
		return fakeapi.JSON(r.status, fmt.Sprintf(`{"error":{"code":%q}}`, r.code))
	}
	if r.status == 0 {
		return fakeapi.Response{Lost: true}
	}
	response := accept(request)
	response.Status = r.status
	return response
}

// incident is an installation with two sources and nine problems, six of which need action.
type incident struct {
	hotel
	api    fakeapi.API // stands for all destinations
	orders int
	// The IDs of one booking of each kind.
	refundBlocked, inDoubt, awaitingCallback string
}

func startIncident(t *testing.T) *incident {
	t.Helper()
	s := &incident{hotel: hotel{t: t, sources: t.TempDir()}}
	var calls atomic.Int64
	s.api.Handler = func(r fakeapi.Request) fakeapi.Response {
		return fakeapi.JSON(http.StatusOK, fmt.Sprintf(`{"id":"%s_%d","status":"ok"}`, r.Path[1:4], 1000+calls.Add(1)))
	}
	s.launch(incidentDestinations)
	s.blockOrders()
	s.delayOrders()
	return s
}

// launch starts Ebb with the given destinations of each source.
func (s *incident) launch(sources map[string]map[string]string) {
	t := s.t
	t.Helper()
	apiURL := s.api.Start(t)
	dsn := testkit.DB(t, sagastore.Migrate)
	pool := testkit.Pool(t, dsn)
	destinations := t.TempDir()
	for source, files := range sources {
		_, err := pool.Exec(t.Context(), fmt.Sprintf(incidentTable, source))
		require.NoError(t, err)
		s.write(s.sources, source+".yaml", fmt.Sprintf(incidentSource, source))
		for name, keys := range files {
			s.write(destinations, name+".yaml", fmt.Sprintf(incidentDestination, source, name, keys))
		}
	}
	s.Ebb = harness.Start(t, harness.Options{
		DSN: dsn, Destinations: destinations, Env: []string{"EBB_BY=operator-1", "API=" + apiURL},
		Slot: testkit.Name(t, "slot"), Args: []string{"--sources", s.sources},
	})
}

// blockOrders causes the problems that need action. Outages would hold these orders up, so it runs first.
func (s *incident) blockOrders() {
	s.t.Helper()
	completed := s.place("booking", 12, "EUR", reply{})
	charged := s.place("booking", 5, "EUR", reply{"/payments/reversals", 409, "balance_insufficient"})
	s.awaitSettled(completed, charged, s.place("booking", 2, "EUR", reply{"/payments/orders", 402, "card_declined"}))

	s.exec("INSERT INTO public.booking_outbox (ref, type, payload) SELECT unnest($1::text[]), 'booking.canceled', '{}'",
		append(charged, completed[0]))
	s.exec("INSERT INTO public.booking_outbox (ref, type, payload) VALUES (NULL, 'booking.placed', '{}'), (NULL, 'booking.placed', '{}')")
	s.exec(`INSERT INTO public.booking_outbox (ref, type, payload) VALUES ('BK-999', 'booking.placed', $1)`,
		`{"ref":"BK-999","currency":"EUR"}`) // no price
	s.refundBlocked = charged[0]
	s.awaitingCallback = s.place("booking", 1, "EUR", reply{"/insurance/orders", 202, ""})[0]
	dropped := s.place("booking", 3, "EUR", reply{"/loyalty/orders", 0, ""})
	s.inDoubt = dropped[0]
	s.awaitSettled(dropped, s.place("booking", 8, "GBP", reply{"/payments/orders", 400, "currency_not_enabled"}))
	s.await("ebb.steps WHERE response_kind = 'awaited'")
	s.await("ebb.steps WHERE direction = 'undo' AND state = 'PARKED' HAVING count(*) = $1", len(charged))

	s.awaitSettled(s.place("booking", 12, "EUR", reply{"/insurance/orders", 422, "plan_retired"}))
}

// delayOrders causes two outages and a pause.
func (s *incident) delayOrders() {
	s.t.Helper()
	s.place("booking", 12, "EUR", reply{"/rooms/orders", 503, "upstream_unavailable"})
	s.place("booking", 4, "GBP", reply{"/rooms/orders", 503, "upstream_unavailable"})
	limited := s.place("voucher", 7, "EUR", reply{"/email/orders", 429, "rate_limited"})
	s.await("ebb.steps WHERE destination = 'giftpay' AND state = 'SUCCEEDED' HAVING count(*) = $1", len(limited))
	out, code := s.CLI("destination", "pause", "giftpay", "--reason", "vendor maintenance")
	require.Zero(s.t, code, out)
	s.place("voucher", 4, "EUR", reply{})
}

func (s *incident) exec(sql string, args ...any) {
	s.t.Helper()
	_, err := s.DB().Exec(s.t.Context(), sql, args...)
	require.NoError(s.t, err)
}

// place creates n orders that get the given reply, and returns their IDs.
func (s *incident) place(source string, n int, currency string, r reply) (ids []string) {
	s.t.Helper()
	prefix := idPrefixes[source]
	for range n {
		s.orders++
		id := fmt.Sprintf("%s-%d", prefix, 1000+s.orders)
		s.api.Inject(id, "POST "+r.path, r.fault)
		s.exec("INSERT INTO public."+source+"_outbox (ref, type, payload) VALUES ($1, $2, $3)", id, source+".placed", map[string]string{
			"ref": id, "guest": fmt.Sprintf("guest-%d", s.orders%40),
			"price": fmt.Sprintf("%d.50", 120+s.orders*137%1100), "currency": currency,
		})
		ids = append(ids, id)
	}
	return ids
}

// awaitSettled waits until each order has finished or needs action.
func (s *incident) awaitSettled(groups ...[]string) {
	s.t.Helper()
	for _, ids := range groups {
		s.await(`ebb.sagas WHERE aggregate_id = ANY ($1) AND kind = 'create' AND (state IN ('COMPLETED', 'COMPENSATED') OR attention <> '')
			HAVING count(*) = $2`, ids, len(ids))
	}
}
