package suggest_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording/suggest"
	"github.com/ebbline/ebb/internal/wording/suggest/suggesttest"
)

func TestFix_Lines(t *testing.T) {
	t.Parallel()
	afterSQL := suggest.Recover("shop").WithNote("as the owner")
	afterSQL.SQL = "SELECT 1;\nSELECT 2;"
	choice := suggest.Ask("Is it gone?",
		suggest.Prune().If("it is").WithNote("then run `ebb status`"),
		suggest.Answer{If: "it is not", Note: "run `ebb check`; then run `ebb apply`"})
	for want, f := range map[string]suggest.Fix{
		"":                                  {},
		"next: wait; it ends soon":          {Note: "wait; it ends soon"},
		"next: ebb why 'a; b'\nnote: first": suggest.Why("a; b").WithNote("first"),

		"next: SELECT 1;\nthen: SELECT 2;\nthen: ebb recover --source shop\nnote: as the owner": afterSQL,

		"next: run `ebb up`;\n      or run `docker compose up`": {Note: "run `ebb up`; or run `docker compose up`"},
		"next: run `ebb up` or\n      `ebb apply` now":          {Note: "run `ebb up` or `ebb apply` now"},
		"next: run `SELECT 1; SELECT 2`; see `ignore`":          {Note: "run `SELECT 1; SELECT 2`; see `ignore`"},

		`ask:  Is it gone?
      if it is: ebb apply --prune
        then run ` + "`ebb status`" + `
      if it is not: run ` + "`ebb check`" + `;
        then run ` + "`ebb apply`": {Choice: choice},
	} {
		require.Equal(t, want, strings.Join(f.Lines(), "\n"))
	}
}

func TestFix_LinesWrapANoteButNotItsCommands(t *testing.T) {
	t.Parallel()
	command := suggest.Why(strings.Repeat("long id ", 20)).Code()
	note := strings.Repeat("read this ", 30) + "and run " + command + ", or " + command + "; that is all"
	text := strings.Join(suggest.Fix{Note: note}.Lines(), "\n")
	require.NoError(t, suggesttest.CheckLayout(text))
	require.Equal(t, 2, strings.Count(text, command))
	require.Equal(t, "next: "+note, strings.Join(strings.Fields(text), " "))
}

func TestBreakAnswers(t *testing.T) {
	t.Parallel()
	const problem = "A loss. If it recurs, tell us. "
	require.Equal(t, problem, suggest.BreakAnswers(problem))

	choice := suggest.Ask("Is it reconciled?", suggest.Answer{If: "not", Note: "do that"}, suggest.AcceptLoss("").If("it is"))
	require.Equal(t, problem+"Is it reconciled?\n  If not, do that.\n  If it is, run `ebb recover --accept-loss`",
		suggest.BreakAnswers(problem+choice.String()))
}

func TestCheckLayout_RejectsCrowdedLines(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"next: ebb why 7 # after fixing the cause",
		"  next: run `ebb up` or `docker compose up`",
		"next: SELECT 1; then run: ebb recover",
		"next: " + strings.Repeat("and so on ", 20),
		"ask:  Is it?\n      if it is: ebb apply, then `ebb status`",
		"ebb: a loss. Is it reconciled? If it is, run `ebb recover`",
	} {
		require.Error(t, suggesttest.CheckLayout(line), line)
	}
}
