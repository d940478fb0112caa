package console

import (
	"html/template"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording/suggest"
)

func TestFormatFix_KeepsCommandsWhole(t *testing.T) {
	t.Parallel()
	for want, fix := range map[template.HTML]suggest.Fix{
		"<code>ebb why &#39;a # `&lt;b&gt;`&#39;</code>": suggest.Run(suggest.Why("a # `<b>`")),
		"<code>ebb why 7</code>, then &lt;wait&gt;":      suggest.Why("7").WithNote("then <wait>"),
		"run <code>ebb recover</code> # &lt;now&gt;":     {Note: "run `ebb recover` # <now>"},
		"": {},
	} {
		require.Equal(t, want, formatFix(fix))
	}
}

func TestFormatFix_GivesEachAnswerALine(t *testing.T) {
	t.Parallel()
	choice := suggest.Ask("Is it gone?", suggest.Prune().If("it is"), suggest.Answer{If: "it is not", Note: "<wait>"})
	const want = "<code>ebb why 7</code>. Is it gone?<br> If it is, run <code>ebb apply --prune</code>.<br> If it is not, &lt;wait&gt;."
	require.Equal(t, template.HTML(want), formatFix(suggest.Why("7").WithChoice(choice)))
}
