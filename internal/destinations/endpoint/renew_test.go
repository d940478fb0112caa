package endpoint_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// oneFile is a store with a single version of the destination pay.
type oneFile struct{ versions }

func (f oneFile) Versions(ctx context.Context) ([]*sagastore.Version, error) {
	v, err := f.VersionOf(ctx, "pay", 1)
	return []*sagastore.Version{v}, err
}

func TestRenewUndo_RepeatsRequestWithNewKey(t *testing.T) {
	t.Parallel()
	const refunds = `destination: pay
on: OrderCreated
base_url: https://pay.example.com
request: { url: /payments }
result: [ { succeeded: status == 200 } ]
undo: { method: POST, url: "/refunds/{{ response.id }}/{{ key }}", result: [ { succeeded: status == 200 } ] }
`
	const sealed = `["Undo","","/pay",null,{"encrypted":"sealed"}]`
	const stored = `["POST","https://pay.example.com","/refunds/p1/old-key",null,{}]`
	for name, c := range map[string]struct{ file, content, response, want string }{
		"readable response": {refunds, stored, `{"id":"p1"}`, `"/refunds/p1/new-key"`},
		"masked response":   {refunds, stored, `{"id":"***"}`, `"/refunds/p1/new-key"`},
		"Go handler whose encryption key is elsewhere": {
			"{ destination: pay, on: E, handler: go, redact: { body: [$.pin] } }", sealed, `{}`, sealed,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			do := sagastore.OpenStep{Claimed: sagastore.Claimed{Dest: "pay", Dir: saga.Do, SpecVersion: 1, EventBody: []byte(`{}`)}}
			undo := sagastore.OpenStep{Sent: true, Claimed: sagastore.Claimed{
				Dest: "pay", Dir: saga.Undo, SpecVersion: 1, Key: "old-key", UndoKey: "new-key", Content: []byte(c.content),
			}}
			reviser := endpoint.NewReviser(oneFile{versions{text: c.file}})
			got, err := reviser.RenewUndo(t.Context(), undo, do, sagastore.Exchange{Status: 200, Body: []byte(c.response)})
			require.NoError(t, err)
			require.Contains(t, string(got.Content), c.want)
		})
	}
}

// twoFiles is a store in which text is version 1 of the destination vault, and latest is version 2.
type twoFiles struct{ versions }

func (f twoFiles) Versions(ctx context.Context) ([]*sagastore.Version, error) {
	v, err := versions{text: f.latest}.VersionOf(ctx, "vault", 2)
	return []*sagastore.Version{v}, err
}

// transferResponse is the response to the call of succeededTransfer.
var transferResponse = sagastore.Exchange{Status: http.StatusOK, Body: []byte(`{"id":"t1"}`)}

// succeededTransfer returns a call that took the second route of a file like routedVault.
func (b *fixture) succeededTransfer(file string) sagastore.OpenStep {
	b.t.Helper()
	do := sagastore.OpenStep{Claimed: attempt(saga.Do, nil), Sent: true}
	do.EventBody = []byte(`{"method":"transfer","amount":120.50}`)
	do.UndoKey = "old-key"
	prepared := b.endpoint(versions{text: file, latest: file}).Prepare(b.t.Context(), do.Claimed, nil)
	require.Equal(b.t, 1, prepared.Route, prepared.Reason)
	do.Content = prepared.Content
	do.Route = prepared.Route
	return do
}

// undoOf returns the undo step of do as the store loads it. Without a request, it has no route.
func (b *fixture) undoOf(do sagastore.OpenStep, file string) sagastore.OpenStep {
	b.t.Helper()
	mode, content, err := endpoint.NewReviser(twoFiles{versions{text: file, latest: file}}).RenderUndo(b.t.Context(), do, transferResponse)
	require.NoError(b.t, err)
	undo := sagastore.OpenStep{Claimed: attempt(saga.Undo, content), Sent: mode == saga.UndoPinned}
	undo.Key = do.UndoKey
	undo.UndoKey = "new-key"
	if undo.Sent {
		undo.Route = do.Route
	}
	return undo
}

// sendUndo sends a revised undo, whose version has the given file.
func (b *fixture) sendUndo(revised *sagastore.CorrectedUndo, file string) {
	b.t.Helper()
	b.respondWith(http.StatusOK, "{}")
	undo := attempt(saga.Undo, revised.Content)
	undo.Route = revised.Route
	end := b.endpoint(versions{text: file, latest: file}).Attempt(b.t.Context(), undo)
	require.Equal(b.t, saga.OutcomeSucceeded, end.Result.Outcome, end.Result.Reason)
}

// The undo of the first route would also render, and would refund a card that was never charged.
func TestCorrectUndo_KeepsTheRouteOfItsCall(t *testing.T) {
	t.Parallel()
	unrenderable := strings.Replace(routedVault, "/transfers/{{ response.id }}", "/transfers/{{ response.ref }}", 1)
	misspelled := strings.Replace(routedVault, "/reverse", "/revers", 1)
	withNewRoute := strings.Replace(routedVault, "routes:\n", `routes:
  - when: event.method == "wallet"
    url: /wallets
    result: [ { succeeded: status == 200 } ]
    undo: { method: POST, url: "/wallets/{{ response.id }}/refund", result: [ { succeeded: status == 200 } ] }
`, 1)
	for name, c := range map[string]struct {
		old, corrected string
		hasRequest     bool
		wantRoute      int
	}{
		"no request":                 {unrenderable, routedVault, false, 1},
		"no request, route moved":    {unrenderable, withNewRoute, false, 2},
		"wrong request":              {misspelled, routedVault, true, 1},
		"wrong request, route moved": {misspelled, withNewRoute, true, 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			do := b.succeededTransfer(c.old)
			undo := b.undoOf(do, c.old)
			require.Equal(t, c.hasRequest, undo.Sent)
			reviser := endpoint.NewReviser(twoFiles{versions{text: c.old, latest: c.corrected}})

			got, err := reviser.CorrectUndo(t.Context(), undo, do, transferResponse)

			require.NoError(t, err)
			require.NotNil(t, got)
			b.sendUndo(got, c.corrected)
			require.Equal(t, []string{`POST /transfers/t1/reverse  {"amount":120.50}`}, b.seen)
			require.Equal(t, c.wantRoute, got.Route)
		})
	}
}

func TestRenewUndo_KeepsTheRouteOfItsCall(t *testing.T) {
	t.Parallel()
	file := strings.Replace(routedVault, "/reverse", "/reverse/{{ key }}", 1)
	b := setup(t)
	do := b.succeededTransfer(file)
	reviser := endpoint.NewReviser(twoFiles{versions{text: file, latest: file}})

	got, err := reviser.RenewUndo(t.Context(), b.undoOf(do, file), do, transferResponse)

	require.NoError(t, err)
	b.sendUndo(got, file)
	require.Equal(t, []string{`POST /transfers/t1/reverse/new-key  {"amount":120.50}`}, b.seen)
	require.Equal(t, 1, got.Route)
}
