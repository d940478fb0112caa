package recovery

import (
	"crypto/rand"
	"encoding/base64"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/schemas"
)

// These requests fit neither in a step event nor, even compressed, in one journal entry.
func TestRecovery_RestoresLargeRequests(t *testing.T) {
	t.Parallel()
	random := make([]byte, 450_000)
	_, _ = rand.Read(random)
	large := base64.StdEncoding.EncodeToString(random)
	for name, c := range map[string]struct {
		writesJSON               bool
		callPadding, undoPadding string
		lost, afterward          string
		want                     []string
	}{
		"an undo is sent as it was stored": {
			undoPadding: large, lost: "create call", afterward: "cancel",
			want: []string{"billing: charge v1", "billing: refund #0…"},
		},
		"an undo is sent as it was stored, with JSON events": {
			writesJSON: true, undoPadding: large, lost: "create call", afterward: "cancel",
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
			b.writesJSON = c.writesJSON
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

// Base64 makes an undo request a third larger, so JSON decides where a checkpoint takes over from the step event.
func TestRecovery_RestoresUndoOfAnySizeFromJSON(t *testing.T) {
	t.Parallel()
	const undoLimit = 232 << 10 // of a step event
	for _, size := range []int{undoLimit, undoLimit + 1, 368 << 10} {
		t.Run(strconv.Itoa(size), func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			b.writesJSON = true
			b.codec = schemas.NewCodec(nil)
			b.callPadding = strings.Repeat("c", 63<<10)
			b.undoPadding = strings.Repeat("u", size-len("refund #0"))
			b.run("billing")
			backup := b.snapshot()
			b.run("create call")
			require.Empty(t, b.recover(b.restore(backup, b.snapshot())).Losses)
			b.run("cancel")
			b.drain()

			require.Len(t, b.ledger, 2)
			require.True(t, strings.HasPrefix(b.ledger[1], "billing: refund #0"+b.undoPadding+","), "the undo is not the stored one")
		})
	}
}
