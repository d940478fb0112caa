package docs

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
)

var (
	yamlBlock   = regexp.MustCompile("(?s)```yaml\n(.*?)```")
	topLevelKey = regexp.MustCompile(`^(\w+):`)
)

// minimalSource completes the excerpts of source files.
const minimalSource = "aggregate: order\noutbox: { table: shop.outbox }\n"

// splitKeys returns the text of each top-level key of a YAML document.
func splitKeys(document string) map[string]string {
	texts := map[string]string{}
	key := ""
	for line := range strings.Lines(document) {
		if m := topLevelKey.FindStringSubmatch(line); m != nil {
			key = m[1]
		}
		texts[key] += line
	}
	return texts
}

// completeExcerpt adds the top-level keys of base that an excerpt lacks.
func completeExcerpt(excerpt, base string) []byte {
	own := splitKeys(excerpt)
	if own["handler"] != "" {
		return []byte(excerpt) // the keys of an HTTP destination do not apply
	}
	others := splitKeys(base)
	if own["routes"] != "" {
		delete(others, "undo") // each route has its own
	}
	for _, key := range slices.Sorted(maps.Keys(others)) {
		if own[key] == "" {
			excerpt += others[key]
		}
	}
	return []byte(excerpt)
}

// The overview tells readers to add the excerpts to its own example.
func TestReference_ExcerptsAreValid(t *testing.T) {
	t.Parallel()
	destination := yamlBlock.FindStringSubmatch(read(t, "docs/reference/destination-files.md"))[1]
	for _, page := range glob(t, "docs/reference/destination-files.md", "docs/reference/destinations/*.md", "docs/reference/outcomes.md") {
		for _, block := range yamlBlock.FindAllStringSubmatch(read(t, page), -1) {
			excerpt := block[1]
			if strings.HasPrefix(excerpt, "# sources/") || strings.HasPrefix(excerpt, "outcomes:") {
				_, err := sources.Parse(page, completeExcerpt(excerpt, minimalSource))
				assert.NoError(t, err, excerpt)
				continue
			}
			s, err := config.Parse(page, completeExcerpt(excerpt, destination))
			if assert.NoError(t, err, excerpt) {
				assert.Empty(t, s.Warnings, excerpt)
			}
		}
	}
}

func TestReference_AuthenticationExamplesAreValid(t *testing.T) {
	t.Parallel()
	page := read(t, "docs/reference/destination-files.md")
	destination := yamlBlock.FindStringSubmatch(page)[1]
	_, section, _ := strings.Cut(page, "\n### Choose a method\n")
	section, _, _ = strings.Cut(section, "\n#")
	rows := regexp.MustCompile("(?m)\\| `(.+)` \\|$").FindAllStringSubmatch(section, -1)
	require.NotEmpty(t, rows)
	for _, row := range rows {
		_, err := config.Parse("payments.yaml", completeExcerpt("auth: { "+row[1]+" }\n", destination))
		assert.NoError(t, err, row[1])
	}
}

// stateNames returns the names of the values from 1 up to the first that does not parse.
func stateNames[S interface {
	~uint8
	String() string
}](parse func(string) (S, error)) (names []string) {
	for state := S(1); ; state++ {
		if _, err := parse(state.String()); err != nil {
			return names
		}
		names = append(names, state.String())
	}
}

func TestStates_AreListedWithTheirNextStates(t *testing.T) {
	t.Parallel()
	row := regexp.MustCompile("(?m)^\\| [^|]+ \\| `([A-Z_]+)` \\| [^|]+ \\| [^|]+ \\|$")
	var listed []string
	for _, m := range row.FindAllStringSubmatch(read(t, "docs/reference/states.md"), -1) {
		listed = append(listed, m[1])
	}
	reported := []string{saga.PartiallyCompleted, saga.PartiallyCompensated}
	require.ElementsMatch(t, slices.Concat(stateNames(saga.ParseState), reported, stateNames(saga.ParseStepState)), listed)
}
