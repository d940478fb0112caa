//go:build browser

package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/saga/sagastore"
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
created_by: placed
canceled_by: canceled
amount: $.price
currency: $.currency
customer: $.guest
`
	// %[2]s is the destination, and %[3]s holds its other keys.
	incidentDestination = `destination: %[2]s
aggregate: %[1]s
on: placed
base_url: "${env:API}/%[2]s"
%[3]s
request:
  url: /do
  body: { ref: "{{ event.ref }}", script: "{{ event.script }}", amount: "{{ event.price }}" }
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
  url: /undo
  body: { id: "{{ response.id }}", script: "{{ request.script }}" }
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
		"insurance": "idempotent: true\nafter: payments\ncompensation_hold: { count: 2, percent: 1, window: 1h }",
		"loyalty":   "idempotent: false\nafter: payments",
	},
	"voucher": {
		"giftpay": "idempotent: true",
		"email":   "idempotent: true\nafter: giftpay",
	},
}

// scriptedAPI stands for all destinations. An order's script, such as "/payments/do 402 card_declined", names a
// path, and the status and error code with which it answers. The status 0 closes the connection.
type scriptedAPI struct{ calls atomic.Int64 }

func (a *scriptedAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var order struct{ Script string }
	if err := json.NewDecoder(r.Body).Decode(&order); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	status := http.StatusOK
	var code string
	if answer, ok := strings.CutPrefix(order.Script, r.URL.Path); ok {
		_, _ = fmt.Sscan(answer, &status, &code) // the code is optional
	}
	if status == 0 {
		panic(http.ErrAbortHandler)
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	if code != "" {
		fmt.Fprintf(w, `{"error":{"code":%q}}`, code)
		return
	}
	fmt.Fprintf(w, `{"id":"%s_%d","status":"ok"}`, r.URL.Path[1:4], 1000+a.calls.Add(1))
}

// incident is an installation with two sources and nine problems, six of which need action.
type incident struct {
	hotel
	orders int
	// The IDs of one booking of each kind.
	refundBlocked, inDoubt, awaitingCallback string
}

func startIncident(t *testing.T) *incident {
	t.Helper()
	api := httptest.NewServer(&scriptedAPI{})
	t.Cleanup(api.Close)
	s := &incident{hotel: hotel{t: t, sources: t.TempDir()}}
	dsn := testkit.DB(t, sagastore.Migrate)
	pool := testkit.Pool(t, dsn)
	destinations := t.TempDir()
	for source, files := range incidentDestinations {
		_, err := pool.Exec(t.Context(), fmt.Sprintf(incidentTable, source))
		require.NoError(t, err)
		s.write(s.sources, source+".yaml", fmt.Sprintf(incidentSource, source))
		for name, keys := range files {
			s.write(destinations, name+".yaml", fmt.Sprintf(incidentDestination, source, name, keys))
		}
	}
	s.Ebb = harness.Start(t, harness.Options{
		DSN: dsn, Destinations: destinations, Env: []string{"EBB_BY=operator-1", "API=" + api.URL},
		Args: []string{"--sources", s.sources, "--slot", testkit.Name(t, "slot")},
	})
	s.blockOrders()
	s.delayOrders()
	return s
}

// blockOrders causes the problems that need action. Outages would hold these orders up, so it runs first.
func (s *incident) blockOrders() {
	s.t.Helper()
	completed := s.place("booking", 12, "EUR", "")
	charged := s.place("booking", 5, "EUR", "/payments/undo 409 balance_insufficient")
	s.awaitSettled(completed, charged, s.place("booking", 2, "EUR", "/payments/do 402 card_declined"))

	s.exec("INSERT INTO public.booking_outbox (ref, type, payload) SELECT unnest($1::text[]), 'canceled', '{}'",
		append(charged, completed[0]))
	s.exec("INSERT INTO public.booking_outbox (ref, type, payload) VALUES (NULL, 'placed', '{}'), (NULL, 'placed', '{}')")
	s.exec(`INSERT INTO public.booking_outbox (ref, type, payload) VALUES ('BK-999', 'placed', '{"ref":"BK-999","script":""}')`) // no price
	s.refundBlocked = charged[0]
	s.awaitingCallback = s.place("booking", 1, "EUR", "/insurance/do 202")[0]
	dropped := s.place("booking", 3, "EUR", "/loyalty/do 0")
	s.inDoubt = dropped[0]
	s.awaitSettled(dropped, s.place("booking", 8, "GBP", "/payments/do 400 currency_not_enabled"))
	s.await("ebb.steps WHERE response_kind = 'awaited'")
	s.await("ebb.steps WHERE direction = 'undo' AND state = 'PARKED' HAVING count(*) = $1", len(charged))

	s.awaitSettled(s.place("booking", 12, "EUR", "/insurance/do 422 plan_retired"))
}

// delayOrders causes two outages and a pause.
func (s *incident) delayOrders() {
	s.t.Helper()
	s.place("booking", 12, "EUR", "/rooms/do 503 upstream_unavailable")
	s.place("booking", 4, "GBP", "/rooms/do 503 upstream_unavailable")
	limited := s.place("voucher", 7, "EUR", "/email/do 429 rate_limited")
	s.await("ebb.steps WHERE destination = 'giftpay' AND state = 'SUCCEEDED' HAVING count(*) = $1", len(limited))
	out, code := s.CLI("destination", "pause", "giftpay", "--reason", "vendor maintenance")
	require.Zero(s.t, code, out)
	s.place("voucher", 4, "EUR", "")
}

func (s *incident) exec(sql string, args ...any) {
	s.t.Helper()
	_, err := s.DB().Exec(s.t.Context(), sql, args...)
	require.NoError(s.t, err)
}

// place creates n orders with a script for scriptedAPI, and returns their IDs.
func (s *incident) place(source string, n int, currency, script string) (ids []string) {
	s.t.Helper()
	prefix := map[string]string{"booking": "BK", "voucher": "GC"}[source]
	for range n {
		s.orders++
		id := fmt.Sprintf("%s-%d", prefix, 1000+s.orders)
		s.exec("INSERT INTO public."+source+"_outbox (ref, type, payload) VALUES ($1, 'placed', $2)", id, map[string]string{
			"ref": id, "script": script, "guest": fmt.Sprintf("guest-%d", s.orders%40),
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
