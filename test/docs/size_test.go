package docs

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func countWords(t *testing.T, pages ...string) (words int) {
	t.Helper()
	for _, page := range pages {
		words += len(strings.Fields(read(t, page)))
	}
	return words
}

func TestManual_StaysShort(t *testing.T) {
	t.Parallel()
	pages := manualPages(t)
	assert.LessOrEqual(t, len(pages), 30, "pages in docs")
	assert.LessOrEqual(t, countWords(t, pages...), 80_000, "words in docs")
}

func TestManual_PathToProductionStaysShort(t *testing.T) {
	t.Parallel()
	for _, firstOrder := range []string{"docs/tutorial.md", "docs/guides/go-consumer.md"} {
		words := countWords(t, "README.md", "docs/README.md", "docs/concepts.md", firstOrder, "docs/guides/one-process.md")
		assert.LessOrEqual(t, words, 9000, "words on the path through %s", firstOrder)
	}
}
