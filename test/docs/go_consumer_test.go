package docs

import (
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// quotedCode matches a block of code. Its groups are the name of the file, if the block is a whole one, and the code.
var quotedCode = regexp.MustCompile("(?s)```(?:go|yaml|sql)\n" + `(?:(?://|#|--) ([\w/]+\.\w+)\n)?(.*?)` + "```")

func TestGoConsumer_QuotesTheExample(t *testing.T) {
	t.Parallel()
	const example = "examples/travel"
	var code strings.Builder
	for _, name := range glob(t, example+"/*.go") {
		code.WriteString(read(t, name))
	}
	code.WriteString(read(t, example+"/sources/dev.sql"))
	blocks := quotedCode.FindAllStringSubmatch(read(t, "docs/guides/go-consumer.md"), -1)
	require.NotEmpty(t, blocks)
	for _, block := range blocks {
		name := block[1]
		if name == "" {
			requireContains(t, example, code.String(), block[2])
			continue
		}
		require.Equal(t, read(t, path.Join(example, name)), block[2], name)
	}
}
