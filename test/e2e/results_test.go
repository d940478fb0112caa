package e2e

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
)

// payFile returns a file for the destination pay, which is not idempotent unless more says so.
func payFile(more string) string {
	return `destination: pay
on: Placed
on_rejected: compensate
after: hold
base_url: "${env:WORLD_URL}"
retry: { base: 20ms, max: 100ms }
request: { url: /payments }
` + more
}

const (
	holdFile = `destination: hold
on: Placed
on_rejected: compensate
base_url: "${env:WORLD_URL}"
idempotent: true
request: { url: /holds }
result: [ { succeeded: status == 200 } ]
undo: { method: POST, url: /releases, result: [ { succeeded: status == 200 } ] }
`
	paidRule  = "result:\n  - succeeded: response.state == \"paid\"\n"
	refundAll = `undo: { method: POST, url: "/payments/{{ response.id }}/refunds", result: [ { succeeded: response.state == "done" } ] }` + "\n"
)

// scriptedAPI is an API whose responses a test sets per aggregate and request line.
type scriptedAPI struct {
	*fakeAPI
	*stack
}

func startScriptedAPI(t *testing.T, file string, env ...string) *scriptedAPI {
	t.Helper()
	p := &scriptedAPI{fakeAPI: startFakeAPI(t, func(fakeapi.Request) fakeapi.Response { return respondWith(200, `{"state":"done"}`) })}
	p.stack = p.pipeline(t, map[string]string{"hold": holdFile, "pay": payFile(file)}, env...)
	return p
}

func (p *scriptedAPI) on(aggregate, request string, r fakeapi.Response) {
	p.Inject(aggregate, request, fakeapi.Respond(r))
}

// place starts a saga whose payment gets the response.
func (p *scriptedAPI) place(aggregate string, status int, body string) string {
	p.on(aggregate, "POST /payments", respondWith(status, body))
	return p.event(aggregate, "Placed", `{}`)
}

// update replaces the file and waits until it is registered.
func (p *scriptedAPI) update(file string) {
	p.deploy("pay", payFile(file))
}

// changes lists the aggregate's requests other than GET.
func (p *scriptedAPI) changes(aggregate string) string {
	var out []string
	for _, target := range p.targets(aggregate, "") {
		if path, ok := strings.CutPrefix(target, "POST "); ok {
			out = append(out, path)
		}
	}
	return strings.Join(out, " ")
}

// awaitFirstRequest waits until the API has received the request, which may already be the case.
func (p *scriptedAPI) awaitFirstRequest(aggregate, request string) {
	p.t.Helper()
	p.until(func() (bool, string) {
		received := p.targets(aggregate, "")
		return slices.Contains(received, request), fmt.Sprintf("%s: got %v", request, received)
	})
}

// awaitRequests waits until the API has received the request n more times.
func (p *scriptedAPI) awaitRequests(aggregate, request string, n int) {
	p.t.Helper()
	count := func() int { return strings.Count(strings.Join(p.targets(aggregate, ""), "\n")+"\n", request+"\n") }
	want := count() + n
	p.until(func() (bool, string) {
		return count() >= want, fmt.Sprintf("%s: got %v", request, p.targets(aggregate, ""))
	})
}

func TestUnmatched_ReclassifiedWithoutSecondCall(t *testing.T) {
	t.Parallel()
	p := startScriptedAPI(t, paidRule+refundAll)
	settled := p.place("settled", 200, `{"id":"p1","state":"settled"}`)
	declined := p.place("declined", 200, `{"id":"p2","state":"declined"}`)
	unfunded := p.place("402", 402, `{"code":"no_funds"}`)
	open := p.place("open", 200, `{"id":"p4","state":"open"}`)
	for _, id := range []string{settled, declined, unfunded, open} {
		p.awaitSagaState(id, "RUNNING", "no result rule matches")
		p.requireSuggestion(id, "ebb saga retry "+id)
	}
	out, _ := p.run("saga", "show", settled)
	require.Contains(t, out, `"state":"settled"`)
	out, code := p.run("saga", "retry", settled, "--yes", "--reason", "no rule yet")
	require.NotZero(t, code, out)
	require.Contains(t, out, "no result rule matches the stored response")

	p.update(paidRule + `  - rejected: status == 402
  - succeeded: response.state == "settled"
  - rejected: response.state == "declined"
  - pending: response.state == "open"
poll: { url: "/payments/{{ response.id }}", result: [ { succeeded: response.state == "paid" } ] }
` + refundAll)
	p.on("open", "GET /payments/p4", respondWith(200, `{"id":"p4","state":"paid"}`))
	out, _ = p.run("saga", "retry", "--destination", "pay", "--dry-run")
	require.Contains(t, out, "can start compensation")
	p.confirm("saga", "retry", "--destination", "pay")
	for id, state := range map[string]string{settled: "COMPLETED", open: "COMPLETED", declined: "COMPENSATED", unfunded: "COMPENSATED"} {
		p.awaitSagaState(id, state)
	}
	p.confirm("saga", "undo", settled)
	p.awaitSagaState(settled, "COMPENSATED")
	require.Equal(t, "/holds /payments /payments/p1/refunds /releases", p.changes("settled"))
	require.Equal(t, "/holds /payments /releases", p.changes("declined"))
	require.Equal(t, "/holds /payments /releases", p.changes("402"))
	require.Equal(t, "/holds /payments", p.changes("open"))
}

func TestUnmatched_RejectedRepeatStaysInDoubt(t *testing.T) {
	t.Parallel()
	p := startScriptedAPI(t, "idempotent: true\n"+paidRule+refundAll)
	p.on("a", "POST /payments", fakeapi.Response{Lost: true})
	id := p.event("a", "Placed", `{}`)
	p.awaitRequests("a", "POST /payments", 2)
	p.on("a", "POST /payments", respondWith(422, `{"code":"duplicate"}`))
	p.awaitSagaState(id, "RUNNING", "status 422: no result rule matches")
	p.update("idempotent: true\n" + paidRule + "  - rejected: status == 422\n" + refundAll)
	p.run("saga", "retry", id, "--yes", "--reason", "test")
	p.awaitSagaState(id, "RUNNING", "rejected, but an earlier attempt is in doubt")
	require.NotContains(t, p.changes("a"), "/releases")
}

func TestUnmatched_MaskedDataIsLookedUpOrStaysParked(t *testing.T) {
	t.Parallel()
	const redact = "idempotent: true\nredact: { body: $.id }\n"
	const settled = paidRule + "  - succeeded: response.state == \"settled\"\n" + refundAll
	for lookup, want := range map[string]string{
		"":                         "/holds /payments",
		"lookup: { url: /find }\n": "/holds /payments /payments/secret-1/refunds /releases",
	} {
		p := startScriptedAPI(t, redact+lookup+paidRule+refundAll, "EBB_ENCRYPTION_KEY="+base64.StdEncoding.EncodeToString(make([]byte, 32)))
		p.on("a", "GET /find", respondWith(200, `{"id":"secret-1","state":"settled"}`))
		id := p.place("a", 200, `{"id":"secret-1","state":"settled"}`)
		p.awaitSagaState(id, "RUNNING", "no result rule matches")
		p.update(redact + lookup + settled)
		p.run("saga", "retry", id, "--yes", "--reason", "test")
		if lookup == "" {
			p.awaitSagaState(id, "RUNNING", "masked or truncated")
			p.requireSuggestion(id, "record happened")
		} else {
			p.awaitSagaState(id, "COMPLETED")
			p.confirm("saga", "undo", id)
			p.awaitSagaState(id, "COMPENSATED")
		}
		require.Equal(t, want, p.changes("a"))
	}
}

const pollingFile = paidRule + `  - pending: response.state == "open"
  - rejected: response.state == "failed"
  - rejected: status == 402
poll:
  url: /payments/{{ response.id }}
  result: &states
    - succeeded: response.state == "paid"
    - pending: response.state == "open"
    - rejected: response.state == "failed"
undo:
  method: POST
  url: /payments/{{ response.id }}/refunds
  result: [ { pending: status == 202 }, { succeeded: status == 201 } ]
  poll:
    url: /refunds/{{ basename(header["location"]) }}
    result: [ { succeeded: response.state == "refunded" }, { rejected: response.state == "failed" } ]
`

func TestPending_CancelWaitsForPaymentAndRefund(t *testing.T) {
	t.Parallel()
	p := startScriptedAPI(t, pollingFile)
	p.on("a", "POST /payments/p1/refunds", fakeapi.Response{Status: 202, Header: http.Header{"Location": {"/v1/refunds/r1"}}})
	id := p.place("a", 200, `{"id":"p1","state":"open"}`)
	p.awaitRequests("a", "GET /payments/p1", 1)
	p.confirm("saga", "undo", id)
	for _, status := range []int{402, 404} {
		p.on("a", "GET /payments/p1", respondWith(status, `{"state":"failed"}`))
		p.awaitRequests("a", "GET /payments/p1", 3)
	}
	p.kill()
	p.restart()
	p.awaitSagaState(id, "COMPENSATING")
	require.Equal(t, "/holds /payments", p.changes("a"))

	p.on("a", "GET /payments/p1", respondWith(200, `{"id":"p1","state":"paid"}`))
	p.awaitRequests("a", "GET /refunds/r1", 3)
	require.Equal(t, "COMPENSATING", p.sagaState(id))
	p.on("a", "GET /refunds/r1", respondWith(200, `{"state":"refunded"}`))
	p.awaitSagaState(id, "COMPENSATED")
	require.Equal(t, "/holds /payments /payments/p1/refunds /releases", p.changes("a"))
}

func TestPending_FailsOrTimesOut(t *testing.T) {
	t.Parallel()
	p := startScriptedAPI(t, "pending_timeout: 1s\n"+pollingFile)
	// A loaded machine may reach the deadline first, so each case resumes the step if necessary.
	await := func(id, state string, attention ...string) {
		p.until(func() (bool, string) {
			got := p.sagaState(id)
			if strings.Contains(got, "still pending") {
				p.run("saga", "retry", id, "--yes", "--reason", "test")
			}
			return got == state || len(attention) > 0 && strings.Contains(got, attention[0]), got
		})
	}
	slow := p.place("slow", 200, `{"id":"p1","state":"open"}`)
	p.awaitSagaState(slow, "RUNNING", "still pending after 1s")
	p.on("slow", "GET /payments/p1", respondWith(200, `{"id":"p1","state":"paid"}`))
	await(slow, "COMPLETED")
	require.Equal(t, "/holds /payments", p.changes("slow"))

	p.on("slow", "POST /payments/p1/refunds", fakeapi.Response{Status: 202, Header: http.Header{"Location": {"/v1/refunds/r1"}}})
	p.on("slow", "GET /refunds/r1", respondWith(200, `{"state":"failed"}`))
	p.confirm("saga", "undo", slow)
	await(slow, "", "undo rejected")
	require.Equal(t, "/holds /payments /payments/p1/refunds", p.changes("slow"))

	p.on("failed", "GET /payments/p2", respondWith(200, `{"id":"p2","state":"failed"}`))
	await(p.place("failed", 200, `{"id":"p2","state":"open"}`), "COMPENSATED")
	require.Equal(t, "/holds /payments /releases", p.changes("failed"))
}

func TestLookup_ByPostReadsUpstreamResponse(t *testing.T) {
	t.Parallel()
	p := startScriptedAPI(t, pollingFile+`lookup:
  method: POST
  read_only: true
  url: /search/{{ from.hold.state }}
  body: { reference: "{{ key }}" }
  record: response.hits.first()
  result: *states
`)
	p.on("a", "POST /payments", fakeapi.Response{Lost: true})
	p.on("a", "POST /search/done", respondWith(200, `{"hits":[{"id":"p1","state":"open"}]}`))
	p.on("a", "GET /payments/p1", respondWith(200, `{"id":"p1","state":"paid"}`))
	p.completeOrder("a")
	calls := p.fakeAPI.Calls("a", "pay")
	require.Equal(t, []string{"POST /payments", "POST /search/done", "GET /payments/p1"}, p.targets("a", "pay"))
	require.JSONEq(t, `{"reference":"`+calls[0].Key+`"}`, calls[1].Body)
	require.NotEqual(t, calls[0].Key, calls[1].Key)
}

func TestUndo_CorrectedFileAppliesOnRetry(t *testing.T) {
	t.Parallel()
	p := startScriptedAPI(t, paidRule+strings.Replace(refundAll, "response.id", "response.idd", 1))
	id := p.place("a", 200, `{"id":"p1","state":"paid"}`)
	p.awaitSagaState(id, "COMPLETED")
	p.confirm("saga", "undo", id)
	p.awaitSagaState(id, "COMPENSATING", "pay undo needs action")
	p.update(paidRule + refundAll)
	p.confirm("saga", "retry", id)
	p.awaitSagaState(id, "COMPENSATED")
	require.Equal(t, "/holds /payments /payments/p1/refunds /releases", p.changes("a"))
	var keys []string
	for _, call := range p.fakeAPI.Calls("a", "pay") {
		require.NotContains(t, keys, call.Key, "each request has its own key")
		keys = append(keys, call.Key)
	}
}

// The search lists only settled payments, and ignores the query for refunds.
func TestLookup_DoesNotOverrideOtherEvidence(t *testing.T) {
	t.Parallel()
	p := startScriptedAPI(t, paidRule+`lookup:
  url: /find
  consistency_delay: 0s
  result: [ { succeeded: response.state == "paid" }, { not_found: status == 404 } ]
undo:
  method: POST
  url: /refunds
  result: [ { succeeded: response.state == "done" } ]
  lookup: { url: /refunds, consistency_delay: 0s }
`)
	for _, aggregate := range []string{"known", "refunded", "lost"} {
		p.on(aggregate, "GET /find", respondWith(200, `{"state":"paid"}`))
		p.on(aggregate, "GET /refunds", respondWith(200, `{"id":"r1","state":"done"}`))
	}
	p.on("refunded", "POST /refunds", respondWith(200, `{"id":"r1","state":"done"}`))
	p.on("lost", "POST /refunds", respondWith(502, ``))
	p.on("open", "GET /find", respondWith(404, `{}`))
	var ids []string
	for _, aggregate := range []string{"known", "refunded", "lost"} {
		ids = append(ids, p.place(aggregate, 200, `{"state":"paid"}`))
		p.awaitSagaState(ids[len(ids)-1], "COMPLETED")
	}
	open := p.place("open", 200, `{"id":"p9","state":"open"}`)
	p.awaitSagaState(open, "RUNNING", "no result rule matches")
	p.run("saga", "retry", open, "--yes", "--reason", "test")
	p.awaitSagaState(open, "RUNNING", "the API responded to the request with a 2xx")
	require.Equal(t, "/holds /payments", p.changes("open"))

	p.confirm("saga", "undo", ids[1])
	p.awaitSagaState(ids[1], "COMPENSATED")
	p.confirm("saga", "undo", ids[2])
	p.awaitRequests("lost", "GET /refunds", 3)
	require.Equal(t, "COMPENSATING", p.sagaState(ids[2]))
}
