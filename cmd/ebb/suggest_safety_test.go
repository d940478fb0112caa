package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording/suggest"
	"github.com/ebbline/ebb/internal/wording/suggest/suggesttest"
)

// The two tests in this file together cover every finding code and message, including future ones. The first shows
// that no constructor yields an unsafe fix, and the second that there is no other way to name a command.

func TestSuggestedCommands_AreSafeAsAFix(t *testing.T) {
	t.Parallel()
	ebb := testParser(t)
	wait := suggest.Answer{If: "not", Note: "wait"}
	for name, commands := range suggestions("booking/77") {
		for _, c := range commands {
			for _, fix := range []suggest.Fix{suggest.Run(c), c.WithNote("now"), c.WithChoice(suggest.Ask("Is it?", c.If("so"), wait))} {
				require.NoError(t, suggesttest.Check(fix), "suggest.%s", name)
				_, err := parseArgs(ebb, fix.Args)
				require.NoError(t, err, "suggest.%s: %s", name, fix)
			}
		}
	}
}

func TestMessages_NameDecisionsOnlyInChoices(t *testing.T) {
	t.Parallel()
	movesMoney := map[string]bool{}
	for name, commands := range suggestions("booking/77") {
		movesMoney["suggest."+name] = slices.ContainsFunc(commands, func(c suggest.Command) bool { return suggesttest.MovesMoney(c.String()) })
	}
	forEachSourceFile(t, "../..", func(files *token.FileSet, file *ast.File) {
		hasFindings := file.Name.Name == "health" || file.Name.Name == "inspect"
		for n := range ast.Preorder(file) {
			if hasFindings && setsArgs(n) || printsDecision(n, movesMoney) {
				t.Errorf("%s: offer the command in a suggest.Choice", files.Position(n.Pos()))
			}
		}
	})
}

// forEachSourceFile parses and visits the Go files below root, other than tests.
func forEachSourceFile(t *testing.T, root string, visit func(*token.FileSet, *ast.File)) {
	t.Helper()
	files := token.NewFileSet()
	err := filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		file, err := parser.ParseFile(files, path, nil, 0)
		if err != nil {
			return err
		}
		visit(files, file)
		return nil
	})
	require.NoError(t, err)
}

// setsArgs reports whether a node sets the arguments of a fix itself.
func setsArgs(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.CompositeLit:
		return n.Type != nil && types.ExprString(n.Type) == "suggest.Fix" && slices.ContainsFunc(n.Elts, func(field ast.Expr) bool {
			pair, ok := field.(*ast.KeyValueExpr)
			return ok && types.ExprString(pair.Key) == "Args"
		})
	case *ast.AssignStmt:
		return strings.HasSuffix(types.ExprString(n.Lhs[0]), ".Args")
	}
	return false
}

// printsDecision reports whether a node turns a command that moves money into text.
func printsDecision(n ast.Node, movesMoney map[string]bool) bool {
	selector, ok := n.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	command := types.ExprString(selector.X)
	constructor, _, _ := strings.Cut(command, "(")
	isText := selector.Sel.Name == "Code" || selector.Sel.Name == "String"
	return isText && movesMoney[constructor] && !strings.Contains(command, ".DryRun()")
}
