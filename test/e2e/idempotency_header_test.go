package e2e

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
)

// requestIDAPI is a payment API that ignores Idempotency-Key. It answers every request that repeats a
// Request-Id with the first response, whatever its method and URL.
type requestIDAPI struct {
	replies fakeapi.Results // by Request-Id
	ledger  fakeapi.Ledger
}

// serve loses the first response to each charge and refund. The payment of the aggregate "open" stays
// pending until it is stopped, which fails the first time.
func (a *requestIDAPI) serve(r fakeapi.Request) fakeapi.Response {
	lost := false
	reply := a.replies.Once(r.Header.Get("Request-Id"), func() fakeapi.Response {
		lost = r.Target == "/charge" || r.Target == "/refund"
		if lost || r.Target == "/stop" {
			a.ledger.Add(r.Aggregate, r.Target[1:])
		}
		switch {
		case slices.Equal(a.ledger.Effects(r.Aggregate), []string{"charge", "stop", "stop"}):
			return respondWith(200, `{"state":"stopped"}`)
		case r.Aggregate == "open":
			return respondWith(200, `{"state":"open"}`)
		}
		return respondWith(200, `{"state":"done"}`)
	})
	reply.Lost = lost
	return reply
}

func TestIdempotency_UnderAnotherHeader(t *testing.T) {
	t.Parallel()
	api := &requestIDAPI{}
	world := startFakeAPI(t, api.serve)
	s := world.pipeline(t, map[string]string{"pay": destinationFile("pay", "OrderCreated", `headers: { Request-Id: "{{ key }}" }
request: { url: /charge }
result: [ { succeeded: response.state == "done" }, { pending: response.state == "open" } ]
poll:
  url: /state
  result: [ { succeeded: response.state == "done" }, { pending: response.state == "open" }, { rejected: response.state == "stopped" } ]
abort: { method: POST, url: /stop }
`+undoAt("POST", "/refund"))})

	paid := s.event("paid", "OrderCreated", `{}`)
	open := s.event("open", "OrderCreated", `{}`)
	s.awaitSagaState(paid, "COMPLETED")
	require.Equal(t, []string{"charge"}, api.ledger.Effects("paid"))
	s.until(func() (bool, string) {
		targets := world.targets("open", "pay")
		return slices.Contains(targets, "GET /state"), fmt.Sprint("no poll in ", targets)
	})

	s.versionedEvent("paid", "OrderCanceled", 2, `{}`)
	s.versionedEvent("open", "OrderCanceled", 2, `{}`)
	s.awaitSagaState(paid, "COMPENSATED")
	s.awaitSagaState(open, "COMPENSATED")
	require.Equal(t, []string{"charge", "refund"}, api.ledger.Effects("paid"))
	require.Equal(t, []string{"charge", "stop", "stop"}, api.ledger.Effects("open"))
	for _, call := range world.Calls("", "pay") {
		require.Equal(t, call.Key, call.Header.Get("Request-Id"), call.Target)
	}
}
