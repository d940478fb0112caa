package docs

import (
	"path"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// maxWords limits the documentation that users read.
const maxWords = 26_000

// TestPages_FitWordLimit counts words as `wc -w` does, in README.md and all pages under docs except
// the generated command reference and the decision records.
func TestPages_FitWordLimit(t *testing.T) {
	t.Parallel()
	words := len(strings.Fields(read(t, "README.md")))
	for _, name := range repositoryFiles(t) {
		isPage := strings.HasPrefix(name, "docs/") && path.Ext(name) == ".md"
		isExempt := name == "docs/reference/cli.md" || strings.HasPrefix(name, "docs/decisions/")
		if isPage && !isExempt {
			words += len(strings.Fields(read(t, name)))
		}
	}
	require.LessOrEqual(t, words, maxWords, "the documentation is too long: shorten a page to make room")
}
