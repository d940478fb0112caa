package config_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers/config"
)

func TestParse_CallMayOnlyBePending(t *testing.T) {
	t.Parallel()
	const file = `destination: pay
on: OrderCreated
base_url: https://pay.example.com
idempotent: true
request: { url: /payments }
result: [ { pending: response.received } ]
undo: none
`
	_, err := config.Parse("pay.yaml", []byte(file+"callback: { id: response.id, result: [ { succeeded: response.paid } ] }"))
	require.NoError(t, err)
	for more, want := range map[string]string{
		"": "nothing reports the result later",
		"callback: { id: key, result: [ { succeeded: response.paid } ] }":                          "add callback.payload_id",
		"callback: { id: key, payload_id: accepted.id, result: [ { succeeded: response.paid } ] }": "does not read the payload",
		"callback: { payload_id: response.id, result: [ { succeeded: response.paid } ] }":          "has no ID to be compared with",
		"poll: { url: /payments }": "poll.result is required",
		"callback: { id: response.id, result: [ { pending: response.open } ] }": "callback.result has no succeeded rule",
	} {
		_, err := config.Parse("pay.yaml", []byte(file+more))
		require.ErrorContains(t, err, want)
	}
}
