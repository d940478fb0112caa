package docs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A rule about waits has two halves: what comes first, and whether that has finished. Code that has both, in Go or in
// SQL, probably restates one.
var (
	// precedence matches a comparison of two events' versions or two steps' places in the completion order, and a use of a
	// step's dependencies or of a mark that exempts it from its queue.
	precedence = regexp.MustCompile(`\b` + position + ` [<>]=? \S*\b` + position +
		`|[rR]ules\.After\b|\.(Superseded|SetAside)\b|NOT (\w+\.)?(superseded|set_aside)\b`)
	// progress matches a test of whether a saga or step is unfinished.
	progress = regexp.MustCompile(`'(EXPECTED|WAITING|READY|CALLING|RESOLVING|PARKED|FAILING|COMPENSATING|ABANDONED)'|attention <> ''` +
		`|saga\.(Expected|Waiting|Ready|Calling|Resolving|Parked|Failing|Compensating)\b` +
		`|\.(Terminal|Open|BeingCompensated|Unfinished|Reopened)\(\)|UnfinishedSQL`)
)

const position = `(aggregate_version|queue_version|Version|[sS]eq)(\[[\w.]+\]|, [\w.]+\))?`

// waitExemptions gives the reason why a declaration, named "file:name", may have both halves.
var waitExemptions = map[string]string{
	"internal/ops/inspect/amounts.go:wholeAmountsSQL":       "it asks whether a later call may have moved an amount",
	"internal/store/sagastore/inbox.go:claimIngested":       "it leaves a ready step to a normal claim if the step reads earlier responses",
	"internal/store/sagastore/core_load.go:queuedCondition": "it selects the sagas to load, on which Waits then decides",
}

// A second statement of the ordering rules would soon explain a wait that the scheduler does not impose.
func TestArchitecture_OnlySagaDecidesWaits(t *testing.T) {
	t.Parallel()
	var found []string
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && name != "." && (name == "test" || strings.HasPrefix(entry.Name(), ".")) {
			return fs.SkipDir
		}
		if path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") || path.Dir(name) == "internal/saga" {
			return nil
		}
		for _, declaration := range restatedWaits(t, read(t, name)) {
			found = append(found, name+":"+declaration)
		}
		return nil
	})
	require.NoError(t, err)
	for _, name := range found {
		if waitExemptions[name] == "" {
			t.Errorf("%s decides what comes first and whether it has finished; ask saga.Aggregate.Waits instead", name)
		}
	}
	assert.Subset(t, found, slices.Collect(maps.Keys(waitExemptions)), "remove the exemptions that are no longer needed")
}

// Each sample restates a rule of ordering in a way that the search must find.
func TestArchitecture_RestatedWaitsAreFound(t *testing.T) {
	t.Parallel()
	const samples = `package p

const cancelOutcomesSQL = "SELECT count(*) FILTER (WHERE u.state = 'PARKED') > 0 FROM ebb.sagas o JOIN ebb.steps u ON u.saga_id = o.id" +
	" WHERE o.aggregate_id = s.aggregate_id AND o.aggregate_version >= s.aggregate_version"

const predecessorsSQL = "SELECT id FROM ebb.sagas s WHERE (s.aggregate_version, s.id) < (v.aggregate_version, v.id) AND s.attention <> ''"

func earlierUndos(s, t *saga.Step) bool { return !s.State.Terminal() && seq[s.Dest] > seq[t.Dest] }

func unfinishedSteps(s, t *saga.Step) bool { return slices.Contains(t.Rules.After, s.Dest) && !s.State.Terminal() }

func blockedEvent(t *saga.Step) bool { return t.State == saga.Parked && !t.Superseded }

func onlyOrders(s, v *saga.Saga) bool { return s.Version < v.Version }

func onlyChecksProgress(t *saga.Step) bool { return t.State == saga.Waiting }
`
	want := []string{"cancelOutcomesSQL", "predecessorsSQL", "earlierUndos", "unfinishedSteps", "blockedEvent"}
	require.Equal(t, want, restatedWaits(t, samples))
}

// restatedWaits returns the functions, constants and variables of a Go file that match both precedence and progress.
func restatedWaits(t *testing.T, code string) []string {
	t.Helper()
	if !strings.Contains(code, "saga") { // the patterns are slow
		return nil
	}
	file, err := parser.ParseFile(token.NewFileSet(), "", code, parser.SkipObjectResolution)
	require.NoError(t, err)
	var names []string
	ast.Inspect(file, func(n ast.Node) bool {
		var name string
		switch n := n.(type) {
		case *ast.FuncDecl:
			name = n.Name.Name
		case *ast.ValueSpec:
			name = n.Names[0].Name
		default:
			return true
		}
		text := code[n.Pos()-file.FileStart : n.End()-file.FileStart]
		if progress.MatchString(text) && precedence.MatchString(text) {
			names = append(names, name)
		}
		return false
	})
	return names
}
