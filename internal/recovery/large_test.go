package recovery

import (
	"crypto/rand"
	"encoding/base64"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// These requests fit neither in a step event nor, even compressed, in one journal entry.
func TestRecovery_RestoresLargeRequests(t *testing.T) {
	t.Parallel()
	random := make([]byte, 450_000)
	_, _ = rand.Read(random)
	large := base64.StdEncoding.EncodeToString(random)
	for name, c := range map[string]struct {
		callPadding, undoPadding string
		lost, afterward          string
		want                     []string
	}{
		"an undo is sent as it was stored": {
			undoPadding: large, lost: "create call", afterward: "cancel",
			want: []string{"billing: charge v1", "billing: refund #0…"},
		},
		"a redo has a new key": {
			callPadding: large, lost: "create call", afterward: "billing redo",
			want: []string{"billing: charge v1…", "billing: refund #0", "billing: charge v2…"},
		},
		"a replayed call is undone": {
			callPadding: large, lost: "create call crm replay call", afterward: "cancel",
			want: []string{"billing: charge v1…", "crm: charge v1…", "crm: refund #1", "billing: refund #0"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			b.callPadding = c.callPadding
			b.undoPadding = c.undoPadding
			b.run("billing")
			backup := b.snapshot()
			b.run(c.lost)
			require.Empty(t, b.recover(b.restore(backup, b.snapshot())).Losses)
			b.run(c.afterward)
			b.drain()

			var effects []string
			for _, line := range b.ledger {
				effect, _, _ := strings.Cut(strings.ReplaceAll(line, large, "…"), ", route")
				effects = append(effects, effect)
			}
			require.Equal(t, c.want, effects)
		})
	}
}
