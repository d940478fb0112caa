package doctest

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMatches(t *testing.T) {
	t.Parallel()
	const got = "ID   STATE      AGE\nA-1  COMPLETED  1m3s\n\nA-2  RUNNING    40ms\n"
	for want, match := range map[string]bool{
		"ID STATE AGE\nA-1 COMPLETED 2s\nA-2 RUNNING 1s\n": true,
		"…\nA-1 COMPLETED …\n…\n":                          true,
		"…\nA-2 COMPLETED …\n":                             false,
		"ID STATE AGE\nA-1 COMPLETED 2s\n":                 false,
		"A-1 COMPLETED 2s\n…\n":                            false,
		"ID … RUNNING 1s\n":                                false,
	} {
		require.Equal(t, match, matches(want, got), want)
	}
}

func TestStep_ShowsExcerpt(t *testing.T) {
	t.Parallel()
	const got = "If a: Undone\n  undo label\n  undo stock\n\nIf b: Completed\n  refund\n"
	for excerpt, match := range map[string]bool{
		"If a: Undone\n  undo label\n  undo stock\n":  true,
		"If b: …\n  refund\n\nIf a: Undone\n  …\n":    true,
		"If b: …\n  refund\n\nIf a: Completed\n  …\n": false,
		"If b: Completed\n":                           false,
		"If a: Undone\n  …\n  refund\n":               false,
	} {
		steps := parse("```sh\nebb test\n```\n```text excerpt\n" + excerpt + "```\n")
		require.Equal(t, match, steps[0].shows(got), excerpt)
	}
}

func TestParse(t *testing.T) {
	t.Parallel()
	page := "```yaml\n# a.yaml\n```\n```sh eventually\nls\n```\nIt prints:\n```text\na.yaml\n```\n" +
		"```text\na diagram\n```\n<!-- interrupt: ebb up -->\n"
	require.Equal(t, []step{
		{line: 1, file: "a.yaml", text: "# a.yaml\n"},
		{line: 4, mode: "eventually", text: "ls\n", output: "a.yaml\n"},
		{line: 14, interrupt: "ebb up"},
	}, parse(page))
}
