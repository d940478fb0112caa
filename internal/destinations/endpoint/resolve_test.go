package endpoint_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

const routedVault = `destination: vault
on: OrderCreated
base_url: "${env:VAULT_URL}"
idempotent: false
request: { method: POST, body: { amount: "{{ event.amount }}" } }
routes:
  - when: event.method == "card"
    url: /charges
    result: [ { succeeded: status == 200 } ]
    undo: { method: POST, url: "/charges/{{ response.id }}/refund", result: [ { succeeded: status == 200 } ] }
  - when: event.method == "transfer"
    url: /transfers
    result: [ { succeeded: status == 200 } ]
    undo:
      method: POST
      url: /transfers/{{ response.id }}/reverse
      body: { amount: "{{ request.amount }}" }
      result: [ { succeeded: status == 200 } ]
`

// A restored database knows that the step may have been sent, but lacks its request.
func TestResolve_RendersUndoOfLostRequest(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.respondWith(http.StatusOK, "{}")
	e := b.endpoint(versions{text: routedVault, latest: routedVault})
	step := sagastore.OpenStep{Claimed: attempt(saga.Do, nil)}
	step.InDoubt = true
	step.EventBody = []byte(`{"method":"transfer","amount":120.50}`)

	resolution := e.Resolve(t.Context(), step, &sagastore.Response{Status: http.StatusOK, Body: []byte(`{"id":"t1"}`)})

	require.Equal(t, saga.UndoPinned, resolution.UndoMode)
	require.Equal(t, 1, resolution.Route)
	undo := attempt(saga.Undo, resolution.Undo)
	undo.Route = resolution.Route
	require.Equal(t, saga.OutcomeSucceeded, e.Attempt(t.Context(), undo).Result.Outcome)
	require.Equal(t, []string{`POST /transfers/t1/reverse  {"amount":120.50}`}, b.seen)
}

func TestResolve_DoesNotGuessTheRoute(t *testing.T) {
	t.Parallel()
	const text = routedVault + "redact: { body: [ $.card ] }\n"
	e := setup(t).endpoint(versions{text: text, latest: text})
	step := sagastore.OpenStep{Claimed: attempt(saga.Do, nil)}
	step.EventBody = []byte(`{"method":"other","amount":120.50}`)
	response := &sagastore.Response{Status: http.StatusOK, Body: []byte(`{"id":"t1","card":"` + card + `"}`)}

	resolution := e.Resolve(t.Context(), step, response)

	require.Equal(t, saga.UndoBroken, resolution.UndoMode)
	require.Contains(t, string(resolution.Response.Body), "t1")
	require.NotContains(t, string(resolution.Response.Body), card)

	step.Dir = saga.Undo
	require.NotContains(t, string(e.Resolve(t.Context(), step, response).Response.Body), card)
}
