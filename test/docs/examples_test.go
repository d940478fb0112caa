package docs

import (
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
)

// variantPhrase is in the README of each example that started as a copy of the checkout's sources and consumers.
const variantPhrase = "variant of the [checkout]"

// fileRow matches a row of a table that starts with a source or destination file.
var fileRow = regexp.MustCompile("(?m)^\\| [\\[`]((?:sources|consumers)/[\\w.-]+)")

// projectFiles returns the text of each file in an example's sources and consumers, by its path in the example.
func projectFiles(t *testing.T, example string) map[string]string {
	t.Helper()
	files := map[string]string{}
	for _, name := range glob(t, example+"/sources/*", example+"/consumers/*") {
		files[strings.TrimPrefix(name, example+"/")] = read(t, name)
	}
	return files
}

// A variant has real copies, so that it works when it is copied alone. A fix to the checkout must reach them all.
func TestExamples_VariantsDifferOnlyInTheFilesThatTheyName(t *testing.T) {
	t.Parallel()
	checkout := projectFiles(t, "examples/checkout")
	variants := 0
	for _, page := range glob(t, "examples/*/README.md") {
		readme := read(t, page)
		if !strings.Contains(strings.Join(strings.Fields(readme), " "), variantPhrase) {
			continue
		}
		variants++
		var named []string
		for _, row := range fileRow.FindAllStringSubmatch(readme, -1) {
			named = append(named, row[1])
		}
		differing := differingFiles(checkout, projectFiles(t, path.Dir(page)))
		assert.ElementsMatch(t, named, differing, "%s must name each file that differs from the checkout's; copy the others again", page)
	}
	require.NotZero(t, variants)
}

// differingFiles returns the names of the files that a variant has changed, added or removed. It omits the tests of
// added destinations.
func differingFiles(original, variant map[string]string) []string {
	var names []string
	for name, text := range original {
		if variant[name] != text {
			names = append(names, name)
		}
	}
	for name := range variant {
		if _, isCopy := original[name]; !isCopy && !config.IsTestFile(name) {
			names = append(names, name)
		}
	}
	return names
}

// TestExamples_Flows in test/e2e runs the flows.
func TestExamples_DestinationsHaveFlows(t *testing.T) {
	t.Parallel()
	for _, destinations := range glob(t, "examples/*/consumers", "examples/*/ledger.yaml") {
		assert.DirExists(t, filepath.Join(root, path.Dir(destinations), "flows"))
	}
}

func TestExamples_IndexListsAll(t *testing.T) {
	t.Parallel()
	index := read(t, "examples/README.md")
	var examples []string
	for _, name := range repositoryFiles(t) {
		if elements := strings.Split(name, "/"); elements[0] == "examples" && len(elements) > 2 {
			examples = append(examples, elements[1])
		}
	}
	require.NotEmpty(t, examples)
	for _, example := range slices.Compact(examples) {
		requireContains(t, "examples/README.md", index, "]("+example+"/")
	}
}
