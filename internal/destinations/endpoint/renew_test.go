package endpoint_test

import (
	"context"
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
