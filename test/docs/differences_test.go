package docs

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const differences = "test/differences.md"

// rows returns the cells of the table between the named marker comments, excluding the header.
func rows(t *testing.T, text, name string) (out [][]string) {
	t.Helper()
	_, table, found := strings.Cut(text, "<!-- "+name+" -->\n")
	require.True(t, found, name)
	table, _, found = strings.Cut(table, "<!-- end of "+name+" -->")
	require.True(t, found, name)
	for i, line := range strings.Split(strings.TrimSpace(table), "\n") {
		if i < 2 {
			continue
		}
		cells := strings.Split(strings.Trim(line, "|"), "|")
		for i, c := range cells {
			cells[i] = strings.TrimSpace(c)
		}
		out = append(out, cells)
	}
	return out
}

var namedTest = regexp.MustCompile("`([a-z0-9/]+)\\.(Test[A-Za-z0-9_]+)`")

// dirHasTest reports whether the directory contains the named test function.
func dirHasTest(t *testing.T, dir, name string) bool {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root, dir, "*_test.go"))
	require.NoError(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		if strings.Contains(string(text), "\nfunc "+name+"(t *testing.T) {") {
			return true
		}
	}
	return false
}

// TestDifferences_ReferencedTestsExist checks that every row of both tables names tests that exist
// in the stated directory.
func TestDifferences_ReferencedTestsExist(t *testing.T) {
	t.Parallel()
	text := read(t, differences)
	floor := rows(t, text, "floor")
	require.GreaterOrEqual(t, len(floor), 29, "a capability is missing")
	lines := append(floor, rows(t, text, "weaknesses")...)
	var missing []string
	for _, cells := range lines {
		named := namedTest.FindAllStringSubmatch(cells[len(cells)-1], -1)
		require.NotEmpty(t, named, "%s: no test is named", cells[0])
		require.Equal(t, strings.Count(cells[len(cells)-1], "`"), 2*len(named), "%s: expected `directory.TestName`", cells[0])
		for _, n := range named {
			if !dirHasTest(t, n[1], n[2]) {
				missing = append(missing, n[0]+" of "+cells[0])
			}
		}
	}
	require.Empty(t, missing, "%s names tests that do not exist", differences)
}

// TestDifferences_ListEveryWeakness checks that W-01 to W-39 each appear once, in order.
func TestDifferences_ListEveryWeakness(t *testing.T) {
	t.Parallel()
	var got, want []string
	for _, cells := range rows(t, read(t, differences), "weaknesses") {
		require.Len(t, cells, 4, cells[0])
		got = append(got, cells[0])
	}
	for n := 1; n <= 39; n++ {
		want = append(want, fmt.Sprintf("W-%02d", n))
	}
	require.Equal(t, want, got)
}
