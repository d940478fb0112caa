package sources_test

import (
	"os"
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
