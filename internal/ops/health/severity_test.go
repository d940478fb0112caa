package health

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// mayWarn holds the files and functions that may report a warning, each with the reason why no order is short of its plan.
var mayWarn = map[string]string{
	"failover.go checkFailovers":         "every order was recovered, or is parked and has a finding of its own",
	"failover.go checkLossless":          "no failover has happened",
	"database.go checkPartitions":        "rows go to the default partition",
	"kafka.go checkTopicSettings":        "no record has expired",
	"database.go replicationFindings":    "the slot is intact",
	"database.go storeFindings":          "the server has not failed",
	"replication.go reportReplication":   "no record has been lost",
	"repeats.go checkRepeats":            "every order runs as its files say, and an error would fail the deployment that upgrades Ebb",
	"dropped_calls.go checkDroppedCalls": "as for checkRepeats, the files are those of an earlier release",
	"slot.go slotFindings":               "a slot that is behind still delivers every row",
	"horizon.go finding":                 "a slow vacuum only delays",
	"rechecks.go checkRechecks":          "it is an error once an order needs action because its undos have waited for long",

	"../inspect/broken_undos.go brokenUndoFinding": "every call was made, and an undo that is needed parks with a finding of its own",
}

// Anything that leaves an order short of its plan is an error, so each warning needs a justification.
func TestWarnings_LeaveNoOrderShortOfItsPlan(t *testing.T) {
	t.Parallel()
	own, err := filepath.Glob("*.go")
	require.NoError(t, err)
	others, err := filepath.Glob("../inspect/*.go")
	require.NoError(t, err)
	warning := map[string]bool{}
	for _, path := range slices.Concat(own, others) {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		require.NoError(t, err)
		for _, declaration := range file.Decls {
			if function, ok := declaration.(*ast.FuncDecl); ok && function.Name.Name != "warn" && reportsWarning(function) {
				warning[path+" "+function.Name.Name] = true
			}
		}
	}
	require.ElementsMatch(t, slices.Collect(maps.Keys(mayWarn)), slices.Collect(maps.Keys(warning)))
}

// reportsWarning reports whether a function calls warn, or makes Warning the severity of a finding.
func reportsWarning(function *ast.FuncDecl) bool {
	isWarning := func(e ast.Expr) bool { return strings.TrimPrefix(types.ExprString(e), "inspect.") == "Warning" }
	for node := range ast.Preorder(function) {
		switch n := node.(type) {
		case *ast.KeyValueExpr:
			if isWarning(n.Value) {
				return true
			}
		case *ast.AssignStmt:
			if slices.ContainsFunc(n.Rhs, isWarning) {
				return true
			}
		case *ast.CallExpr:
			name := types.ExprString(n.Fun)
			if strings.HasSuffix(name, ".warn") || name != "string" && len(n.Args) > 0 && isWarning(n.Args[0]) {
				return true
			}
		}
	}
	return false
}
