package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/doctest"
	"github.com/ebbline/ebb/test/testkit"
)

// TestDocs_Recipes builds the project of each recipe, and runs the page's commands in it.
// [doctest.Recipe] describes the format.
func TestDocs_Recipes(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob("../../docs/recipes/*.md")
	require.NoError(t, err)
	require.NotEmpty(t, pages)
	for _, page := range pages {
		t.Run(filepath.Base(page), func(t *testing.T) {
			t.Parallel()
			followRecipe(t, page)
		})
	}
}

func followRecipe(t *testing.T, page string) {
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	recipe, err := doctest.ParseRecipe(string(text))
	require.NoError(t, err)
	if !recipe.HasProject() {
		require.Empty(t, recipe.Commands, "the page has no files for its commands")
		return
	}
	if recipe.HasFlow() {
		runsFlows := func(c doctest.Command) bool { return strings.Contains(c.Script, "ebb test") }
		require.True(t, slices.ContainsFunc(recipe.Commands, runsFlows), "the page must run its flow")
	}

	sh := newReader(t)
	sh.Env = append(sh.Env, "EBB_SCRATCH_POSTGRES="+testkit.DB(t)) // saves starting a server for each page
	require.NoError(t, recipe.WriteProject(sh.Dir, "../../examples/checkout"))
	require.NotContains(t, sh.Output("ebb check 2>&1"), "retry.max_elapsed")
	for _, command := range recipe.Commands {
		output := sh.Output(command.Script)
		for _, quote := range command.MissingQuotes(output) {
			t.Errorf("the page quotes:\n%s\n\nbut %s prints:\n%s", quote, strings.TrimSpace(command.Script), output)
		}
	}
}
