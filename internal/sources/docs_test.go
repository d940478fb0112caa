package sources_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/sources"
)

func TestParse_ReferenceExamples(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/reference/source-files.md")
	require.NoError(t, err)
	examples := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllSubmatch(page, -1)
	require.NotEmpty(t, examples)
	for _, example := range examples {
		_, err := sources.Parse("example.yaml", example[1])
		require.NoError(t, err, string(example[1]))
	}
}

func TestParse_OutboxLibraryExamples(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("../../examples/outbox-libraries/*.yaml")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		_, err = sources.Parse(file, text)
		require.NoError(t, err)
	}
}
