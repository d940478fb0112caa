package config_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/saga"
)

// twoRoutes returns an idempotent destination whose two routes have the given undos.
func twoRoutes(first, second string) []byte {
	return []byte(`destination: stock
on: OrderCreated
base_url: http://localhost
idempotent: { window: 24h }
result: [ { succeeded: status == 200 } ]
routes:
  - { when: event.express, url: /express, undo: ` + first + ` }
  - { url: /standard, undo: ` + second + ` }
`)
}

func undoWith(keys string) string {
	return "{ method: DELETE, url: /holds, result: [ { succeeded: status == 204 } ]" + keys + " }"
}

func TestUndo_Idempotent(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		file []byte
		want saga.KeyPolicy
	}{
		"inherited": {twoRoutes(undoWith(""), undoWith("")), saga.KeyPolicy{Idempotency: saga.Idempotent, Window: 24 * time.Hour}},
		"no window": {twoRoutes(undoWith(", idempotent: true"), "none"), saga.KeyPolicy{Idempotency: saga.Idempotent}},
		"forever": {
			twoRoutes(undoWith(", idempotent: { window: forever, across_credentials: true }"), "none"),
			saga.KeyPolicy{Idempotency: saga.Idempotent, Window: saga.Forever, AcrossCredentials: true},
		},
		"turned off": {twoRoutes(undoWith(", idempotent: false"), undoWith(", idempotent: false")), saga.KeyPolicy{}},
		"Go handler": {
			[]byte("destination: stock\non: OrderCreated\nhandler: go\nundo: { idempotent: { same_response: true } }\n"),
			saga.KeyPolicy{Idempotency: saga.SameResponse},
		},
	} {
		s, err := config.Parse("stock.yaml", c.file)
		require.NoError(t, err, name)
		require.Equal(t, c.want, s.Rules.KeyPolicy(saga.Undo), name)
		require.False(t, s.Rules.UndoNone, name)
	}

	_, err := config.Parse("stock.yaml", twoRoutes(undoWith(", idempotent: true"), undoWith("")))
	require.ErrorContains(t, err, "routes have inconsistent undo.idempotent settings")
}

func TestUndo_NoneInEveryRoute(t *testing.T) {
	t.Parallel()
	s, err := config.Parse("stock.yaml", twoRoutes("none", "none"))
	require.NoError(t, err)
	require.True(t, s.Rules.UndoNone)
}
