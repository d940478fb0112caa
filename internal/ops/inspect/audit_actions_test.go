package inspect_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// actionArguments has the functions that record an action, each with the position of the argument that names it.
var actionArguments = map[string]int{
	"RecordAction": 2, "operate": 2, "releaseAll": 1, "setPaused": 1, "closeDeadLetter": 3, "CloseDeadLetter": 2, "done.add": 0,
}

// computedActions has the actions of the calls whose argument does not begin with a literal, by file and variable.
// An empty list means that the function passes on an argument.
var computedActions = map[string][]string{
	"operator.go what": nil, "operator_bulk.go action": nil, "operator_pause.go action": nil, "deadletters.go action": nil,
	"operator_conflict.go what":           {"accept late failure of", "accept late success of"},
	"definitions.go verb":                 {"add source", "change source", "remove source"},
	"purger_unsettled.go acceptLoss":      {"accept loss"},
	"deadletters_held_decision.go action": {"release 1 and dismiss 1 held events"},
	"operation.go action":                 {"pause operation", "resume operation", "stop operation"},
	"backfill.go action":                  {"backfill all rows"},
	"streams.go action":                   {"recover", "recover and accept loss"},
}

// insertedAction matches the literal that follows the user in a statement that records an action.
var insertedAction = regexp.MustCompile(`(?s)INSERT INTO ebb\.operator_actions \(who, action[^)]*\)\s+(?:SELECT |VALUES \()\S+, '([^']+)'`)

// recordedActions returns the beginning of each action that the product's source records.
func recordedActions(t *testing.T) []string {
	t.Helper()
	actions := []string{"deliver billing do"} // its statement takes it as a parameter
	for _, root := range []string{"../../../cmd", "../../../compensator", "../../../consumers", "../../../internal"} {
		err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			if strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
				actions = append(actions, actionsInFile(t, path)...)
			}
			return err
		})
		require.NoError(t, err)
	}
	return actions
}

func actionsInFile(t *testing.T, path string) (actions []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	require.NoError(t, err)
	for node := range ast.Preorder(file) {
		switch node := node.(type) {
		case *ast.BasicLit:
			if match := insertedAction.FindStringSubmatch(node.Value); match != nil {
				actions = append(actions, match[1])
			}
		case *ast.CallExpr:
			function := types.ExprString(node.Fun)
			for name, position := range actionArguments {
				if (function == name || strings.HasSuffix(function, "."+name)) && position < len(node.Args) {
					actions = append(actions, actionsOfArgument(t, path, node.Args[position])...)
				}
			}
		}
	}
	return actions
}

func actionsOfArgument(t *testing.T, path string, argument ast.Expr) []string {
	t.Helper()
	switch argument := argument.(type) {
	case *ast.BinaryExpr:
		return actionsOfArgument(t, path, argument.X)
	case *ast.BasicLit:
		action, err := strconv.Unquote(argument.Value)
		require.NoError(t, err)
		return []string{action}
	}
	key := filepath.Base(path) + " " + types.ExprString(argument)
	require.Contains(t, computedActions, key, "list the values of this argument")
	return computedActions[key]
}

func TestAuditActions_FindEveryRecordedAction(t *testing.T) {
	t.Parallel()
	cfg := emptyStore(t)
	recorded := recordedActions(t)
	for _, action := range recorded {
		require.NoError(t, sagastore.RecordAction(t.Context(), cfg.Pool, action, "x", sagastore.Action{Who: "kim", Reason: action}))
	}
	// An operation is stored elsewhere, and shown like this.
	require.NoError(t, sagastore.RecordAction(t.Context(), cfg.Pool, "start retry", "x", sagastore.Action{Who: "kim", Reason: "fixed"}))

	var found []string
	for _, choice := range inspect.AuditActions {
		entries, err := inspect.Audit(t.Context(), cfg, inspect.AuditFilter{Action: choice}, len(recorded))
		require.NoError(t, err)
		require.NotEmpty(t, entries, "no action is recorded as %q", choice)
		for _, e := range entries {
			if strings.HasPrefix(e.Action+" ", choice+" ") {
				found = append(found, e.Reason)
			}
		}
	}
	missed := slices.DeleteFunc(recorded, func(action string) bool { return slices.Contains(found, action) })
	require.Empty(t, missed, "add the verbs of these actions to AuditActions")
}

func TestAudit_FindsDeadLettersByTheVerbOfTheCommand(t *testing.T) {
	t.Parallel()
	cfg := emptyStore(t)
	for _, action := range []string{
		"retried", "dismissed", "release 10 and dismiss 0 held events", "release 0 and dismiss 20 held events",
		"release 2 and dismiss 3 held events", "release the hold of destination",
	} {
		require.NoError(t, sagastore.RecordAction(t.Context(), cfg.Pool, action, "x", sagastore.Action{Who: "kim", Reason: "fixed"}))
	}
	const both = "retry 2 and dismiss 3 held events"
	for word, want := range map[string][]string{
		"retry":          {"retry dead letter", "retry 10 held events", both},
		"\u00a0Dismiss ": {"dismiss dead letter", "dismiss 20 held events", both},
		"release":        {"release the hold of destination"},
	} {
		entries, err := inspect.Audit(t.Context(), cfg, inspect.AuditFilter{Action: word, Who: " kim "}, 10)
		require.NoError(t, err)
		var got []string
		for _, e := range entries {
			got = append(got, e.Action)
		}
		require.ElementsMatch(t, want, got, word)
	}
}
