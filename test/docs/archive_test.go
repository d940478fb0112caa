package docs

import (
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// archivedPaths returns the files and directories that keep their paths in the release archive.
func archivedPaths(t *testing.T) (paths []string) {
	t.Helper()
	var release struct {
		Archives []struct{ Files []any }
	}
	require.NoError(t, yaml.Unmarshal([]byte(read(t, ".goreleaser.yaml")), &release))
	require.Len(t, release.Archives, 1)
	for _, file := range release.Archives[0].Files {
		if name, keepsPath := file.(string); keepsPath {
			paths = append(paths, name)
		}
	}
	return paths
}

func TestArchive_HasNoDeadLinks(t *testing.T) {
	t.Parallel()
	archived := archivedPaths(t)
	isArchived := func(name string) bool {
		return slices.ContainsFunc(archived, func(p string) bool { return name == p || strings.HasPrefix(name, p+"/") })
	}
	require.True(t, isArchived("docs/README.md"))
	for _, page := range repositoryFiles(t) {
		if path.Ext(page) != ".md" || !isArchived(page) {
			continue
		}
		for _, target := range relativeLinks(t, page) {
			name, _, _ := strings.Cut(target, "#")
			assert.True(t, isArchived(name), "%s links to %s, which the release archive lacks", page, name)
		}
	}
	assert.Empty(t, relativeLinks(t, "deploy/release/README.md"), "the archive has this page in another directory")
}
