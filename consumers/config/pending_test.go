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
		"":                         "nothing reports the result later",
		"poll: { url: /payments }": "poll.result is required",
		"callback: { id: response.id, result: [ { pending: response.open } ] }": "callback.result has no succeeded rule",
	} {
		_, err := config.Parse("pay.yaml", []byte(file+more))
		require.ErrorContains(t, err, want)
	}
}
