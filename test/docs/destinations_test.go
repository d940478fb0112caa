package docs

import (
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
)

// destinationFile matches a destination file in a code block or a here-document.
var destinationFile = regexp.MustCompile("(?ms)^(destination:.*?)^(?:```|EOF)")

// glob returns the names of the files that match each pattern, relative to root.
func glob(t *testing.T, patterns ...string) (names []string) {
	t.Helper()
	for _, pattern := range patterns {
		paths, err := filepath.Glob(filepath.Join(root, pattern))
		require.NoError(t, err)
		require.NotEmpty(t, paths, pattern)
		for _, path := range paths {
			name, err := filepath.Rel(root, path)
			require.NoError(t, err)
			names = append(names, name)
		}
	}
	return names
}

func TestShippedFiles_HaveNoWarnings(t *testing.T) {
	t.Parallel()
	shipped := glob(t, "consumers/*.yaml", "internal/destinations/catalog/*.yaml", "examples/*/consumers/*.yaml", "examples/*/ledger.yaml")
	for _, name := range shipped {
		if config.IsTestFile(name) {
			continue
		}
		s, err := config.Parse(name, []byte(read(t, name)))
		require.NoError(t, err)
		require.Empty(t, s.Warnings)
	}
}

func TestPages_DestinationFilesHaveNoWarnings(t *testing.T) {
	t.Parallel()
	checked := 0
	for _, page := range glob(t, "README.md", "docs/*.md", "docs/*/*.md") {
		for _, block := range destinationFile.FindAllStringSubmatch(read(t, page), -1) {
			s, err := config.Parse(page, []byte(block[1]))
			require.NoError(t, err)
			require.Empty(t, s.Warnings)
			checked++
		}
	}
	require.NotZero(t, checked)
}
