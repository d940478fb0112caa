package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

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

// TestFailures_ReferencedTestsExist checks that every row of test/failures.md names tests that exist
// in the stated directory.
func TestFailures_ReferencedTestsExist(t *testing.T) {
	t.Parallel()
	rows := regexp.MustCompile(`(?m)^\| (.+) \| .+ \| (.+) \|$`).FindAllStringSubmatch(read(t, "test/failures.md"), -1)
	require.NotEmpty(t, rows)
	for _, row := range rows {
		failure := row[1]
		tests := row[2]
		if failure == "Failure" { // a table's header
			continue
		}
		named := namedTest.FindAllStringSubmatch(tests, -1)
		require.NotEmpty(t, named, "%s: no test is named", failure)
		require.Equal(t, strings.Count(tests, "`"), 2*len(named), "%s: expected `directory.TestName`", failure)
		for _, n := range named {
			assert.True(t, dirHasTest(t, n[1], n[2]), "test/failures.md names %s, which does not exist", n[0])
		}
	}
}
