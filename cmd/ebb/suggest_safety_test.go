package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/internal/suggest/suggesttest"
)

// The two tests in this file together cover every finding code, including future ones. The first shows that no
// constructor yields an unsafe fix, and the second that the findings have no other way to name a command.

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

func TestFindings_NameDecisionsOnlyInChoices(t *testing.T) {
	t.Parallel()
	movesMoney := map[string]bool{}
	for name, commands := range suggestions("booking/77") {
		movesMoney["suggest."+name] = slices.ContainsFunc(commands, func(c suggest.Command) bool { return suggesttest.MovesMoney(c.String()) })
	}
	files := token.NewFileSet()
	for _, dir := range []string{"health", "inspect"} {
		paths, err := filepath.Glob("../../ops/" + dir + "/*.go")
		require.NoError(t, err)
		require.NotEmpty(t, paths)
		for _, path := range slices.DeleteFunc(paths, func(path string) bool { return strings.HasSuffix(path, "_test.go") }) {
			file, err := parser.ParseFile(files, path, nil, 0)
			require.NoError(t, err)
			for n := range ast.Preorder(file) {
				require.False(t, bypassesChoice(n, movesMoney), "%s: use Command.WithChoice", files.Position(n.Pos()))
			}
		}
	}
}

// bypassesChoice reports whether a node sets the arguments of a fix itself, or turns a command that moves money into text.
func bypassesChoice(n ast.Node, movesMoney map[string]bool) bool {
	switch n := n.(type) {
	case *ast.CompositeLit:
		return n.Type != nil && types.ExprString(n.Type) == "suggest.Fix" && slices.ContainsFunc(n.Elts, func(field ast.Expr) bool {
			pair, ok := field.(*ast.KeyValueExpr)
			return ok && types.ExprString(pair.Key) == "Args"
		})
	case *ast.AssignStmt:
		return strings.HasSuffix(types.ExprString(n.Lhs[0]), ".Args")
	case *ast.SelectorExpr:
		command := types.ExprString(n.X)
		constructor, _, _ := strings.Cut(command, "(")
		isText := n.Sel.Name == "Code" || n.Sel.Name == "String"
		return isText && movesMoney[constructor] && !strings.Contains(command, ".DryRun()")
	}
	return false
}
