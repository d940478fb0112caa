package suggest_test

import (
	"encoding/json"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording/suggest"
)

func TestCommand_String(t *testing.T) {
	t.Parallel()
	for want, c := range map[string]suggest.Command{
		"ebb why booking/77":                         suggest.Why("booking/77"),
		`ebb why 'booking/it'\''s 77'`:               suggest.Why("booking/it's 77"),
		`ebb why $'booking/a\012b'`:                  suggest.Why("booking/a\nb"),
		"ebb saga cancel --reason TEXT -- -77":       suggest.Cancel("-77"),
		"ebb recover":                                suggest.Recover(""),
		"ebb dlq retry --topic=-a --reason TEXT":     suggest.RetryDeadLetters("-a"),
		"ebb saga skip 1 billing undo --reason TEXT": suggest.Resolve("1", "billing", "undo", suggest.Skip),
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

func TestWithCompose_AppliesNoFiles(t *testing.T) {
	t.Parallel()
	require.Contains(t, suggest.WithCompose("consumer --destination billing"), "`docker compose up --detach --no-deps consumers`")
	require.Contains(t, suggest.WithCompose("relay --connect URL"), "`docker compose up --detach --no-deps relay`")
	require.Empty(t, suggest.WithCompose("apply --watch"), "a project's service of that name is a job")
}

func TestFix_String(t *testing.T) {
	t.Parallel()
	why := suggest.Why("a # b")
	for want, f := range map[string]suggest.Fix{
		"":                                    {},
		"restart it":                          {Note: "restart it"},
		"ebb why 'a # b'":                     suggest.Run(why).AddNote(""),
		"ebb why 'a # b' # first":             suggest.Run(why).AddNote("first"),
		"ebb why 'a # b' # first; second":     why.WithNote("first").AddNote("second"),
		"SELECT 1; SELECT 2; -- as the owner": {SQL: "SELECT 1;\nSELECT 2;", Note: "as the owner"},
	} {
		require.Equal(t, want, f.String())
	}
}

func TestInline_IsOneLineInJSON(t *testing.T) {
	t.Parallel()
	type view struct {
		Next suggest.Inline `json:"next,omitzero"`
	}
	for want, f := range map[string]suggest.Fix{`{}`: {}, `{"next":"ebb why 7 # now"}`: suggest.Why("7").WithNote("now")} {
		encoded, err := json.Marshal(view{suggest.Inline{Fix: f}})
		require.NoError(t, err)
		require.JSONEq(t, want, string(encoded))

		var decoded view
		require.NoError(t, json.Unmarshal(encoded, &decoded))
		require.Equal(t, f.String(), decoded.Next.String())
	}
}

func TestFix_KeepsAnswersOffTheFirstLine(t *testing.T) {
	t.Parallel()
	retry := suggest.Retry("7", "pay", "")
	choice := suggest.Ask("Can it succeed?", retry.If("it can"), suggest.Compensate("7").If("it cannot"))
	require.Equal(t, []string{
		"next: ebb saga retry 7 --destination pay --reason TEXT",
		"ask:  Can it succeed?",
		"      if it can: run the command above",
		"      if it cannot: ebb saga undo 7 --reason TEXT",
	}, retry.WithChoice(choice).Lines())
	require.Equal(t, "ebb saga undo 7 --dry-run", suggest.Compensate("7").WithChoice(choice).Command())
	require.Equal(t, "ebb saga retry 7 --destination pay --dry-run", suggest.Run(retry).Command(), "it has no alternative")
}
