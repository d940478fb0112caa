package config_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
)

func TestParse_ListsWhatAnOwedCallLeavesUnread(t *testing.T) {
	t.Parallel()
	const head = `destination: payback
on: item.returned
on_rejected: park
base_url: https://pay.example.com
idempotent: true
result: [ { succeeded: status == 200 } ]
`
	const toCard = `"/payments/{{ from.charge.id }}/refunds"`
	for name, c := range map[string]struct {
		rest string
		want []string
	}{
		"it reads the charge":      {"after: charge\nrequest: { url: " + toCard + " }\nundo: none", nil},
		"it only runs after it":    {"after: charge\nrequest: { url: /credits }\nundo: none", []string{"charge"}},
		"only its condition reads": {"when: has(from.charge)\nrequest: { url: /credits }\nundo: none", []string{"charge"}},
		"it has an undo": {
			"after: charge\nrequest: { url: /credits }\nundo: { method: POST, url: /debits, result: [ { succeeded: status == 200 } ] }", nil,
		},
		"one route does not read it": {
			"after: charge\nroutes:\n- { when: event.toCard, url: " + toCard + ", undo: none }\n- { url: /credits, undo: none }",
			[]string{"charge"},
		},
	} {
		spec, err := config.Parse("payback.yaml", []byte(head+c.rest))
		require.NoError(t, err, name)
		require.Equal(t, c.want, spec.Rules.AfterUnread, name)
	}
}
