package endpoint_test

import (
	"context"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

const recheckedVault = vault + `poll:
  url: "/cards/{{ response.ref }}"
  result: [ { succeeded: response.state == "paid" }, { rejected: response.state == "failed" }, { pending: response.state == "open" } ]
callback: { id: response.ref }
`

func recheckOf(content []byte) sagastore.Claimed {
	c := attempt(saga.Do, content)
	c.LookingUp = true
	c.Stored.Kind = saga.Polled
	c.Recheck = &sagastore.Recheck{VendorID: "pay_1", Accepted: sagastore.Exchange{Status: http.StatusOK, Body: []byte(`{"ref":"pay_1"}`)}}
	return c
}

// withOtherCall is a store in which the order has one other call, which has succeeded.
type withOtherCall struct {
	versions
	content []byte
}

func (s withOtherCall) OtherCalls(context.Context, sagastore.Claimed) ([]sagastore.OtherCall, error) {
	return []sagastore.OtherCall{{Saga: id, Dest: "vault", Dir: saga.Do, Content: s.content, Succeeded: true}}, nil
}

func TestRecheck_HasNoAnswerWithoutRuleOrPoll(t *testing.T) {
	t.Parallel()
	for file, unmatched := range map[string]bool{recheckedVault: true, vault: false} {
		b := setup(t)
		b.respondWith(http.StatusOK, `{"ref":"pay_1","state":"returned"}`)
		e := b.endpoint(versions{text: file, latest: file})
		got := e.Attempt(t.Context(), recheckOf(b.prepare(e)))
		require.Contains(t, []saga.Outcome{saga.OutcomeUnknown, saga.OutcomeParked}, got.Result.Outcome)
		require.NotEmpty(t, got.Result.Reason)
		require.Equal(t, unmatched, got.Unmatched)
	}
}

func TestRecheck_TellsVoidFromPartialRefund(t *testing.T) {
	t.Parallel()
	for request, onlyID := range map[string]bool{
		`{ url: /payments/pay_1/cancel }`:                          true,
		`{ url: /voids, body: { payment: pay_1 } }`:                true,
		`{ url: /payments/pay_1/refunds, body: { amount: 1000 } }`: false,
		`{ url: "/payments/pay_1/refunds?amount=1000" }`:           false,
	} {
		b := setup(t)
		b.respondWith(http.StatusOK, `{"ref":"pay_1","state":"failed"}`)
		other := `{ destination: vault, on: OrderCreated, base_url: "${env:VAULT_URL}", idempotent: true, undo: none, ` +
			`result: [ { succeeded: response.ok } ], request: ` + request + ` }`
		store := withOtherCall{
			versions: versions{text: recheckedVault, latest: recheckedVault},
			content:  b.prepare(b.endpoint(versions{text: other, latest: other})),
		}
		live, err := config.Parse("vault.yaml", []byte(recheckedVault))
		require.NoError(t, err)
		e, err := endpoint.New(endpoint.Config{Live: live, Store: store, Lookup: b.lookup()})
		require.NoError(t, err)
		t.Cleanup(e.Close)

		got := e.Attempt(t.Context(), recheckOf(b.prepare(e)))
		require.Equal(t, saga.OutcomeRejected, got.Result.Outcome)
		require.Equal(t, []saga.Mention{{Saga: id, Dest: "vault", Dir: saga.Do, Succeeded: true, OnlyID: onlyID}}, got.Mentions, request)
	}
}
