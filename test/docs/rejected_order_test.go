package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

var fileLink = regexp.MustCompile(`\[([^\]]+)\]\(\.\./([^)]+\.go)\)`)

// A newcomer should be able to trace a compensated order through the code. If that takes more
// files, the code has become harder to read.
func TestWalkthrough_StaysWithinFileLimit(t *testing.T) {
	t.Parallel()
	files := map[string]bool{}
	for _, link := range fileLink.FindAllStringSubmatch(read(t, "docs/rejected-order.md"), -1) {
		require.Equal(t, link[1], link[2], "link text does not match its target")
		_, err := os.Stat(filepath.Join(root, link[2]))
		require.NoError(t, err)
		files[link[2]] = true
	}
	require.NotEmpty(t, files)
	require.LessOrEqual(t, len(files), 27)
}
