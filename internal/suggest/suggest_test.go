package suggest_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/suggest"
)

func TestCommand_String(t *testing.T) {
	t.Parallel()
	for want, c := range map[string]suggest.Command{
		"ebb why booking/77":                                   suggest.Why("booking/77"),
		`ebb why 'booking/it'\''s 77'`:                         suggest.Why("booking/it's 77"),
		`ebb why $'booking/a\012b'`:                            suggest.Why("booking/a\nb"),
		"ebb saga cancel --reason TEXT -- -77":                 suggest.Cancel("-77"),
		"ebb recover":                                          suggest.Recover(""),
		"ebb dlq retry --topic=-a --reason TEXT":               suggest.RetryDeadLetters("-a"),
		"ebb saga resolve 1 billing undo --skip --reason TEXT": suggest.Resolve("1", "billing", "undo", suggest.Skip),
	} {
		require.Equal(t, want, c.String())
	}
}

func TestCommand_ShellPassesArgumentsUnchanged(t *testing.T) {
	t.Parallel()
	for _, id := range []string{"a b", "it's", `"a"`, "$HOME", "`id`", `a\b`, "a;b #c", "*", "~", "-a", "é", "a\nb", "it's\t\\1", "\xff"} {
		c := suggest.Cancel(id)
		out, err := exec.CommandContext(t.Context(), "bash", "-c", `ebb() { printf '%s\0' "$@"; }; `+c.String()).Output()
		require.NoError(t, err, c)
		require.Equal(t, strings.Join(c.Args(), "\x00")+"\x00", string(out), c)
	}
}

func TestCutComment_IgnoresQuotedText(t *testing.T) {
	t.Parallel()
	for _, cause := range []string{"timeout", "a # b", "it's # b", `a\`, "a # b\n"} {
		want := suggest.RetryAll(suggest.Steps{Error: cause}).String()
		command, comment := suggest.CutComment(want + " # if it's fixed # twice")
		require.Equal(t, want, command)
		require.Equal(t, "if it's fixed # twice", comment)

		command, comment = suggest.CutComment(want)
		require.Equal(t, want, command)
		require.Empty(t, comment)
	}
}

func TestParseLine_InvertsLine(t *testing.T) {
	t.Parallel()
	for _, arg := range []string{"plain", "", "two words", "it's # 'quoted'", "'", "\xff\n\"\\'", "$'x'", "é"} {
		args, ok := suggest.ParseLine(suggest.Line([]string{"why", arg, "--json"}))
		require.True(t, ok, arg)
		require.Equal(t, []string{"why", arg, "--json"}, args)
	}
	for _, text := range []string{"ebb", "restart it", "ebbs and flows", "ebb apply; then wait"} {
		_, ok := suggest.ParseLine(text)
		require.False(t, ok, text)
	}
}
