package docs

import (
	"go/parser"
	"go/token"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

var supportedPackages = []string{".", "consumers", "consumers/consumertest", "producer/outbox"}

// Go lets other modules import any package outside internal, so only its comment can warn them.
func TestLayout_UnsupportedPackagesSaySo(t *testing.T) {
	t.Parallel()
	const warning = "This package is not a supported API"
	comments := importablePackages(t)
	for _, dir := range supportedPackages {
		require.Contains(t, comments, dir)
	}
	for dir, comment := range comments {
		warns := strings.Contains(comment, warning)
		if slices.Contains(supportedPackages, dir) {
			assert.False(t, warns, "%s is supported, but its comment says otherwise", dir)
		} else {
			assert.True(t, warns, "move %s under internal, or add %q to its package comment", dir, warning)
		}
	}
}

// importablePackages returns the comment of each package of the root module that another module can
// import, by directory.
func importablePackages(t *testing.T) map[string]string {
	t.Helper()
	files := repositoryFiles(t)
	inOtherModule := func(name string) bool {
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			if slices.Contains(files, dir+"/go.mod") {
				return true
			}
		}
		return false
	}
	comments := map[string]string{}
	for _, name := range files {
		if path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			continue
		}
		elements := strings.Split(name, "/")
		if slices.Contains(elements, "internal") || slices.Contains(elements, "testdata") || inOtherModule(name) {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, read(t, name), parser.PackageClauseOnly|parser.ParseComments)
		require.NoError(t, err)
		if file.Name.Name != "main" {
			comments[path.Dir(name)] += file.Doc.Text()
		}
	}
	return comments
}

// A directory that the map omits has no place in the order of imports either.
func TestLayout_CodeMapListsEveryDirectory(t *testing.T) {
	t.Parallel()
	_, codeMap, found := strings.Cut(read(t, "ARCHITECTURE.md"), "\n## Code map\n")
	require.True(t, found)
	var listed []string
	for _, row := range regexp.MustCompile("(?m)^\\| `([a-z/.]+)` \\|").FindAllStringSubmatch(codeMap, -1) {
		listed = append(listed, row[1])
	}
	withCode := map[string]bool{}
	layer := regexp.MustCompile(`^(internal/)?[^/]+`) // of a directory
	for _, name := range repositoryFiles(t) {
		if path.Ext(name) == ".go" {
			withCode[layer.FindString(path.Dir(name))] = true
		}
	}
	require.ElementsMatch(t, slices.Collect(maps.Keys(withCode)), listed)
}

// The linter accepts a rule whose paths match nothing, so moving a package would turn its rules off.
func TestLayout_ImportRulesNameExistingPaths(t *testing.T) {
	t.Parallel()
	var config struct {
		Linters struct {
			Settings struct {
				Depguard struct {
					Rules map[string]struct {
						Files []string
						Deny  []struct{ Pkg string }
					}
				}
			}
		}
	}
	require.NoError(t, yaml.Unmarshal([]byte(read(t, ".golangci.yml")), &config))
	rules := config.Linters.Settings.Depguard.Rules
	require.NotEmpty(t, rules)
	for name, rule := range rules {
		var dirs []string
		for _, files := range rule.Files {
			if _, pattern, found := strings.Cut(files, "${base-path}/"); found {
				dirs = append(dirs, expandBraces(path.Dir(pattern))...) // without the final ** or *.go
			}
		}
		for _, denied := range rule.Deny {
			if dir, found := strings.CutPrefix(denied.Pkg, "github.com/ebbline/ebb/"); found {
				dirs = append(dirs, dir)
			}
		}
		for _, dir := range dirs {
			assert.DirExists(t, path.Join(root, dir), "the rule %s in .golangci.yml", name)
		}
	}
}

var innermostBraces = regexp.MustCompile(`^(.*)\{([^{}]*)\}(.*)$`)

// expandBraces returns the alternatives of a pattern, some of them repeatedly. For example,
// "{cmd,internal/{ops,saga}}" stands for cmd, internal/ops and internal/saga.
func expandBraces(pattern string) []string {
	m := innermostBraces.FindStringSubmatch(pattern)
	if m == nil {
		return []string{pattern}
	}
	var all []string
	for alternative := range strings.SplitSeq(m[2], ",") {
		all = append(all, expandBraces(m[1]+alternative+m[3])...)
	}
	return all
}
