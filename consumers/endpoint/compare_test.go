package endpoint_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/endpoint"
	"github.com/ebbline/ebb/saga/sagastore"
)

const baseSpec = `destination: billing
on: OrderCreated
base_url: http://billing.example
idempotent: true
request: { method: POST, url: /charges, body: { amount: "{event:$.totalAmount}" } }
undo: none
`

func TestDifference(t *testing.T) {
	t.Parallel()
	parse := func(text string) *config.Spec {
		s, err := config.Parse("billing.yaml", []byte(text))
		require.NoError(t, err, text)
		return s
	}
	was := parse(baseSpec)
	c := sagastore.Claimed{Saga: id, Dest: "billing", EventType: "OrderCreated", EventBody: []byte(`{"totalAmount":9.90,"currency":"USD"}`)}
	responses := map[string]sagastore.Response{"billing": {Status: 200, Body: []byte(`{"status":"new"}`)}}
	for change, want := range map[string]string{
		"":                       "",
		"POST → PUT":             "different method",
		"/charges → /payments":   "different address",
		"totalAmount → currency": "different body",
		"undo: none → success_when: { path: $.status, op: eq, value: " +
			"ok }\nundo: none": "status 200 is classified as REJECTED instead of SUCCEEDED",
		"request: → when: { path: $.currency, op: eq, value: EUR }\nrequest:": "no call: when is false",
	} {
		from, to, _ := strings.Cut(change, " → ")
		require.Contains(t, endpoint.Difference(was, parse(strings.Replace(baseSpec, from, to, 1)), c, responses), want, change)
	}
}
