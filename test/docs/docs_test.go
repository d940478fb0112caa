// Package docs checks that the documentation is accurate.
package docs

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/schemas"
)

const root = "../.."

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	require.NoError(t, err)
	return string(text)
}

// requireContains requires text to contain part, without printing all of text on failure.
func requireContains(t *testing.T, name, text, part string) {
	t.Helper()
	require.True(t, strings.Contains(text, part), "%s does not contain %q", name, part)
}

var makeTarget = regexp.MustCompile("(?m)(?:^|`)make ([a-z0-9-]+)")

func TestReadme_MakeTargetsExist(t *testing.T) {
	t.Parallel()
	makefile := read(t, "Makefile")
	targets := makeTarget.FindAllStringSubmatch(read(t, "README.md"), -1)
	require.NotEmpty(t, targets)
	for _, m := range targets {
		requireContains(t, "Makefile", makefile, "\n"+m[1]+":")
	}
}

var testName = regexp.MustCompile(`\bTest[A-Z][A-Za-z0-9_]*`)

// TestGuarantees_ReferencedTestsExist checks that docs/guarantees.md does not cite renamed or
// removed tests.
func TestGuarantees_ReferencedTestsExist(t *testing.T) {
	t.Parallel()
	defined := definedTests(t)
	for _, name := range testName.FindAllString(read(t, "docs/guarantees.md"), -1) {
		require.Contains(t, defined, name, "docs/guarantees.md names a test that does not exist")
	}
}

var guaranteeNumber = regexp.MustCompile(`(?m)^\s*//.*\bG[0-9]{1,2}\b`)

// A reader of a package's documentation cannot guess what "G9" means.
func TestGuarantees_PackagesExplainTheirNumbers(t *testing.T) {
	t.Parallel()
	for _, name := range repositoryFiles(t) {
		if filepath.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") || !guaranteeNumber.MatchString(read(t, name)) {
			continue
		}
		doc := filepath.Join(filepath.Dir(name), "doc.go")
		requireContains(t, doc, read(t, doc), "refer to the guarantees in docs/guarantees.md")
	}
}

// TestGuarantees_HaveNumberedTests checks that each of G1 to G14 appears in a test name.
func TestGuarantees_HaveNumberedTests(t *testing.T) {
	t.Parallel()
	defined := definedTests(t)
	var missing []string
	for _, g := range []string{"G01", "G02", "G03", "G04", "G05", "G06", "G07", "G08", "G09", "G10", "G11", "G12", "G13", "G14"} {
		found := false
		for name := range defined {
			found = found || strings.HasPrefix(name, "Test"+g)
		}
		if !found {
			missing = append(missing, g)
		}
	}
	require.Empty(t, missing)
}

var testFunc = regexp.MustCompile(`(?m)^func (Test[A-Z][A-Za-z0-9_]*)\(`)

func definedTests(t *testing.T) map[string]bool {
	t.Helper()
	out := map[string]bool{}
	for _, m := range testFunc.FindAllStringSubmatch(goSource(t, true), -1) {
		out[m[1]] = true
	}
	return out
}

// Authors of destination files need to know the event fields.
func TestEvents_FieldsAreDocumented(t *testing.T) {
	t.Parallel()
	text := read(t, "producer/sample/README.md")
	for _, m := range schemas.OrderEvents().Messages() {
		var record struct{ Fields []struct{ Name string } }
		require.NoError(t, json.Unmarshal([]byte(m.Schema), &record))
		var fields []string
		for _, f := range record.Fields {
			fields = append(fields, f.Name)
		}
		requireContains(t, "producer/sample/README.md", text, "| `"+m.EventType+"` | `"+strings.Join(fields, "`, `")+"` |\n")
	}
}
