package e2e

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
)

// warmUp completes one event of each type, so that lookups can be verified against a known call.
func (s *stack) warmUp(aggregate string, eventTypes ...string) {
	s.t.Helper()
	for i, eventType := range eventTypes {
		s.awaitSagaState(s.versionedEvent(aggregate, eventType, i+1, `{"amount":1}`), "COMPLETED")
	}
}

const page = "<!DOCTYPE html>\n<html><head><title>Sign in</title></head><body></body></html>"

// minimalFile returns a minimal destination file, as a new user would write it, but with short
// retry delays.
func minimalFile(name, on, more string) string {
	return fmt.Sprintf("destination: %s\non: %s\nbase_url: \"${env:WORLD_URL}\"\nretry: { base: 40ms, max: 200ms }\n%s",
		name, on, withOnRejected(withResult(more)))
}

// chargeAndRefund ends with its result rules, so that a test can append more.
const chargeAndRefund = `request:
  url: /charges
  body: { amount: "{{ text(event.amount) }}" }
undo:
  method: POST
  url: /charges/{{ response.id }}/refunds
  result: [ { rejected: has(response.code) }, { succeeded: status == 200 } ]
result:
  - succeeded: has(response.id)
`

// TestInDoubt_RejectedRetryDoesNotCompensate covers a charge whose response is lost and whose retry
// is rejected as a duplicate. The saga must not be compensated as if there had been no charge.
func TestInDoubt_RejectedRetryDoesNotCompensate(t *testing.T) {
	t.Parallel()
	var ledger fakeapi.Ledger
	w := startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response {
		lookup := c.Method == http.MethodGet
		refund := strings.HasSuffix(c.Target, "/refunds")
		lostRefund := strings.HasPrefix(c.Aggregate, "refund")
		_, status, _ := strings.Cut(c.Aggregate, "-")
		code, _ := strconv.Atoi(status)
		switch {
		case c.Destination == "stock" || c.Destination == "address":
			return respondWith(200, `{}`)
		case c.Aggregate == "good":
			return respondWith(200, `{"id":"ch-0"}`)
		case c.Destination == "last":
			return respondWith(422, `{"code":"closed"}`)
		case lookup:
			return respondWith(200, `{"id":"ch-`+c.Aggregate+`"}`)
		case refund && c.Nth == 1:
			ledger.Add(c.Aggregate, "refund")
			return fakeapi.Response{Lost: lostRefund, Status: 200, Body: `{}`}
		case refund:
			return respondWith(code, `{"code":"already_refunded"}`)
		case c.Nth == 1:
			ledger.Add(c.Aggregate, "charge")
			return fakeapi.Response{Lost: !lostRefund, Status: 200, Body: `{"id":"ch-` + c.Aggregate + `"}`}
		}
		return respondWith(code, `{"code":"duplicate_order"}`)
	})
	const charge = "after: stock\nidempotent: true\n" + chargeAndRefund
	const declined = "  - rejected: has(response.code)\n"
	const lookup = `lookup: { url: "/charges/{{ key }}", result: [ { succeeded: has(response.id) } ] }` + "\n"
	s := w.pipeline(t, map[string]string{
		"stock":      minimalFile("stock", "[Blind, Asked, Undeclared, Refunded]", "idempotent: true\n"+stock),
		"blind":      minimalFile("blind", "Blind", charge+declined),
		"asked":      minimalFile("asked", "Asked", charge+declined+lookup),
		"undeclared": minimalFile("undeclared", "Undeclared", charge+lookup),
		"paid":       minimalFile("paid", "Refunded", charge),
		"last":       minimalFile("last", "Refunded", "after: paid\nidempotent: true\nrequest: { url: /last }\nundo: none\n"),
		"address":    minimalFile("address", "Blind", "idempotent: true\nrequest: { url: /address }\nundo: none\n"),
	})
	s.warmUp("good", "Blind", "Asked", "Undeclared", "Refunded")
	ids := map[string]string{}
	for _, status := range []string{"400", "402", "404", "409", "410", "422", "200"} {
		ids["blind-"+status] = s.event("blind-"+status, "Blind", `{"amount":99.90}`)
		ids["asked-"+status] = s.event("asked-"+status, "Asked", `{"amount":99.90}`)
		ids["undeclared-"+status] = s.event("undeclared-"+status, "Undeclared", `{"amount":99.90}`)
		if status != "200" {
			ids["refund-"+status] = s.event("refund-"+status, "Refunded", `{"amount":99.90}`)
		}
	}
	for order, id := range ids {
		switch kind, _, _ := strings.Cut(order, "-"); kind {
		case "blind":
			s.awaitSagaState(id, "RUNNING", "blind do needs action: rejected, but an earlier attempt is in doubt: status")
			s.requireSuggestion(id, "ebb saga record happened "+id+" blind")
			require.Equal(t, []string{"POST /stock"}, w.targets(order, "stock"), "%s: a paid order must keep its stock", order)
		case "asked", "undeclared":
			s.awaitSagaState(id, "COMPLETED")
		case "refund":
			s.awaitSagaState(id, "COMPENSATING", "paid undo needs action: ", "in doubt")
			s.requireSuggestion(id, "ebb saga record happened "+id+" paid undo")
			require.Equal(t, 1, ledger.Count(order, "refund"), order)
		}
		require.Equal(t, 1, ledger.Count(order, "charge"), order)
	}
	s.exits(0, "saga", "record", "happened", "-y", ids["refund-422"], "paid", "undo", "--reason", "seen in the list")
	s.awaitSagaState(ids["refund-422"], "COMPENSATED")
}

// A 404 from a lookup proves nothing if the URL is wrong, a gateway lacks the route, or an index
// lags.
func TestLookup_NotFoundIsInconclusive(t *testing.T) {
	t.Parallel()
	var ledger fakeapi.Ledger
	var indexed sync.Map // contents of the API's index
	w := startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response {
		if c.Method != http.MethodGet {
			ledger.Add(c.Aggregate, "charge")
			return fakeapi.Response{Lost: strings.HasPrefix(c.Aggregate, "lost"), Status: 200, Body: `{"id":"ch-` + c.Aggregate + `"}`}
		}
		switch c.Destination {
		case "page":
			return respondWith(404, page)
		case "typo":
			return respondWith(404, `{"error":"no such route"}`)
		case "code":
			return respondWith(404, `{"code":"try_later"}`)
		}
		if _, ok := indexed.Load(c.Aggregate); !ok {
			return respondWith(404, `{"code":"not_found"}`)
		}
		return respondWith(200, `{"id":"ch-`+c.Aggregate+`"}`)
	})
	const notFound = `, result: [ { succeeded: has(response.id) }, { not_found: response.code == "not_found" } ]`
	const any404 = `, result: [ { succeeded: has(response.id) }, { not_found: status == 404 } ]`
	lookup := func(more string) string {
		return "timeout: 1s\nlookup: { url: \"/charges/by-key/{{ key }}\", consistency_delay: 100ms" + more + " }\n" + chargeAndRefund
	}
	s := w.pipeline(t, map[string]string{
		"page": maxElapsed("6s", minimalFile("page", "Page", lookup(any404))),
		"typo": maxElapsed("6s", minimalFile("typo", "Typo", lookup(any404))),
		"code": maxElapsed("6s", minimalFile("code", "Code", lookup(notFound))),
		"lags": maxElapsed("10m", minimalFile("lags", "Lags", lookup(notFound))),
	})
	ids := map[string]string{}
	for _, name := range []string{"Page", "Typo", "Code", "Lags"} {
		ids[name] = s.event("lost-"+name, name, `{"amount":99.90}`)
	}
	s.until(func() (bool, string) { return ledger.Count("lost-Lags", "charge") > 0, "not charged" })
	for _, name := range []string{"Page", "Typo", "Code"} {
		s.event("later-"+name, name, `{"amount":99.90}`)
		s.awaitSagaState(ids[name], "RUNNING", strings.ToLower(name)+" do needs action: in doubt, and the lookup is inconclusive",
			"status 404")
		s.requireSuggestion(ids[name], "ebb saga record happened")
	}
	// By now the fourth order has been looked up many times. Its index catches up only after a
	// later charge.
	lookups := func() int { return len(w.Calls("lost-Lags", "lags")) }
	before := lookups()
	s.awaitSagaState(s.event("later-Lags", "Lags", `{"amount":99.90}`), "COMPLETED")
	s.until(func() (bool, string) { return lookups() > before+2, "not looked up" })
	indexed.Store("lost-Lags", true)
	s.awaitSagaState(ids["Lags"], "COMPLETED")
	for order, effects := range ledger.Accounts() {
		require.Equal(t, []string{"charge"}, effects, order)
	}
}

// An undeclared 2xx response does not count as a payment, a refund or a rejection. Neither does an
// unreadable one, even if the rule reads only the status.
func TestResponse_UnreadableIsNotSuccess(t *testing.T) {
	t.Parallel()
	var ledger fakeapi.Ledger
	responses := map[string]fakeapi.Response{
		"page": respondWith(200, page), "text": respondWith(200, "OK"), "null": respondWith(200, "null"),
		"cut": respondWith(200, `{"id":"ch-`), "nothing": respondWith(204, ""),
		"accepted": respondWith(202, `{"status":"pending"}`),
		"error":    respondWith(200, `{"error":{"code":"card_declined"}}`), "failed": respondWith(200, `{"id":"ch-1","status":"failed"}`),
	}
	w := startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response {
		what, order, _ := strings.Cut(c.Aggregate, "-")
		misleading, isMisleading := responses[order]
		refund := strings.HasSuffix(c.Target, "/refunds")
		switch {
		case c.Target == "/last":
			return respondWith(422, `{"code":"closed"}`)
		case isMisleading && (what != "refund" || refund):
			return misleading
		case refund:
			ledger.Add(c.Aggregate, "refund")
			return respondWith(200, `{}`)
		}
		ledger.Add(c.Aggregate, "charge")
		if order == "location" {
			return fakeapi.Response{Status: 201, Header: http.Header{"Location": {"/charges/ch-1"}}}
		}
		return respondWith(200, `{"id":"ch-1","status":"paid","note":"cut o`)
	})
	succeedsIf := func(condition string) string {
		return "idempotent: true\n" + strings.Replace(chargeAndRefund, "has(response.id)", condition, 1)
	}
	const rejects = "idempotent: true\nrequest: { url: /last }\nundo: none\n"
	located := strings.Replace(succeedsIf("status == 201"), "response.id", `basename(header["location"])`, 1)
	s := w.pipeline(t, map[string]string{
		"pay":     minimalFile("pay", "[Charged, Refunded]", succeedsIf(`response.status == "paid"`)),
		"lax":     minimalFile("lax", "Lax", succeedsIf("status in [200, 204]")),
		"located": minimalFile("located", "Located", located),
		"last":    minimalFile("last", "Refunded", "after: pay\n"+rejects),
		"final":   minimalFile("final", "Located", "after: located\n"+rejects),
	})
	// An ID in a header or in the readable part of the response is sufficient for the undo.
	s.awaitSagaState(s.event("refund-cut off", "Refunded", `{"amount":1}`), "COMPENSATED")
	s.awaitSagaState(s.event("refund-location", "Located", `{"amount":1}`), "COMPENSATED")
	for _, order := range []string{"refund-cut off", "refund-location"} {
		require.Equal(t, []string{"charge", "refund"}, ledger.Effects(order), order)
	}
	ids := map[string]string{}
	for name := range responses {
		ids["pay-"+name] = s.event("pay-"+name, "Charged", `{"amount":1}`)
	}
	for _, name := range []string{"page", "text", "null", "cut", "nothing"} {
		ids["lax-"+name] = s.event("lax-"+name, "Lax", `{"amount":1}`)
	}
	for order, id := range ids {
		destination, _, _ := strings.Cut(order, "-")
		s.awaitSagaState(id, "RUNNING", destination+" do needs action: ")
		s.requireSuggestion(id, "ebb saga record happened "+id+" "+destination)
		require.Zero(t, ledger.Count(order, "charge"), order)
	}
	for _, name := range []string{"page", "accepted"} {
		id := s.event("refund-"+name, "Refunded", `{"amount":1}`)
		s.awaitSagaState(id, "COMPENSATING", "pay undo needs action: ")
		s.requireSuggestion(id, "ebb saga record happened "+id+" pay undo")
	}
}

// TestLookup_IgnoresAnotherOrdersCharge uses an API that ignores an unknown search parameter and
// returns its latest charge. That must not confirm an order that was never charged, because
// canceling it would refund another customer.
func TestLookup_IgnoresAnotherOrdersCharge(t *testing.T) {
	t.Parallel()
	// The API's responses when Ebb verifies the lookup against the order that was charged.
	checks := map[string]fakeapi.Response{
		"same": respondWith(200, `{"id":"ch-good"}`), "down": respondWith(503, `{}`), "throttled": respondWith(429, `{}`),
		"page": respondWith(200, page), "lost": {Lost: true},
	}
	w := startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response {
		good := strings.HasPrefix(c.Aggregate, "good")
		lookup := c.Method == http.MethodGet
		switch {
		case good && lookup:
			return checks[c.Destination]
		case good || lookup:
			return respondWith(200, `{"id":"ch-good"}`)
		}
		return respondWith(500, `{}`) // no charge is made
	})
	files := map[string]string{}
	ids := map[string]string{}
	for name := range checks {
		files[name] = maxElapsed("6s", minimalFile(name, name,
			"timeout: 5s\nlookup: { url: /charges, query: { reference: \"{{ meta.eventId }}\" }, consistency_delay: 1s }\n"+chargeAndRefund))
	}
	s := w.pipeline(t, files)
	for name := range checks {
		s.warmUp("good-"+name, name)
		ids[name] = s.event("ours-"+name, name, `{"amount":1}`)
	}
	for name, id := range ids {
		reason := "failed to verify the result against a known call"
		if name == "same" {
			reason = "returned the wrong record for a known call"
		}
		s.awaitSagaState(id, "RUNNING", reason)
		s.requireSuggestion(id, "ebb saga record happened")
	}
}

// TestUndo_RetriesEarlyNotFound sends a DELETE right after the forward call, to an API replica that
// does not have the hold yet. The undo is retried until the hold is really gone. The hold's ID
// comes from a link, where it is percent-encoded.
func TestUndo_RetriesEarlyNotFound(t *testing.T) {
	t.Parallel()
	w := startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response {
		switch {
		case c.Destination == "last":
			return respondWith(422, `{"code":"closed"}`)
		case c.Method == http.MethodPost:
			return fakeapi.Response{Status: 201, Header: http.Header{"Location": {"/holds/urn%3Ahold%2F7"}}}
		case c.Nth < 3 || c.Target != "/holds/urn%3Ahold%2F7":
			return respondWith(404, `{"code":"not_found"}`)
		}
		return respondWith(200, `{}`)
	})
	s := w.pipeline(t, map[string]string{
		"hold": destinationFile("hold", "Held",
			"request: { url: /holds }\n"+undoAt("DELETE", "/holds/{{ basename(header['location']) }}")),
		"last": destinationFile("last", "Held", "after: hold\nrequest: { url: /last }\nundo: none\n"),
	})
	s.awaitSagaState(s.event("a", "Held", `{}`), "COMPENSATED")
	const undo = "DELETE /holds/urn%3Ahold%2F7"
	require.Equal(t, []string{"POST /holds", undo, undo, undo}, w.targets("a", "hold"))
}

// TestShippedFiles_KeepPaidOrder uses the shipped destination files with an API that makes the
// charge but reports only that the order is a duplicate. The order whose charge can be looked up is
// confirmed, and the other stays pending.
func TestShippedFiles_KeepPaidOrder(t *testing.T) {
	t.Parallel()
	var ledger fakeapi.Ledger
	w := startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response {
		switch {
		case c.Path == "/api/inventory/reserve":
			return respondWith(200, `{"status":"reserved","reservationId":"r-1"}`)
		case c.Destination != "billing":
			status := map[string]string{"shipping": "confirmed", "notifications": "sent"}[c.Destination]
			return respondWith(200, fmt.Sprintf(`{"status":%q,"riskScore":10,"shipmentId":"s-1"}`, status))
		case c.Method == http.MethodGet && c.Aggregate == "1":
			return respondWith(200, `{"status":"done","transaction":{"id":"ch-1"}}`)
		case c.Method == http.MethodGet:
			return respondWith(404, page)
		case c.Nth == 1:
			ledger.Add(c.Aggregate, "charge")
			return fakeapi.Response{Lost: true}
		}
		return respondWith(422, `{"code":"duplicate_order"}`)
	})
	var env []string
	for _, name := range []string{"INVENTORY", "FRAUDCHECK", "SHIPPING", "BILLING", "NOTIFICATIONS"} {
		env = append(env, name+"_URL="+w.url)
	}
	s := startStack(t, harness.Options{Env: env})
	found := s.create()
	lost := s.create()
	s.await(found, "CONFIRMED")
	s.until(func() (bool, string) { return len(w.Calls(lost, "billing")) > 4, "not looked up" })
	require.Equal(t, "PENDING", s.order(lost).Status)
	require.Equal(t, "RUNNING", s.saga(lost).State)
	for _, order := range []string{found, lost} {
		require.Equal(t, 1, ledger.Count(order, "charge"))
	}
}
