package console

import (
	"html/template"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFormatHint_KeepsCommandsWhole(t *testing.T) {
	t.Parallel()
	for next, want := range map[string]template.HTML{
		"ebb why 'a # `<b>`'":       "<code>ebb why &#39;a # `&lt;b&gt;`&#39;</code>",
		"ebb status # then <wait>":  "<code>ebb status</code>, then &lt;wait&gt;",
		"run `ebb recover` # <now>": "run <code>ebb recover</code> # &lt;now&gt;",
	} {
		require.Equal(t, want, formatHint(next))
	}
}
