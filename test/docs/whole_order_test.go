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

func TestWholeOrder_QuotesTheExample(t *testing.T) {
	t.Parallel()
	const example = "examples/travel"
	var code strings.Builder
	for _, name := range glob(t, example+"/*.go") {
		code.WriteString(read(t, name))
	}
	blocks := quotedCode.FindAllStringSubmatch(read(t, "docs/guides/whole-order.md"), -1)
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

func TestGoConsumer_QuotesTheCourierExample(t *testing.T) {
	t.Parallel()
	const example = "examples/courier/handler.go"
	_, section, _ := strings.Cut(read(t, "docs/guides/go-consumer.md"), "\n## Call an API\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := quotedCode.FindAllStringSubmatch(section, -1)
	require.NotEmpty(t, blocks)
	for _, block := range blocks {
		requireContains(t, example, read(t, example), block[2])
	}
}
