package e2e

import (
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

// requestIDAPI is a payment API that ignores Idempotency-Key. It answers every request that repeats a
// Request-Id with the first response, whatever its method and URL.
type requestIDAPI struct {
	mu      sync.Mutex
	replies map[string]apiResponse // by Request-Id
	ledger  map[string][]string    // by aggregate
}

// serve loses the first response to each charge and refund. The payment of the aggregate "open" stays
// pending until it is stopped, which fails the first time.
func (a *requestIDAPI) serve(r apiRequest) apiResponse {
	a.mu.Lock()
	defer a.mu.Unlock()
	id := r.Header.Get("Request-Id")
	if reply, repeated := a.replies[id]; repeated && id != "" {
		return reply
	}
	if r.Target == "/charge" || r.Target == "/refund" || r.Target == "/stop" {
		a.ledger[r.Aggregate] = append(a.ledger[r.Aggregate], r.Target[1:])
	}
	state := "done"
	if r.Aggregate == "open" {
		state = "open"
	}
	if slices.Equal(a.ledger[r.Aggregate], []string{"charge", "stop", "stop"}) {
		state = "stopped"
	}
	a.replies[id] = respondWith(200, fmt.Sprintf(`{"state":%q}`, state))
	return apiResponse{lost: r.Target == "/charge" || r.Target == "/refund", status: 200, body: a.replies[id].body}
}

func (a *requestIDAPI) entries(aggregate string) []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.ledger[aggregate])
}

func TestIdempotency_UnderAnotherHeader(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	api := &requestIDAPI{replies: map[string]apiResponse{}, ledger: map[string][]string{}}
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
	require.Equal(t, []string{"charge"}, api.entries("paid"))
	s.until(func() (bool, string) {
		targets := world.targets("open", "pay")
		return slices.Contains(targets, "GET /state"), fmt.Sprint("no poll in ", targets)
	})

	s.versionedEvent("paid", "OrderCanceled", 2, `{}`)
	s.versionedEvent("open", "OrderCanceled", 2, `{}`)
	s.awaitSagaState(paid, "COMPENSATED")
	s.awaitSagaState(open, "COMPENSATED")
	require.Equal(t, []string{"charge", "refund"}, api.entries("paid"))
	require.Equal(t, []string{"charge", "stop", "stop"}, api.entries("open"))
	for _, call := range world.calls("", "pay") {
		require.Equal(t, call.Key, call.Header.Get("Request-Id"), call.Target)
	}
}
