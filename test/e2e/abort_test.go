package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const abortingFile = `timeout: 5s
pending_timeout: 1s
on_timeout: compensate
result: &states
  - succeeded: response.state == "paid"
  - pending: response.state == "open"
  - rejected: response.state == "canceled"
poll: { url: "/payments/{{ response.id }}", result: *states }
abort: { method: POST, url: "/payments/{{ response.id }}/cancel" }
` + refundAll

func TestAbort_SurvivesKillAndUndoesRacingPayment(t *testing.T) {
	t.Parallel()
	const open = `{"id":"p1","state":"open"}`
	p := startScriptedAPI(t, abortingFile, "EBB_FAILPOINTS=endpoint.after-abort=kill@1")
	p.on("unpaid", "GET /payments/p1", respondWith(200, open))
	unpaid := p.place("unpaid", 200, open)
	p.awaitKilled("endpoint.after-abort")
	require.Equal(t, "/holds /payments /payments/p1/cancel", p.changes("unpaid"))

	p.on("unpaid", "GET /payments/p1", respondWith(200, `{"id":"p1","state":"canceled"}`))
	p.restart()
	p.on("late", "GET /payments/p1", respondWith(200, open))
	p.on("late", "POST /payments/p1/cancel", respondWith(409, `{"error":"processing"}`))
	late := p.place("late", 200, open)
	p.awaitSagaState(unpaid, "COMPENSATED")
	require.Equal(t, "/holds /payments /payments/p1/cancel /payments/p1/cancel /releases", p.changes("unpaid"))
	keys := map[string]bool{}
	calls := p.fakeAPI.Calls("unpaid", "pay")
	for _, c := range calls {
		keys[c.Key] = true
	}
	require.Len(t, keys, len(calls), "every call has its own key")
	out, _ := p.run("saga", "show", unpaid)
	require.Contains(t, out, "pay: still pending after 1s")
	require.Contains(t, out, "abort  status 200")

	p.awaitFirstRequest("late", "POST /payments/p1/cancel")
	p.awaitRequests("late", "POST /payments/p1/cancel", 1)
	require.NotContains(t, p.changes("late"), "/releases")
	p.on("late", "GET /payments/p1", respondWith(200, `{"id":"p1","state":"paid"}`))
	p.awaitSagaState(late, "COMPENSATED")
	require.Regexp(t, "/cancel /payments/p1/refunds /releases$", p.changes("late"))
}
