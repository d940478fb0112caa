package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	codeConstant  = regexp.MustCompile(`\w +(?:inspect\.)?Code = "([^"]+)"`)
	causeConstant = regexp.MustCompile(`\w +Cause = "([^"]+)"`)
	codeRow       = regexp.MustCompile("(?m)^\\| `([a-z]+\\.[a-z-]+)` \\|")
)

// submatches returns the first group of each match in the files that a pattern selects.
func submatches(t *testing.T, re *regexp.Regexp, files string) (found []string) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join("../..", files))
	require.NoError(t, err)
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		for _, m := range re.FindAllStringSubmatch(string(text), -1) {
			found = append(found, m[1])
		}
	}
	require.NotEmpty(t, found, files)
	return found
}

func TestMonitoring_ListsEveryFindingCode(t *testing.T) {
	t.Parallel()
	codes := submatches(t, codeConstant, "internal/ops/health/*.go")
	codes = append(codes, submatches(t, codeConstant, "internal/ops/inspect/finding.go")...)
	for _, cause := range submatches(t, causeConstant, "internal/cdc/*.go") {
		codes = append(codes, "gap."+cause)
	}
	require.ElementsMatch(t, codes, submatches(t, codeRow, "docs/reference/monitoring.md"))
}
